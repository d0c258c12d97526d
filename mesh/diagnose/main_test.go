package diagnose

import (
	"flag"
	"fmt"
	"os"
	"testing"

	"netchecker/test/support/gc"
)

// TestMain fails after a run of all tests unless they have produced every cause.
func TestMain(m *testing.M) {
	gc.Relax()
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
