package main

import (
	"errors"
	"flag"
	"fmt"

	"netchecker/cmd/internal/acceptlist"
	"netchecker/cmd/server"
)

// acceptedFlags hold the list of accepted findings.
type acceptedFlags struct{ text, file string }

func (f *acceptedFlags) register(fs *flag.FlagSet) {
	fs.StringVar(&f.text, "accepted-findings", "",
		"`list` in YAML or JSON of the findings that are intended or known, and change no verdict or alert")
	fs.StringVar(&f.file, "accepted-findings-file", "", "`file` with such a list, which is read at the start")
}

// read sets the entries of a configuration that has its connection to Kubernetes, if there is one.
func (f *acceptedFlags) read(c *server.Config) error {
	var list acceptlist.List
	if err := list.Add([]byte(f.text)); err != nil {
		return fmt.Errorf("-accepted-findings: %w", err)
	}
	if f.file != "" {
		if err := list.AddFile(f.file); err != nil {
			return fmt.Errorf("-accepted-findings-file %w", err)
		}
	}
	if len(list.Entries) > 0 && !c.Diagnose {
		return errors.New("accepted findings: want -diagnose too, without which nothing is found")
	}
	for i, e := range list.Entries {
		if c.Kube == nil && (e.Nodes.Selector != nil || e.Peers.Selector != nil) {
			return fmt.Errorf("accepted findings: entry %d: a selector needs Kubernetes: want names of nodes", i+1)
		}
	}
	c.Accepted = list.Entries
	return nil
}
