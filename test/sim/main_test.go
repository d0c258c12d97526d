package sim_test

import (
	"flag"
	"runtime/debug"
	"testing"
)

// TestMain lets the heap grow further between collections: simulated clusters keep little and allocate much.
// Benchmarks keep the default, which the programs have.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
	m.Run()
}
