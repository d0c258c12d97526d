package diagnose

import (
	"flag"
	"runtime/debug"
	"testing"
)

// TestMain lets the heap grow further between collections. Worlds keep little and allocate much, so that with the
// default the collector takes a third of the time. Benchmarks keep the default, which the server has.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
	m.Run()
}
