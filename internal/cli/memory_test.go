package cli

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestLimitMemory(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	unknown := func() (uint64, error) { return 0, errors.New("no cgroup") }
	unlimited := func() (uint64, error) { return 0, memlimit.ErrNoLimit }
	for _, tt := range []struct {
		name      string
		container memlimit.Provider
		env       string
		want      int64
	}{
		{"a container with 2 GiB", memlimit.Limit(2 << 30), "", 2 << 30 * 9 / 10},
		{"GOMEMLIMIT comes first", memlimit.Limit(2 << 30), "1GiB", math.MaxInt64},
		{"a container without a limit", unlimited, "", math.MaxInt64},
		{"a machine without cgroups", unknown, "", math.MaxInt64},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("GOMEMLIMIT", tt.env)
			if tt.env == "" {
				os.Unsetenv("GOMEMLIMIT")
			}
			debug.SetMemoryLimit(math.MaxInt64)
			limitMemory(slog.New(slog.DiscardHandler), tt.container)
			if got := debug.SetMemoryLimit(-1); got != tt.want {
				t.Errorf("limit %d, want %d", got, tt.want)
			}
		})
	}
}

func TestGCPercentFor(t *testing.T) {
	for mebibytes, want := range map[uint64]int{0: 100, 20: 100, 112: 100, 224: 50, 450: 25, 4000: 25} {
		if got := gcPercentFor(mebibytes << 20); got != want {
			t.Errorf("with %d MiB in use: %d, want %d", mebibytes, got, want)
		}
	}
}

func TestNextCollection_WaitsForOne(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	done := nextCollection()
	runtime.Gosched()
	select {
	case <-done:
		t.Fatal("it is closed before a collection")
	default:
	}
	runtime.GC()
	<-done
}
