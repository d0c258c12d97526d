package main

import (
	"runtime"
	"runtime/debug"

	"golang.org/x/sys/unix"
)

// prepareHeap gives this process a heap of so many bytes. The generator needs CPU time more than memory: a heap of
// constant size has few collections, and huge pages spare it most page faults and TLB misses.
func prepareHeap(size int) {
	debug.SetGCPercent(-1)
	// The advice stays with the addresses, which the runtime uses again. Without it the generator is only slower.
	_ = unix.Madvise(make([]byte, size), unix.MADV_HUGEPAGE)
	runtime.GC()
	debug.SetMemoryLimit(int64(size))
}
