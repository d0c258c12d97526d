package notify

import (
	"slices"
	"time"

	"netchecker/mesh/diagnose"
)

// maxFindings bounds the open findings that one receiver is told of, and those that have ended. Diagnosis makes one
// finding of what has one cause, so nobody needs to hear of more.
const maxFindings = 1000

// entry is what a receiver knows of one finding.
type entry struct {
	diagnose.Finding // as it is now
	// sent is the alert that an Alertmanager last accepted for the finding; nil before the first.
	sent *alert
	// changed is when there was last something new to tell, told the value that changed had when the receiver was last
	// told.
	changed, told time.Time
	// isKnown says that the receiver may have heard of the finding.
	isKnown bool
}

// isNews reports whether there is something that the receiver does not know.
func (e *entry) isNews() bool { return !e.told.Equal(e.changed) }

// event names the news: "opened", "changed" when more became known, or "closed".
func (e *entry) event() string {
	switch {
	case e.ClosedAt != nil:
		return "closed"
	case e.told.IsZero():
		return "opened"
	}
	return "changed"
}

// book holds what one receiver knows, by the keys of the findings. The receiver's loop alone uses it.
type book map[string]*entry

// compare notes how the open findings differ from what the receiver knows.
func (b book) compare(open []diagnose.Finding, now time.Time) {
	isOpen := map[string]bool{}
	lasting := len(b) - len(b.ended())
	for i := range open {
		f := &open[i]
		if f.Accepted != nil || f.IsRoutine() {
			if e := b[f.Key]; e != nil && e.ClosedAt == nil && e.ID == f.ID {
				e.Accepted = f.Accepted // so that its end does not look like a repair
			}
			continue
		}
		if e := b[f.Key]; e == nil || e.ClosedAt != nil {
			if lasting >= maxFindings {
				continue
			}
			lasting++
		}
		isOpen[f.Key] = true
		b.update(f, now)
	}
	for key, e := range b {
		switch {
		case isOpen[key] || e.ClosedAt != nil:
		case !e.isKnown:
			delete(b, key)
		default:
			end := now.UTC()
			e.ClosedAt, e.changed = &end, now
		}
	}
	b.forget()
}

// update notes what a finding says now.
func (b book) update(f *diagnose.Finding, now time.Time) {
	e := b[f.Key]
	if e == nil {
		e = &entry{}
		b[f.Key] = e
	}
	isBack := e.ID != f.ID || e.ClosedAt != nil
	// The severity can rise while the summary stays the same.
	if isBack || e.Summary != f.Summary || e.Severity != f.Severity || e.Kind != f.Kind {
		e.changed = now
	}
	e.Finding = *f
}

// forget drops those that ended first of too many: what comes and goes must not take the place of what lasts.
func (b book) forget() {
	ended := b.ended()
	if len(ended) <= maxFindings {
		return
	}
	slices.SortFunc(ended, func(x, y *entry) int { return x.ClosedAt.Compare(*y.ClosedAt) })
	for _, e := range ended[:len(ended)-maxFindings] {
		delete(b, e.Key)
	}
}

// ended are the findings that have ended, which a receiver may have to be told.
func (b book) ended() (list []*entry) {
	for _, e := range b {
		if e.ClosedAt != nil {
			list = append(list, e)
		}
	}
	return list
}
