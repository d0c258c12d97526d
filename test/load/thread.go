package main

import (
	"errors"
	"os"
	"runtime"
	"strconv"

	"golang.org/x/sys/unix"
)

// thread is the thread of this process that starts the server. It never ends: the kernel sends Pdeathsig when the
// thread that started a process does.
type thread struct {
	id   int
	work chan func()
}

func newThread() *thread {
	t := &thread{work: make(chan func())}
	ready := make(chan struct{})
	go func() {
		runtime.LockOSThread()
		t.id = unix.Gettid()
		close(ready)
		for do := range t.work {
			do()
		}
	}()
	<-ready
	return t
}

// do calls a function on the thread.
func (t *thread) do(f func() error) error {
	err := make(chan error, 1)
	t.work <- func() { err <- f() }
	return <-err
}

// calm is how much the agents give way, as in nice(1), and nicest the lowest priority that there is.
const calm, nicest = 10, 19

// giveWay lowers the priority of all threads but this one, and of those that they will start. In a cluster, agents take
// nothing of the server's processors; here thousands of them would take more than it gets.
func (t *thread) giveWay() error {
	priority, err := unix.Getpriority(unix.PRIO_PROCESS, t.id)
	if err != nil {
		return err
	}
	nice := min(20-priority+calm, nicest) // the system call returns 20 less the nice value
	threads, err := os.ReadDir("/proc/self/task")
	if err != nil {
		return err
	}
	for _, other := range threads {
		id, err := strconv.Atoi(other.Name())
		if err != nil || id == t.id {
			continue
		}
		if err := unix.Setpriority(unix.PRIO_PROCESS, id, nice); err != nil && !errors.Is(err, unix.ESRCH) {
			return err
		}
	}
	return nil
}
