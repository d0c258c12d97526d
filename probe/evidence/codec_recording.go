package evidence

import (
	"errors"
	"maps"
	"slices"
)

// Append appends the wire form, which has about 1 kB.
func (r *Recording) Append(dst []byte) []byte {
	w := wire{writing: true, b: dst}
	w.recording(r)
	return w.b
}

// ParseRecording decodes what Recording.Append wrote. It ignores what a newer version appends.
func ParseRecording(b []byte) (*Recording, error) {
	w, r := wire{b: b}, &Recording{Counters: map[Counter]*Series{}}
	if w.recording(r); w.bad {
		return nil, errors.New("cut short or out of range")
	}
	return r, nil
}

func (w *wire) recording(r *Recording) {
	number(w, &r.ID)
	w.flags(&r.Displaced)
	number(w, (*uint32)(&r.Missed))
	for i := range r.Bursts {
		b := &r.Bursts[i]
		for _, field := range []*uint8{&b.Sent, &b.Marked, &b.Lost, &b.Refused} {
			wireByte(w, field)
		}
		w.bad = w.bad || max(b.Marked, b.Lost, b.Refused) > b.Sent
	}
	w.counterSeries(r.Counters)
	links := uint8(len(r.Links))
	if wireByte(w, &links); links > MaxRecordedLinks {
		w.bad = true
		return
	}
	if !w.writing && links > 0 {
		r.Links = make([]LinkSeries, links)
	}
	for i := range r.Links {
		w.linkSeries(&r.Links[i])
	}
	w.cniDrops(r)
}

func (w *wire) counterSeries(all map[Counter]*Series) {
	count := uint8(len(all))
	wireByte(w, &count)
	if w.writing {
		for _, c := range slices.Sorted(maps.Keys(all)) {
			wireByte(w, &c)
			w.series(all[c])
		}
		return
	}
	for range count {
		var c Counter
		var s Series
		wireByte(w, &c)
		if w.series(&s); int(c) < Counters { // others are of a newer version
			all[c] = &s
		}
	}
}

func (w *wire) linkSeries(l *LinkSeries) {
	length := uint8(len(l.Name))
	wireByte(w, &length)
	if w.writing {
		w.b = append(w.b, l.Name...)
	} else {
		w.bad = w.bad || length > maxInterfaceName
		l.Name = Plain(string(w.take(int(length))))
	}
	for c := range l.Counters {
		w.series(&l.Counters[c])
	}
}

// series takes one byte for a counter that did not grow, as most do not.
func (w *wire) series(s *Series) {
	hasGrown := *s != Series{}
	if w.flags(&hasGrown); !hasGrown {
		return
	}
	for i := range s {
		number(w, &s[i])
	}
}
