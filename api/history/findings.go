package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"netchecker/internal/redact"
	"netchecker/mesh/diagnose"
)

// maxFindings bounds the findings remembered: when there are more, those that closed first are forgotten.
const maxFindings = 10_000

// findingsPerBlock keeps a block far below maxContent, also if each finding has a long remedy.
const findingsPerBlock = 100

// kept is a finding as it was last seen.
type kept struct {
	// OpenedAt is when it was found, which is later than when the trouble began.
	OpenedAt time.Time        `json:"opened_at"`
	Finding  diagnose.Finding `json:"finding"`
	// Replaces are the IDs under which earlier blocks have the finding.
	Replaces []string `json:"replaces,omitempty"`

	// first is the finding as it opened, or as the oldest block has it. The versions in between are only in the log.
	first *diagnose.Finding
}

// findings remembers findings by id. Its owner guards it.
type findings struct {
	byID map[string]*kept
	news map[string]bool
}

func (f *findings) init() { f.byID, f.news = map[string]*kept{}, map[string]bool{} }

// note takes in a finding as it opens or closes.
func (f *findings) note(finding diagnose.Finding, at time.Time) {
	k := f.byID[finding.ID]
	if k == nil {
		k = &kept{OpenedAt: at.UTC(), first: &finding}
		f.byID[finding.ID] = k
	}
	k.Finding = finding
	f.news[finding.ID] = true
	f.bound()
}

// replace makes one entry of two.
func (f *findings) replace(oldID, id string) {
	old, k := f.byID[oldID], f.byID[id]
	if old == nil || k == nil {
		return
	}
	if old.OpenedAt.Before(k.OpenedAt) {
		k.OpenedAt, k.first = old.OpenedAt, old.first
	}
	k.Replaces = slices.Concat(k.Replaces, old.Replaces, []string{oldID})
	delete(f.byID, oldID)
	delete(f.news, oldID)
}

// encodeChanges returns the contents of the blocks with what is new; all adds every finding that is open.
func (f *findings) encodeChanges(open []diagnose.Finding, all bool) (bodies [][]byte) {
	for i := range open { // what has come to say something else; what opened was noted
		if k := f.byID[open[i].ID]; k != nil && k.Finding.ClosedAt == nil {
			if hasChanged(&k.Finding, &open[i]) {
				f.news[open[i].ID] = true
			}
			k.Finding = open[i]
		}
	}
	var out []*kept
	for id, k := range f.byID {
		if f.news[id] || all && k.Finding.ClosedAt == nil {
			out = append(out, k)
		}
	}
	clear(f.news)
	slices.SortFunc(out, func(a, b *kept) int { return cmp.Compare(a.Finding.ID, b.Finding.ID) })
	for some := range slices.Chunk(out, findingsPerBlock) {
		body, err := json.Marshal(some)
		if err != nil {
			panic(err) // text, numbers and times always encode
		}
		bodies = append(bodies, body)
	}
	return bodies
}

// hasChanged reports whether a finding says something else than before. Its figures change too often to keep them all.
func hasChanged(was, is *diagnose.Finding) bool {
	return was.Summary != is.Summary || was.Severity != is.Severity || !slices.Equal(was.Paths, is.Paths) ||
		!reflect.DeepEqual(was.Remedy, is.Remedy)
}

// decodeFindings reads a block that encodeChanges made. Stored findings may quote URLs in full.
func decodeFindings(b *block) (list []*kept, err error) {
	if err := json.Unmarshal([]byte(redact.Text(string(b.body))), &list); err != nil {
		return nil, fmt.Errorf("%w: %w", errDamaged, err)
	}
	return slices.DeleteFunc(list, func(k *kept) bool { return k == nil || k.Finding.ID == "" }), nil
}

// restore takes in a block that encodeChanges made.
func (f *findings) restore(b *block) error {
	list, err := decodeFindings(b)
	if err != nil {
		return err
	}
	for _, k := range list {
		k.first = new(k.Finding)
		for _, id := range append([]string{k.Finding.ID}, k.Replaces...) {
			if old := f.byID[id]; old != nil && !old.OpenedAt.After(k.OpenedAt) {
				k.first = old.first
			}
			delete(f.byID, id)
		}
		f.byID[k.Finding.ID] = k
	}
	f.bound()
	return nil
}

// interrupt closes what was open when nobody watched any more. A finding that is restored opens its entry again.
func (f *findings) interrupt(at time.Time) {
	for id, k := range f.byID {
		if k.Finding.ClosedAt == nil {
			k.Finding.ClosedAt = &at
			f.news[id] = true
		}
	}
}

// forget drops what closed before a moment.
func (f *findings) forget(before time.Time) {
	for id, k := range f.byID {
		if k.Finding.ClosedAt != nil && k.Finding.ClosedAt.Before(before) {
			delete(f.byID, id)
			delete(f.news, id)
		}
	}
}

func (f *findings) bound() {
	for len(f.byID) > maxFindings {
		var first *kept
		for _, k := range f.byID {
			if first == nil || k.ends().Before(first.ends()) {
				first = k
			}
		}
		delete(f.byID, first.Finding.ID)
		delete(f.news, first.Finding.ID)
	}
}

// ends is when a finding closed; one that is open ends last.
func (k *kept) ends() time.Time {
	if k.Finding.ClosedAt == nil {
		return k.OpenedAt.Add(100 * 365 * 24 * time.Hour)
	}
	return *k.Finding.ClosedAt
}

// between returns the findings that were open at some time from since to until, the latest first.
func (f *findings) between(since, until time.Time) []diagnose.Finding {
	var list []*kept
	for _, k := range f.byID {
		if !k.OpenedAt.After(until) && !k.ends().Before(since) {
			list = append(list, k)
		}
	}
	slices.SortFunc(list, func(a, b *kept) int {
		return cmp.Or(b.OpenedAt.Compare(a.OpenedAt), cmp.Compare(a.Finding.ID, b.Finding.ID))
	})
	out := make([]diagnose.Finding, len(list))
	for i, k := range list {
		out[i] = k.Finding
	}
	return out
}

// at returns the findings that were open at a moment, as they were. versions has the last one that the log had by then
// under each ID, in the chapter that began at start. A finding without one has only just opened, or had closed before.
func (f *findings) at(moment, start time.Time, versions map[string]*diagnose.Finding) (list []diagnose.Finding) {
	for id, k := range f.byID {
		if k.OpenedAt.After(moment) || !k.ends().After(moment) {
			continue
		}
		version := versions[id]
		for _, oldID := range slices.Backward(k.Replaces) {
			version = cmp.Or(version, versions[oldID])
		}
		finding := *cmp.Or(version, k.first)
		switch {
		case finding.Key == "": // a release up to 2.3.0 stored that moment, and answered with the last version
			finding = k.Finding
			finding.Key = ""
		case version == nil && k.OpenedAt.Before(start), finding.ClosedAt != nil && !finding.ClosedAt.After(moment):
			continue // it has reopened since
		}
		finding.ID, finding.ClosedAt, finding.MergedInto = id, nil, ""
		list = append(list, finding)
	}
	slices.SortFunc(list, func(a, b diagnose.Finding) int { return a.Compare(&b) })
	return list
}
