package cli

import (
	"context"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// memoryShare is how much of the container's memory the Go runtime may fill before it collects harder;
// the rest is for what the runtime does not count: the kernel's socket buffers and mapped files.
const memoryShare = 0.9

// LimitMemory makes the Go runtime keep to the memory limit of the container, as GOMEMLIMIT does; that
// variable comes first. Without it the heap may grow to twice what is in use, and a burst that the limit
// has room for would kill the container.
func LimitMemory(log *slog.Logger) { limitMemory(log, memlimit.FromCgroup) }

// KeepHeapSmall collects garbage sooner than by default, unless GOGC is set. An agent's heap is mostly far below Go's
// floor of 4 MiB, and it allocates so little that the further collections cost next to nothing.
func KeepHeapSmall() {
	if os.Getenv("GOGC") != "" {
		return
	}
	debug.SetGCPercent(25)
	time.AfterFunc(15*time.Second, debug.FreeOSMemory) // what the start has used
}

// A heap may double between collections while that adds at most headroom bytes, and grow by leastPercent in any case.
const headroom, leastPercent = 112 << 20, 25

// LimitHeadroom keeps a large heap from doubling between collections, until ctx ends. GOGC comes first. Most of a
// server's heap holds no pointers, and costs a collection nothing.
func LimitHeadroom(ctx context.Context) {
	if os.Getenv("GOGC") != "" {
		return
	}
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for was := 100; ; {
		select {
		case <-ctx.Done():
			return
		case <-nextCollection(): // a heap can fill its headroom within a second
		}
		metrics.Read(live)
		if percent := gcPercentFor(live[0].Value.Uint64()); percent != was {
			debug.SetGCPercent(percent)
			was = percent
		}
	}
}

// nextCollection returns a channel that is closed after a garbage collection that has yet to begin.
func nextCollection() <-chan struct{} {
	done := make(chan struct{})
	garbage := new(*byte) // a small object without pointers may share its block with one that is in use
	runtime.AddCleanup(garbage, func(done chan struct{}) { close(done) }, done)
	return done
}

// gcPercentFor returns the GOGC for a heap with so many bytes in use. It has steps, since a change stops the world.
func gcPercentFor(live uint64) int {
	const step = 5
	return int(min(max(100*headroom/max(live, 1)/step*step, leastPercent), 100))
}

func limitMemory(log *slog.Logger, container memlimit.Provider) {
	limit, err := memlimit.Set(memlimit.WithProvider(container), memlimit.WithRatio(memoryShare))
	switch {
	case err != nil: // a machine without cgroups
		log.Debug("cannot read the container's memory limit", "error", err)
	case limit != math.MaxInt64:
		log.Info("memory limit of the Go runtime", "bytes", limit)
	}
}
