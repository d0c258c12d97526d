package evidence

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// MaxSnapshotBytes is the most that an encoded snapshot has.
const MaxSnapshotBytes = 64 << 10

// snapshotVersion is the first byte. What a reader of this version may miss goes into a section of
// its own, which it skips; only what it would misread needs another version.
const snapshotVersion = 1

// AppendSnapshot appends the snapshot in its wire form: some 2 KB for 5 nodes and 10 KB for 100
// before compression. What exceeds MaxSnapshotBytes is shortened, the longest list first, counted in
// LeftOut and said in Missing: whoever reads it must not take what was cut for absent. The snapshot
// itself stays as it is.
func AppendSnapshot(dst []byte, s *Snapshot) []byte {
	short := *s
	for {
		w := wire{writing: true, index: map[string]uint64{}}
		w.snapshot(&short)
		if size := w.size(); size <= MaxSnapshotBytes || !short.shorten() {
			return w.appendTo(dst)
		}
	}
}

// Fits reports whether AppendSnapshot keeps all of the snapshot.
func (s *Snapshot) Fits() bool {
	w := wire{writing: true, index: map[string]uint64{}}
	w.snapshot(new(*s))
	return w.size() <= MaxSnapshotBytes
}

// shorten drops half of the longest list; false when nothing is left to drop.
func (s *Snapshot) shorten() bool {
	var longest *section
	most := 0
	for i := range sections {
		if row := &sections[i]; row.length != nil && row.length(s) > most {
			longest, most = row, row.length(s)
		}
	}
	if longest == nil {
		return false
	}
	longest.halve(s)
	if m := (Missing{Part: longest.part, Why: "too long for a report"}); !slices.Contains(s.Missing, m) {
		s.Missing = append(slices.Clip(s.Missing), m)
	}
	return true
}

// ErrSnapshot is what every error of ParseSnapshot is.
var ErrSnapshot = errors.New("bad snapshot")

// ParseSnapshot decodes what AppendSnapshot wrote. It never reads more than MaxSnapshotBytes and
// trusts nothing in them.
func ParseSnapshot(b []byte) (*Snapshot, error) { return new(wire).parse(b, nil) }

// parse is ParseSnapshot of some parts alone, all when none is named.
func (w *wire) parse(b []byte, parts []string) (*Snapshot, error) {
	switch {
	case len(b) > MaxSnapshotBytes:
		return nil, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrSnapshot, len(b), MaxSnapshotBytes)
	case len(b) == 0:
		return nil, fmt.Errorf("%w: empty", ErrSnapshot)
	case b[0] != snapshotVersion:
		return nil, fmt.Errorf("%w: version %d, want %d", ErrSnapshot, b[0], snapshotVersion)
	}
	var s Snapshot
	last := byte(0)
	for b = b[1:]; len(b) > 0; {
		tag := b[0]
		size, n := binary.Uvarint(b[1:])
		if n <= 0 || size > uint64(len(b)-1-n) || tag <= last {
			return nil, fmt.Errorf("%w: section %d has a bad length or place", ErrSnapshot, tag)
		}
		w.b = b[1+n : 1+n+int(size)]
		b, last = b[1+n+int(size):], tag
		row := sectionOf(tag)
		if row == nil || !row.isWanted(parts) { // nil is of a newer version
			continue
		}
		row.codec(w, &s)
		if w.bad || len(w.b) > 0 {
			return nil, fmt.Errorf("%w: section %d (%s) does not hold what it should", ErrSnapshot, tag, row.part)
		}
	}
	return &s, nil
}

// isWanted reports whether a section holds some of the parts, or names, which all others point to.
func (s *section) isWanted(parts []string) bool {
	return len(parts) == 0 || s == &sections[0] || slices.Contains(parts, s.part)
}

// snapshot writes every section that holds something. That of the names comes first but is written
// last, when all names are known.
func (w *wire) snapshot(s *Snapshot) {
	for i := range sections[1:] {
		row := &sections[1+i]
		w.b = nil
		if row.codec(w, s); len(w.b) > 0 {
			w.sections = append(w.sections, wireSection{row.tag, w.b})
		}
	}
	w.b = nil
	w.stringTable()
	w.sections = slices.Insert(w.sections, 0, wireSection{sections[0].tag, w.b})
}
