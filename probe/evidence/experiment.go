package evidence

import (
	"errors"
	"fmt"
	"math/bits"
	"time"

	"netchecker/probe"
)

// An experiment tests whether a counter responds to probes. It lasts Slots time slots. Senders send a burst in some of
// them, and all participants record how much their counters grow in each.
const (
	Slots = 18
	// BurstSlots is the most slots in which one path gets a burst.
	BurstSlots = Slots / 3
	// MinSlot and MaxSlot bound the length of a slot, and MaxLead the time from an order to the first slot.
	MinSlot, MaxSlot, MaxLead = 150 * time.Millisecond, 500 * time.Millisecond, 2 * time.Minute
)

// SlotSet has bit i set for slot i.
type SlotSet uint32

// AllSlots is the set of all slots.
const AllSlots SlotSet = 1<<Slots - 1

// Has reports whether a slot is in the set.
func (s SlotSet) Has(slot int) bool { return s>>slot&1 != 0 }

// Len returns the number of slots in the set.
func (s SlotSet) Len() int { return bits.OnesCount32(uint32(s)) }

// Order is one agent's part in an experiment.
type Order struct {
	ID uint64 `json:"id,string"`
	// Lead is the time until the first slot. It is no time of day, since clocks differ.
	Lead time.Duration `json:"lead_ns"`
	Slot time.Duration `json:"slot_ns"`
	// Sends is empty for an agent that only records.
	Sends []Send `json:"sends,omitempty"`
	// Links names the links whose counters to record, at most MaxRecordedLinks.
	Links []string `json:"links,omitempty"`
}

// Send orders bursts to one agent, or to a service.
type Send struct {
	// Service takes the place of To, IPv6 and Probe. It names one of the sender's own targets, which must be failing.
	Service string `json:"service,omitempty"`
	// To is the ID of the agent, which the sender looks up in its own roster.
	To    uint64     `json:"to,string"`
	IPv6  bool       `json:"ipv6,omitempty"`
	Probe probe.Kind `json:"probe"`
	Slots SlotSet    `json:"slots"`
}

// Check reports what is wrong with an order that came from elsewhere.
func (o *Order) Check() error {
	if o.Slot < MinSlot || o.Slot > MaxSlot {
		return fmt.Errorf("slot of %v: want %v to %v", o.Slot, MinSlot, MaxSlot)
	}
	if o.Lead < 0 || o.Lead > MaxLead {
		return fmt.Errorf("start in %v: want 0 to %v", o.Lead, MaxLead)
	}
	if len(o.Sends) > 2 {
		return fmt.Errorf("%d destinations: want at most 2", len(o.Sends))
	}
	if len(o.Links) > MaxRecordedLinks {
		return fmt.Errorf("%d links: want at most %d", len(o.Links), MaxRecordedLinks)
	}
	var used SlotSet
	for _, s := range o.Sends {
		if s.Probe >= probe.Kinds {
			return fmt.Errorf("unknown kind of probe %d", s.Probe)
		}
		if s.Slots&^AllSlots != 0 || s.Slots&used != 0 || s.Slots.Len() > BurstSlots {
			return errors.New("bursts in too many slots, or two in one")
		}
		used |= s.Slots
	}
	return nil
}

// Series is the growth of a counter in each slot.
type Series [Slots]uint32

// Recording is what one agent recorded in its network namespace during an experiment.
type Recording struct {
	ID uint64
	// Displaced is set if the agent recorded nothing because it was running another experiment.
	Displaced bool
	// Missed are the slots whose readings or burst were late or failed.
	Missed SlotSet
	// Bursts are zero in the slots in which the agent sent nothing.
	Bursts [Slots]probe.Burst
	// Counters has the counters that the kernel provides.
	Counters map[Counter]*Series
	// Links are those of the order that could be read in every slot that was not missed.
	Links []LinkSeries
	// CNIDrops is nil unless the port of Cilium's metrics is open.
	CNIDrops *CNIDrops
}

// MaxRecordedLinks bounds Order.Links and Recording.Links.
const MaxRecordedLinks = 8

// LinkSeries are the counters of one link.
type LinkSeries struct {
	Name     string
	Counters [LinkCounters]Series
}

// LinkCounter names a count of a link's packets. The numbers travel on the wire.
type LinkCounter uint8

// The counters of a link.
const (
	LinkReceived LinkCounter = iota
	LinkSent
	LinkUnsent   // dropped by the link or its queue, or failed to send
	LinkDamaged  // received with errors
	LinkFiltered // dropped by its tc filters
	LinkCounters // how many there are
)
