//go:build !linux

package probe

import (
	"errors"
	"time"
)

// newSockets fails: only netcheck runs on other systems, and it needs this package's types but sends no probes.
func newSockets(*Config) (Transport, error) { return nil, errors.New("probing needs Linux") }

// Alarm sleeps with time.Sleep.
type Alarm struct{}

// NewAlarm returns the zero Alarm.
func NewAlarm() *Alarm { return new(Alarm) }

// Sleep returns after d.
func (a *Alarm) Sleep(d time.Duration) { time.Sleep(d) }

// Close does nothing.
func (a *Alarm) Close() {}

// flight is never made, since there is no engine.
type flight struct{ Burst }

func (b *Burster) launch() (*flight, error) { return nil, errors.ErrUnsupported }
func (f *flight) countReplies() int         { return 0 }
func (f *flight) close()                    {}
