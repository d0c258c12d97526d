// Command rounds compares the findings of every round of the diagnosis between two commits.
//
//	rounds [flags] OLD [NEW]
//
// It runs the seeded tests and the replays of OLD against the code of both, with a recorder around Tracker.Round, and
// prints the first round that differs in each test. NEW is HEAD by default. The exit status is 1 if any round differs.
// For a change that moves times, -summary compares a few figures of each test instead, and fails if one is worse.
package main

import (
	"cmp"
	"errors"
	"flag"
	"log"
	"os"
	"strings"
	"sync"
)

func main() {
	log.SetFlags(0)
	var o options
	flag.StringVar(&o.repository, "dir", ".", "the `directory` of the repository")
	flag.StringVar(&o.run, "run", "", "compare only the tests that match this `pattern`")
	flag.BoolVar(&o.hasSweeps, "sweeps", false, "include the long sweeps")
	hasOwnTests := flag.Bool("own-tests", false, "run NEW's own tests on it, if those of OLD no longer compile")
	ignore := flag.String("ignore", "", "`fields` of diagnose.Finding to leave out, separated by commas")
	isSummary := flag.Bool("summary", false, "compare the incidents, pages and times of each test, not its rounds")
	flag.Parse()
	if flag.NArg() < 1 || flag.NArg() > 2 {
		log.Fatal("usage: rounds [flags] OLD [NEW]")
	}
	oldCommit, newCommit := flag.Arg(0), cmp.Or(flag.Arg(1), "HEAD")
	newTests := oldCommit
	if *hasOwnTests {
		newTests = newCommit
	}
	var (
		before, after  transcript
		oldErr, newErr error
		recordings     sync.WaitGroup
	)
	recordings.Go(func() { before, oldErr = o.transcript(oldCommit, oldCommit) })
	recordings.Go(func() { after, newErr = o.transcript(newCommit, newTests) })
	recordings.Wait()
	if err := errors.Join(oldErr, newErr); err != nil {
		log.Fatal(err)
	}
	var isGood bool
	if *isSummary {
		isGood = summarize(os.Stdout, before, after)
	} else {
		isGood = compare(os.Stdout, before, after, strings.Split(*ignore, ","))
	}
	if !isGood {
		os.Exit(1)
	}
}
