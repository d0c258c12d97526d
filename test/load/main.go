package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"netchecker/internal/parse"
)

// config is what the flags say.
type config struct {
	program        string // the server's
	nodes, servers int
	auth           string
	// length is the least time of a phase.
	length time.Duration
	seed   uint64
	memory string // of a server, as in GOMEMLIMIT
	// phases names those after the start; none means all usual ones.
	phases []string
	// profiles is the directory for profiles and logs, "" for none.
	profiles string
	// ignoreSpeed lets a run pass that misses targets for time, CPU or memory, which depend on the machine.
	ignoreSpeed bool
}

func (c *config) check() error {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		return err
	}
	switch wantFiles := uint64((2*c.servers+1)*c.nodes + 1000); {
	case c.nodes < leastNodes || c.nodes > mostNodes:
		return fmt.Errorf("-nodes %d: want %d to %d", c.nodes, leastNodes, mostNodes)
	case c.servers != 1 && c.servers != 2:
		return fmt.Errorf("-servers %d: want 1 or 2", c.servers)
	case c.auth != "secret" && c.auth != "kubernetes":
		return fmt.Errorf("-auth %q: want kubernetes or secret", c.auth)
	case c.length < time.Second:
		return fmt.Errorf("-length %v: want at least 1s", c.length)
	case files.Max < wantFiles:
		return fmt.Errorf("-nodes %d: the limit on open files is %d, want %d: see ulimit -Hn", c.nodes, files.Max,
			wantFiles)
	}
	_, err := choosePhases(c)
	return err
}

func main() {
	var cfg config
	flag.StringVar(&cfg.program, "server", "bin/netchecker-server", "`file` of the server's program")
	flag.IntVar(&cfg.nodes, "nodes", 5000, "number of nodes, each with two agents")
	flag.IntVar(&cfg.servers, "servers", 1, "number of servers; 2 adds the phase failover")
	flag.StringVar(&cfg.auth, "auth", "kubernetes", "`kubernetes or secret`, as for the server")
	flag.StringVar(&cfg.memory, "memory", usualMemory, "what the server's Go runtime keeps to, as in `GOMEMLIMIT`")
	flag.DurationVar(&cfg.length, "length", 30*time.Second, "least `time` of a phase")
	flag.Uint64Var(&cfg.seed, "seed", 1, "`number` that decides the agents' probe orders")
	flag.StringVar(&cfg.profiles, "profiles", "", "`directory` for the server's log, and its profiles of each phase")
	flag.BoolVar(&cfg.ignoreSpeed, "ignore-speed", false, "pass despite missed targets for time, CPU and memory")
	flag.Func("phases", "`names` of the phases after the start, separated by commas; default the usual ones",
		func(text string) error {
			cfg.phases = parse.List(text)
			return nil
		})
	flag.Parse()
	if err := cfg.check(); err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(2)
	}
	prepareHeap((256 + cfg.servers*cfg.nodes) << 20)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	_, err := run(ctx, &cfg, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "load:", err)
		os.Exit(1)
	}
}
