package evidence

import (
	"bytes"

	"netchecker/probe"
)

// Packed is a snapshot in its wire form, which takes a fifth of the memory: a server holds those of ten thousand
// agents, and looks into few of them. Any goroutine may use it; a nil one holds nothing.
type Packed struct{ wire []byte }

// Pack encodes a snapshot as AppendSnapshot does.
func Pack(s *Snapshot) *Packed { return &Packed{AppendSnapshot(nil, s)} }

// ParsePacked keeps a copy of what AppendSnapshot wrote, with the errors of ParseSnapshot.
func ParsePacked(b []byte) (*Packed, error) {
	if _, err := (&wire{isChecking: true}).parse(b, nil); err != nil {
		return nil, err
	}
	return &Packed{bytes.Clone(b)}, nil
}

// Append appends the wire form.
func (p *Packed) Append(dst []byte) []byte { return append(dst, p.wire...) }

// Size is the length of the wire form in bytes.
func (p *Packed) Size() int {
	if p == nil {
		return 0
	}
	return len(p.wire)
}

// Open decodes the snapshot, anew each time: some 50 µs for one that tells of 100 peers. It is nil for nothing.
func (p *Packed) Open() *Snapshot { return p.open() }

// Links decodes the links alone, which takes much less.
func (p *Packed) Links() Links { return p.part("links").Links }

// Routes decodes the routes alone.
func (p *Packed) Routes() Routes { return p.part("routes").Routes }

// Traces decodes the traces alone.
func (p *Packed) Traces() []probe.Trace { return p.part("traces").Traces }

// Throughput decodes the last measurement alone, nil for none.
func (p *Packed) Throughput() *probe.Throughput { return p.part("throughput").Throughput }

// part decodes one part. All others are empty, which says nothing of the node.
func (p *Packed) part(name string) *Snapshot {
	if s := p.open(name); s != nil {
		return s
	}
	return &Snapshot{}
}

func (p *Packed) open(parts ...string) *Snapshot {
	if p == nil {
		return nil
	}
	s, err := new(wire).parse(p.wire, parts)
	if err != nil {
		panic(err) // it was checked, or comes from AppendSnapshot
	}
	return s
}
