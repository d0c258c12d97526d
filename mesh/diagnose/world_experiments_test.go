package diagnose

import (
	"math"
	"slices"
	"time"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// This file has how the agents of a world run experiments. What a fault adds to the counters of a snapshot grows with
// each lost probe, and what the background adds grows by chance.

// trial is an experiment as its orders describe it.
type trial struct {
	from, to, controller place
	probe                probe.Kind
	isIPv6               bool
	failing, control     evidence.SlotSet
	// lost is drawn once for all participants.
	lost [evidence.Slots]uint8
}

const burstSize = 20

// noteExperiments reads the orders of the experiments that have just started.
func (w *world) noteExperiments() {
	orders := w.tracker.Experiments()
	for key, o := range orders {
		order := o.At(w.now)
		if w.trials[order.ID] != nil || len(order.Sends) == 0 {
			continue
		}
		var sends []evidence.Send
		var senders []place
		for other, o := range orders {
			for _, s := range o.At(w.now).Sends {
				if o.At(w.now).ID == order.ID {
					sends, senders = append(sends, s), append(senders, w.places[other])
				}
			}
		}
		w.trials[order.ID] = w.newTrial(w.places[key], senders, sends)
	}
}

// newTrial takes the bursts on the path that fails for the failing ones.
func (w *world) newTrial(anySender place, senders []place, sends []evidence.Send) *trial {
	t := &trial{from: anySender}
	for i, s := range sends {
		if s.Service != "" { // it goes only to a service that fails
			t.from, t.probe, t.failing = senders[i], s.Probe, s.Slots
			for slot := range t.lost {
				if s.Slots.Has(slot) {
					t.lost[slot] = burstSize
				}
			}
			continue
		}
		to := w.placeOf(s.To)
		status := w.status(senders[i], to, time.Minute)[s.Probe]
		if status.State < probe.Degraded {
			t.controller, t.control = senders[i], s.Slots
			continue
		}
		t.from, t.to, t.probe, t.isIPv6, t.failing = senders[i], to, s.Probe, s.IPv6, s.Slots
		share, _ := status.Loss.Ratio()
		if status.SinceLoss > detect { // the losses are only left in its window
			share = 0
		}
		for n := range evidence.Slots * burstSize {
			if slot := n / burstSize; s.Slots.Has(slot) && w.rng.Float64() < share {
				t.lost[slot]++
			}
		}
	}
	return t
}

func (w *world) placeOf(id uint64) place {
	for key, at := range w.places {
		if key.ID() == id {
			return at
		}
	}
	w.t.Fatalf("an experiment is ordered to the unknown agent %d", id)
	return place{}
}

// recording returns what an agent has recorded in the experiment that it is ordered to run, once that has ended.
func (w *world) recording(at place) *evidence.Recording {
	o, isOrdered := w.tracker.Experiments()[w.agents[at].Key]
	if !isOrdered {
		return nil
	}
	order := o.At(w.now)
	if err := o.At(w.now.Add(order.Lead)).Check(); err != nil {
		w.t.Fatal(err)
	}
	if -order.Lead < evidence.Slots*order.Slot {
		return nil
	}
	if w.isDisplaced != nil && w.isDisplaced(at) {
		return &evidence.Recording{ID: order.ID, Displaced: true, Missed: evidence.AllSlots}
	}
	t := w.trials[order.ID]
	r := &evidence.Recording{ID: order.ID, Counters: map[evidence.Counter]*evidence.Series{}}
	t.addBursts(r, at)
	now, healthy, idle := w.readingsOf(at)
	w.addCounters(r, t, now, healthy, idle)
	w.addMarks(r, t, at)
	if w.records != nil {
		w.records(r, t, at)
	}
	for _, name := range order.Links {
		if now.Link(name) != nil {
			r.Links = append(r.Links, w.linkSeries(t, at, name, now, healthy))
		}
	}
	return r
}

func (t *trial) addBursts(r *evidence.Recording, at place) {
	for slot := range evidence.Slots {
		switch {
		case at == t.from && t.failing.Has(slot):
			r.Bursts[slot] = probe.Burst{Sent: burstSize, Marked: t.marked(), Lost: t.lost[slot]}
		case at == t.controller && t.control.Has(slot):
			r.Bursts[slot] = probe.Burst{Sent: burstSize, Marked: burstSize / 2}
		}
	}
}

func (t *trial) marked() uint8 {
	if t.probe == probe.TCP {
		return 0
	}
	return burstSize / 2
}

// readingsOf returns an agent's snapshot as it is, without the faults, and without the background too.
func (w *world) readingsOf(at place) (now, healthy, idle *evidence.Snapshot) {
	faults, background := w.faults, w.background
	defer func() { w.faults, w.background = faults, background }()
	now, w.faults = w.snapshotOf(at), nil
	healthy, w.background = w.snapshotOf(at), nil
	return now, healthy, w.snapshotOf(at)
}

// excess returns how much more each counter grows in one snapshot than in another, and the most of that.
func excess(s, other *evidence.Snapshot) (by [evidence.Counters]float64, most float64) {
	for c := range by {
		by[c] = max(float64(s.Counters[c].Growth)-float64(other.Counters[c].Growth), 0)
	}
	return by, slices.Max(by[:])
}

func (w *world) addCounters(r *evidence.Recording, t *trial, now, healthy, idle *evidence.Snapshot) {
	ofFault, mostOfFault := excess(now, healthy)
	ofBackground, mostOfBackground := excess(healthy, idle)
	for c := range evidence.Counter(evidence.Counters) {
		if now.Counters[c].Known && c != evidence.IPInECT1 && c != evidence.IP6InECT1 {
			r.Counters[c] = &evidence.Series{}
		}
	}
	for slot := range evidence.Slots {
		others := 0.0 // of a Poisson process
		for at := w.rng.ExpFloat64(); at < mostOfBackground*evidence.MinSlot.Seconds()/10; at += w.rng.ExpFloat64() {
			others++
		}
		for c, series := range r.Counters {
			grown := float64(t.lost[slot])*ofFault[c]/max(mostOfFault, 1) +
				others*ofBackground[c]/max(mostOfBackground, 1)
			series[slot] = uint32(math.Round(grown))
		}
	}
}

// addMarks gives the kernels a counter for marks if a fault says how far the lost probes get.
func (w *world) addMarks(r *evidence.Recording, t *trial, at place) {
	i := slices.IndexFunc(w.faults, func(f fault) bool { return f.arrivals != nil })
	if i < 0 {
		return
	}
	arrivals, ofControl := 0, 0
	switch {
	case at == place{t.to.node, mesh.Host}:
		arrivals, ofControl = *w.faults[i].arrivals, 1
	case at == place{t.from.node, mesh.Host} && t.from.network == mesh.Pod:
		arrivals = 1
	}
	marks := &evidence.Series{}
	for slot := range marks {
		switch {
		case w.clearsMarks && at.node == t.to.node:
		case t.failing.Has(slot):
			marks[slot] = uint32(arrivals) * uint32(t.marked())
		case t.control.Has(slot):
			marks[slot] = uint32(ofControl) * burstSize / 2
		}
		if w.usesMarks {
			marks[slot] += uint32(w.rng.IntN(60))
		}
	}
	r.Counters[evidence.IPInECT1], r.Counters[evidence.IP6InECT1] = marks, &evidence.Series{}
}

// linkSeries lets a link's error counters respond if the fault raises them. The lost probes leave their source, and
// come out of the destination's tunnel if its snapshot shows any that do.
func (w *world) linkSeries(t *trial, at place, name string, now, healthy *evidence.Snapshot) evidence.LinkSeries {
	l, was := now.Link(name), healthy.Link(name)
	if was == nil {
		was = &evidence.Link{}
	}
	carried := now.Carried(name)
	responds := [evidence.LinkCounters]bool{
		evidence.LinkReceived: carried.In > 0 && 2*carried.In >= carried.Out,
		evidence.LinkSent:     at.node == t.from.node && !w.holdsBack,
		evidence.LinkUnsent:   l.TX.Dropped+l.TX.Errors > was.TX.Dropped+was.TX.Errors,
		evidence.LinkDamaged:  l.RX.Errors > was.RX.Errors,
		evidence.LinkFiltered: filtered(now, name) > filtered(healthy, name),
	}
	series := evidence.LinkSeries{Name: name}
	for c := range series.Counters {
		for slot, lost := range t.lost {
			if responds[c] {
				series.Counters[c][slot] = uint32(lost)
			}
		}
	}
	for slot := range evidence.Slots { // the regular probes
		series.Counters[evidence.LinkSent][slot]++
	}
	if master := now.Link(l.Master); master != nil && master.IsBond() {
		addTraffic(&series, l, now.Interval)
	}
	return series
}

// addTraffic adds the packets of a link's snapshot to each slot.
func addTraffic(series *evidence.LinkSeries, l *evidence.Link, interval time.Duration) {
	slots := uint64(interval / evidence.MinSlot)
	for slot := range evidence.Slots {
		series.Counters[evidence.LinkReceived][slot] += uint32(l.RX.Packets / slots)
		series.Counters[evidence.LinkSent][slot] += uint32(l.TX.Packets / slots)
	}
}

func filtered(s *evidence.Snapshot, link string) uint64 {
	if c := s.Control(link); c != nil {
		return c.Dropped
	}
	return 0
}
