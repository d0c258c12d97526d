// Package gc is for packages whose tests keep little and allocate much, as simulations do.
package gc

import (
	"flag"
	"runtime/debug"
)

// Relax lets the heap grow further between collections, which saves such tests up to a third of their time. Benchmarks
// keep the default. TestMain calls it; it parses the flags.
func Relax() {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
}
