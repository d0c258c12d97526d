package codec

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"

	"netchecker/mesh"
	"netchecker/probe"
	"netchecker/probe/evidence"
)

// An update travels as four bytes, "NCR" and the version, and then compressed sections, each a tag byte, a uvarint
// length and that many bytes. A reader skips sections that it does not know, so agents and servers of two releases work
// together during an upgrade.
const (
	rowMagic        = "NCR"
	wholeRowVersion = 1
	updateVersion   = 2
)

// The sections of an update. Append only; 3 to 7 are retired.
const (
	sectionSource           = 1 // name, meta
	sectionHead             = 2 // sequence, interval, doubt, flags
	sectionServices         = 8
	sectionEvidence         = 9  // present when there is news
	sectionUnwanted         = 10 // present when there are such packets
	sectionTurn             = 11 // present when it is more than the least
	sectionKnown            = 12 // present unless it is empty
	sectionEvidenceAge      = 13 // present with evidence that was kept for a while
	sectionGaps             = 14 // present when there are any
	sectionDelta            = 15 // base, digest, troubled paths, hash of the index
	sectionChanges          = 16
	sectionOutcomes         = 17
	sectionDestDetails      = 18
	sectionDestHeardDetails = 19
	sectionOtherSources     = 20 // present when a heard detail has one
	sectionLastLosses       = 21 // present with details, one age for each
	sectionRecording        = 22 // present while a server asks for it
	sectionChecks           = 23 // present when there are any
	sectionTally            = 24 // present when any probe was counted
	sectionServiceCounts    = 25 // present when a service has any
	sectionCheckReasons     = 26 // present when a check has one
	sectionRest             = 27 // present when the agent rests
	sectionChecksum         = 28 // CRC-32 of all before it, which S2 lacks; 2.4.0 sends none
)

// MaxRow is the most bytes an update may have before compression: 65,536 columns with every detail.
const MaxRow = 4 << 20

// MaxTurn is the most that a row may claim for Row.Turn: 65,536 destinations at 20 probes a second.
const MaxTurn = 2 * time.Hour

// MaxEvidenceAge is the most that a row may claim for Row.EvidenceAge.
const MaxEvidenceAge = time.Hour

// ErrUnknownTable says that an update names an Index that the reader does not have. The agent must send it again
// without one.
var ErrUnknownTable = errors.New("unknown destination table")

// Codec encodes and decodes updates. It may be used by many goroutines.
type Codec struct {
	dec *zstd.Decoder
	// raw holds buffers, as *[]byte, for updates while they are not packed: nothing of an Update points there.
	raw sync.Pool
	// updates holds what Recycle was given.
	updates sync.Pool
}

// keptRaw is the most bytes of a buffer that is used again: rows of 10,000 agents have 70 to 130 KB.
const keptRaw = 256 << 10

// New returns a codec whose memory for decoding is bounded by MaxRow.
func New() *Codec {
	dec, err := zstd.NewReader(nil, zstd.WithDecoderConcurrency(0), zstd.WithDecoderMaxMemory(MaxRow),
		zstd.WithDecoderLowmem(true))
	if err != nil {
		panic(err) // options are constants
	}
	return &Codec{dec: dec}
}

// appendHead appends the sections of an update's head.
func appendHead(raw []byte, row *mesh.Row) []byte {
	raw = appendSection(raw, sectionSource, row.Source.AppendMeta(mesh.AppendString(nil, row.Source.Name)))
	head := binary.AppendUvarint(nil, row.Sequence)
	head = binary.AppendUvarint(head, uint64(row.Interval.Milliseconds()))
	head = append(head, byte(row.Doubt), flagsOf(row))
	raw = appendSection(raw, sectionHead, head)
	raw = appendSection(raw, sectionServices, appendServices(nil, row.Services))
	raw = appendServiceCounts(raw, row.Services)
	raw = appendChecks(raw, row.Checks)
	if row.Evidence != nil {
		raw = appendSection(raw, sectionEvidence, row.Evidence.Append(nil))
	}
	if row.EvidenceAge > 0 {
		age := uint64(min(row.EvidenceAge, MaxEvidenceAge).Milliseconds())
		raw = appendSection(raw, sectionEvidenceAge, binary.AppendUvarint(nil, age))
	}
	if row.Recording != nil {
		raw = appendSection(raw, sectionRecording, row.Recording.Append(nil))
	}
	if row.Unwanted.Rate() > 0 {
		raw = appendSection(raw, sectionUnwanted, appendUnwanted(nil, row.Unwanted))
	}
	if len(row.Gaps) > 0 {
		raw = appendSection(raw, sectionGaps, appendGaps(nil, row.Gaps))
	}
	if row.Turn > probe.LeastPeriod {
		raw = appendSection(raw, sectionTurn, binary.AppendUvarint(nil, uint64(min(row.Turn, MaxTurn).Milliseconds())))
	}
	if row.Rest > 0 {
		raw = appendSection(raw, sectionRest, binary.AppendUvarint(nil, uint64(row.Rest.Milliseconds())))
	}
	if row.Known != (mesh.Known{}) {
		all := binary.BigEndian.AppendUint64(nil, row.Known.Agents)
		raw = appendSection(raw, sectionKnown, binary.BigEndian.AppendUint64(all, row.Known.Alive))
	}
	return raw
}

// buffer returns an empty buffer for a row that is not packed.
func (c *Codec) buffer() *[]byte {
	if buffer, ok := c.raw.Get().(*[]byte); ok {
		return buffer
	}
	return new([]byte)
}

// recycle keeps a buffer for another row, once it has grown to raw.
func (c *Codec) recycle(buffer *[]byte, raw []byte) {
	if cap(raw) <= keptRaw {
		*buffer = raw[:0]
		c.raw.Put(buffer)
	}
}

// The flags of a row's head. A server ignores those that they do not know.
const flagLeaving, flagHeeds, flagExperiments, flagLagsBriefly = 1, 2, 4, 8

func flagsOf(row *mesh.Row) (flags byte) {
	if row.Leaving {
		flags |= flagLeaving
	}
	if row.Heeds {
		flags |= flagHeeds
	}
	if row.Experiments {
		flags |= flagExperiments
	}
	if row.LagsBriefly {
		flags |= flagLagsBriefly
	}
	return flags
}

// appendSection appends a section whose body are the parts, one behind the other.
func appendSection(dst []byte, tag byte, parts ...[]byte) []byte {
	size := 0
	for _, part := range parts {
		size += len(part)
	}
	dst = binary.AppendUvarint(append(dst, tag), uint64(size))
	for _, part := range parts {
		dst = append(dst, part...)
	}
	return dst
}

// sectionSet holds the sections of a message by their tags.
type sectionSet [32][]byte

func splitSections(raw []byte) (out sectionSet, err error) {
	for r := (reader{b: raw}); len(r.rest()) > 0; {
		tag := r.byte()
		body := r.take(int(r.bounded(MaxRow)))
		if r.err != nil {
			return out, fmt.Errorf("section %d: %w", tag, r.err)
		}
		if int(tag) < len(out) {
			if out[tag] != nil {
				return out, fmt.Errorf("section %d: twice", tag)
			}
			out[tag] = body
		}
	}
	return out, nil
}

func decodeHead(row *mesh.Row, sections *sectionSet) (err error) {
	r := reader{b: sections[sectionSource]}
	name := r.string()
	if r.err != nil {
		return fmt.Errorf("source: %w", r.err)
	}
	if row.Source, err = mesh.ParseMeta(name, r.rest()); err != nil {
		return err
	}
	r = reader{b: sections[sectionHead]}
	row.Sequence = r.uvarint()
	row.Interval = time.Duration(r.bounded(uint64(mesh.MaxRowInterval.Milliseconds()))) * time.Millisecond
	row.Doubt = mesh.Doubt(r.byte())
	flags := r.byte()
	row.Leaving, row.Heeds, row.Experiments = flags&flagLeaving != 0, flags&flagHeeds != 0, flags&flagExperiments != 0
	row.LagsBriefly = flags&flagLagsBriefly != 0
	if r.err != nil {
		return fmt.Errorf("head: %w", r.err)
	}
	if body := sections[sectionKnown]; body != nil {
		r = reader{b: body}
		row.Known = mesh.Known{Agents: r.uint64(), Alive: r.uint64()}
		if r.err != nil {
			return fmt.Errorf("known agents: %w", r.err)
		}
	}
	row.Turn = probe.LeastPeriod
	if body := sections[sectionTurn]; body != nil {
		r = reader{b: body}
		row.Turn = time.Duration(r.bounded(uint64(MaxTurn.Milliseconds()))) * time.Millisecond
		if r.err != nil {
			return fmt.Errorf("turn: %w", r.err)
		}
	}
	if body := sections[sectionRest]; body != nil {
		r = reader{b: body}
		row.Rest = time.Duration(r.bounded(uint64(mesh.MaxRowInterval.Milliseconds()))) * time.Millisecond
		if r.err != nil {
			return fmt.Errorf("rest: %w", r.err)
		}
	}
	if row.Interval < mesh.MinRowInterval {
		return fmt.Errorf("interval %v: want %v to %v", row.Interval, mesh.MinRowInterval, mesh.MaxRowInterval)
	}
	return nil
}

// decodeNode reads what an update says besides paths.
func decodeNode(row *mesh.Row, sections *sectionSet) (err error) {
	if row.Services, err = parseServices(sections[sectionServices]); err != nil {
		return err
	}
	if err = parseServiceCounts(sections[sectionServiceCounts], row.Services); err != nil {
		return err
	}
	if row.Checks, err = parseChecks(sections[sectionChecks], sections[sectionCheckReasons]); err != nil {
		return err
	}
	if row.Unwanted, err = parseUnwanted(sections[sectionUnwanted]); err != nil {
		return err
	}
	if row.Gaps, err = parseGaps(sections[sectionGaps]); err != nil {
		return err
	}
	if b := sections[sectionEvidence]; b != nil {
		if row.Evidence, err = evidence.ParsePacked(b); err != nil {
			return fmt.Errorf("evidence: %w", err)
		}
	}
	if b := sections[sectionRecording]; b != nil {
		if row.Recording, err = evidence.ParseRecording(b); err != nil {
			return fmt.Errorf("recording: %w", err)
		}
	}
	if b := sections[sectionEvidenceAge]; b != nil {
		r := reader{b: b}
		row.EvidenceAge = time.Duration(r.bounded(uint64(MaxEvidenceAge.Milliseconds()))) * time.Millisecond
		if r.err != nil {
			return fmt.Errorf("age of evidence: %w", r.err)
		}
	}
	return nil
}
