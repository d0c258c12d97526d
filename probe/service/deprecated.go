package service

import (
	"context"

	"netchecker/probe"
)

// Checks is a Watch without targets or budget.
//
// Deprecated: use Watch.SetChecks.
type Checks struct{ watch *Watch }

// NewChecks returns an empty set, which does nothing before Run.
//
// Deprecated: use New.
func NewChecks() *Checks { return &Checks{New(Config{})} }

// Set calls Watch.SetChecks.
func (c *Checks) Set(checks []Check) { c.watch.SetChecks(checks) }

// Run calls Watch.Run.
func (c *Checks) Run(ctx context.Context) error { return c.watch.Run(ctx) }

// Changed calls Watch.ChecksChanged.
func (c *Checks) Changed() <-chan struct{} { return c.watch.ChecksChanged() }

// Snapshot calls Watch.CheckResults.
func (c *Checks) Snapshot() []probe.Service { return c.watch.CheckResults() }
