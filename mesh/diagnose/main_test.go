package diagnose

import (
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"testing"
)

// TestMain lets the heap grow further between collections. Worlds keep little and allocate much, so that with the
// default the collector takes a third of the time. Benchmarks keep the default, which the server has.
//
// After a run of all tests, it fails unless they have produced every cause.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
	if m.Run() != 0 || isPartialRun() {
		return
	}
	if err := produced.checkComplete(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func isPartialRun() bool {
	isSet := func(name string) bool { return flag.Lookup(name).Value.String() != "" }
	return isSet("test.run") || isSet("test.skip") || isSet("test.list") || isSet("test.fuzz") ||
		flag.Lookup("test.count").Value.String() == "0"
}
