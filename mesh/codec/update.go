package codec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"

	"netchecker/mesh"
	"netchecker/probe"
)

// IsWholeRow reports whether a body has the format that an agent of the last release falls back on when a server
// rejects an update. It is not read: the answer asks for a full update.
func IsWholeRow(body []byte) bool { return hasVersion(body, wholeRowVersion) }

func hasVersion(body []byte, version byte) bool {
	return len(body) >= 4 && string(body[:3]) == rowMagic && body[3] == version
}

// s2Mark precedes a block of S2. Agents of 2.4.0 may send a zstd frame instead, which never begins with it. zstd saves
// a kilobyte or two of a large update, but takes longer than the rest of its encoding, and 300 kB of each agent's heap.
const s2Mark = 0

// EncodeUpdate appends the update to dst. Destinations in index, which may be nil, are written as numbers.
func (c *Codec) EncodeUpdate(dst []byte, u *mesh.Update, index *mesh.Index) []byte {
	buffer := c.buffer()
	scratch := c.buffer()
	raw, part := appendUpdate(*buffer, *scratch, u, index)
	raw = appendSection(raw, sectionChecksum, checksumOf(raw))
	defer c.recycle(scratch, part)
	defer c.recycle(buffer, raw)
	dst = append(append(dst, rowMagic...), updateVersion)
	//lint:ignore SA1019 servers of 2.4.0 read S2, and not its successor MinLZ.
	part = s2.Encode(part[:cap(part)], raw)
	return append(append(dst, s2Mark), part...)
}

func checksumOf(sections []byte) []byte {
	return binary.BigEndian.AppendUint32(nil, crc32.ChecksumIEEE(sections))
}

// unpack decompresses an update into a buffer.
func (c *Codec) unpack(packed, buffer []byte) ([]byte, error) {
	if len(packed) == 0 || packed[0] != s2Mark {
		return c.dec.DecodeAll(packed, buffer)
	}
	if size, _ := s2.DecodedLen(packed[1:]); size > MaxRow { // Decode returns the same error
		return nil, fmt.Errorf("%d bytes: at most %d are allowed", size, MaxRow)
	}
	return s2.Decode(buffer, packed[1:])
}

// appendUpdate appends the sections to raw. It writes each in part first, and returns that too.
func appendUpdate(raw, part []byte, u *mesh.Update, index *mesh.Index) (_, _ []byte) {
	raw = appendHead(raw, &u.Head)
	part = slices.Grow(part[:0], 64+8*len(u.Changes)+4*len(u.Outcomes))
	part = binary.BigEndian.AppendUint64(binary.AppendUvarint(part, u.Base), u.Digest)
	part = binary.BigEndian.AppendUint64(binary.AppendUvarint(part, uint64(u.Troubled)), index.Hash())
	raw = appendSection(raw, sectionDelta, part)
	raw = appendSection(raw, sectionChanges, appendChanges(part[:0], u.Changes, index))
	raw = appendSection(raw, sectionOutcomes, appendOutcomes(part[:0], u.Outcomes, index))
	if tally := u.WholeTally(); !tally.IsEmpty() {
		part = appendTally(part[:0], &tally, index)
		raw = appendSection(raw, sectionTally, part)
	}

	part = appendDestIDs(part[:0], u.Details, index, destOfDetail)
	for i := range u.Details {
		part = appendDetail(part, &u.Details[i].Detail)
	}
	raw = appendSection(raw, sectionDestDetails, part)
	part = part[:0]
	for i := range u.Details {
		part = binary.AppendUvarint(part, uint64(u.Details[i].SinceLossMillis))
	}
	if len(part) > 0 {
		raw = appendSection(raw, sectionLastLosses, part)
	}
	part = appendDestIDs(part[:0], u.HeardDetails, index, destOfHeardDetail)
	for i := range u.HeardDetails {
		part = appendHeardDetail(part, &u.HeardDetails[i].HeardDetail)
	}
	raw = appendSection(raw, sectionDestHeardDetails, part)
	part = part[:0]
	for i := range u.HeardDetails {
		position := uint64(i)
		if u.HeardDetails[i].IsAlwaysOther {
			position += alwaysOther
		}
		if source := u.HeardDetails[i].OtherSource; source != [16]byte{} {
			part = append(binary.AppendUvarint(part, position), source[:]...)
		}
	}
	if len(part) > 0 {
		raw = appendSection(raw, sectionOtherSources, part)
	}
	return raw, part
}

// DecodeUpdate reads an update. The error is ErrUnknownTable if it names an index that indexes does not have. Whatever
// body holds, DecodeUpdate does not panic, and its memory is bounded by MaxRow and the limits of an Update.
func (c *Codec) DecodeUpdate(body []byte, indexes *Indexes) (*mesh.Update, error) {
	if !hasVersion(body, updateVersion) {
		return nil, fmt.Errorf("update: want it to begin with %s and version %d", rowMagic, updateVersion)
	}
	buffer := c.buffer()
	raw, err := c.unpack(body[4:], *buffer)
	if err != nil {
		return nil, fmt.Errorf("update: %w", err)
	}
	defer c.recycle(buffer, raw)
	u, isRecycled := c.updates.Get().(*mesh.Update)
	if !isRecycled {
		u = &mesh.Update{}
	}
	return parseUpdate(u, raw, indexes)
}

// Recycle takes the lists from an update, for DecodeUpdate to use them again.
func (c *Codec) Recycle(u *mesh.Update) {
	c.updates.Put(&mesh.Update{Changes: u.Changes, Outcomes: u.Outcomes, Details: u.Details,
		HeardDetails: u.HeardDetails,
		Tally:        u.Tally, Positions: u.Positions})
	u.Tally = mesh.Tally{}
	u.Changes, u.Outcomes, u.Details, u.HeardDetails, u.Positions = nil, nil, nil, nil, mesh.Positions{}
}

// parseUpdate reads an update that is no longer packed into u, and keeps nothing of raw.
func parseUpdate(u *mesh.Update, raw []byte, indexes *Indexes) (*mesh.Update, error) {
	sections, err := splitSections(raw)
	if err != nil {
		return nil, fmt.Errorf("update: %w", err)
	}
	const tagAndLength = 2
	if sum := sections[sectionChecksum]; sum != nil && !bytes.Equal(sum, checksumOf(raw[:len(raw)-tagAndLength-len(sum)])) {
		return nil, errors.New("update: wrong checksum")
	}
	if err := decodeHead(&u.Head, &sections); err != nil {
		return nil, fmt.Errorf("update: %w", err)
	}
	if err := decodeBody(u, &sections, indexes); err != nil {
		return nil, fmt.Errorf("update from %q: %w", u.Head.Source.Name, err)
	}
	return u, nil
}

func decodeBody(u *mesh.Update, sections *sectionSet, indexes *Indexes) error {
	r := reader{b: sections[sectionDelta]}
	u.Base, u.Digest, u.Troubled = r.uvarint(), r.uint64(), int(r.bounded(mesh.MaxDests))
	u.Index = r.uint64()
	if r.err != nil {
		return fmt.Errorf("base: %w", r.err)
	}
	if u.Base >= u.Head.Sequence {
		return fmt.Errorf("base %d is not before the update's own number, %d", u.Base, u.Head.Sequence)
	}
	index := indexes.Get(u.Index)
	if index == nil && u.Index != 0 {
		return ErrUnknownTable
	}
	u.Positions.Index = index
	for _, part := range [...]struct {
		name string
		tag  byte
		read func(*mesh.Update, *reader, *mesh.Index)
	}{
		{"changes", sectionChanges, readChanges},
		{"outcomes", sectionOutcomes, readOutcomes},
		{"tally", sectionTally, readTally},
		{"details", sectionDestDetails, readDetails},
		{"last losses", sectionLastLosses, readLastLosses},
		{"heard", sectionDestHeardDetails, readHeardDetails},
		{"other sources", sectionOtherSources, readOtherSources},
	} {
		r = reader{b: sections[part.tag]}
		part.read(u, &r, index)
		if r.err != nil {
			return fmt.Errorf("%s: %w", part.name, r.err)
		}
	}
	return decodeNode(&u.Head, sections)
}

func destOfChange(c *mesh.Change) *mesh.DestID { return &c.Dest }

func destOfOutcome(o *mesh.Outcome) *mesh.DestID { return &o.Dest }

func destOfDetail(d *mesh.DestDetail) *mesh.DestID { return &d.ID }

func destOfHeardDetail(h *mesh.DestHeardDetail) *mesh.DestID { return &h.ID }

// appendDestIDs begins a list with its length and its destinations. Each is 1 plus its distance in the index from the
// last, which is mostly the same in a sorted list; or 0 and the DestID if the index lacks it.
func appendDestIDs[T any](dst []byte, list []T, index *mesh.Index, dest func(*T) *mesh.DestID) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	last, ids := 0, index.IDs()
	size := len(ids)
	for i := range list {
		id := *dest(&list[i])
		if last+1 < size && ids[last+1] == id { // as nearly always in a full update
			dst = append(dst, 2)
			last++
		} else if at, ok := index.Find(id); ok {
			dst = binary.AppendUvarint(dst, uint64(1+(at-last+size)%size))
			last = at
		} else {
			dst = id.Append(append(dst, 0))
		}
	}
	return dst
}

// readDestIDs is the inverse of appendDestIDs. It returns a list, in the memory of old, that has its destinations set.
// It sets at to their positions in the index.
func readDestIDs[T any](r *reader, old []T, most int, index *mesh.Index, dest func(*T) *mesh.DestID, at *[]int32) []T {
	list := append(old[:0], make([]T, r.count(most))...)
	found := slices.Grow((*at)[:0], len(list))[:len(list)]
	last, ids := 0, index.IDs()
	for i := range list {
		step := int(r.bounded(uint64(len(ids))))
		if step == 0 {
			*dest(&list[i]), found[i] = mesh.DestID{Agent: r.uint64(),
				Family: mesh.Family(r.bounded(mesh.Families - 1))}, -1
			continue
		}
		last += step - 1
		if last >= len(ids) {
			last -= len(ids)
		}
		*dest(&list[i]), found[i] = ids[last], int32(last)
	}
	*at = found
	return list
}

// readSorted is readDestIDs for a list that must be in the order of DestID.Compare, with no destination twice.
func readSorted[T any](r *reader, old []T, most int, index *mesh.Index, dest func(*T) *mesh.DestID, at *[]int32) []T {
	list := readDestIDs(r, old, most, index, dest, at)
	for i, found := 1, *at; i < len(list) && r.err == nil; i++ {
		isNext := found[i-1] >= 0 && found[i-1] < found[i]
		if !isNext && dest(&list[i-1]).Compare(*dest(&list[i])) >= 0 {
			r.err = errors.New("not in order, or a destination twice")
		}
	}
	return list
}

// changeFields has one array for each field of a list of changes. They travel in this order.
type changeFields struct {
	states      []byte
	rtt         [mesh.RTTKinds][]byte
	loss, heard []byte
}

// bytesPerChange is the number of those arrays.
const bytesPerChange = 3 + mesh.RTTKinds

// splitFields divides the bytes of n changes among their fields.
func splitFields(b []byte, n int) (f changeFields) {
	next := func() []byte {
		field := b[:n:n]
		b = b[n:]
		return field
	}
	f.states = next()
	for k := range f.rtt {
		f.rtt[k] = next()
	}
	f.loss = next()
	f.heard = next()
	return f
}

// appendChanges writes the values field by field, since that compresses best.
func appendChanges(dst []byte, changes []mesh.Change, index *mesh.Index) []byte {
	dst = appendDestIDs(dst, changes, index, destOfChange)
	n := len(changes)
	dst = append(dst, make([]byte, bytesPerChange*n)...)
	fields := splitFields(dst[len(dst)-bytesPerChange*n:], n)
	for i := range changes {
		c := &changes[i]
		fields.states[i] = c.Cell.States
		fields.loss[i] = byte(c.Cell.Loss)
		fields.heard[i] = byte(c.Heard)
	}
	for k, rtt := range fields.rtt[:mesh.KeptRTTs(len(index.IDs()))] { // a server would drop the others
		for i := range changes {
			rtt[i] = changes[i].Cell.RTT[k]
		}
	}
	return dst
}

func readChanges(u *mesh.Update, r *reader, index *mesh.Index) {
	if u.IsFull() {
		u.Changes = readSorted(r, u.Changes, mesh.MaxDests, index, destOfChange, &u.Positions.Changes)
	} else {
		u.Changes = readDestIDs(r, u.Changes, mesh.MaxDests, index, destOfChange, &u.Positions.Changes)
	}
	values := r.take(bytesPerChange * len(u.Changes))
	if r.err != nil {
		return
	}
	fields := splitFields(values, len(u.Changes))
	for i := range u.Changes {
		c := &u.Changes[i]
		c.Cell.States = fields.states[i]
		c.Cell.Loss = probe.Loss(fields.loss[i])
		c.Heard = mesh.Heard(fields.heard[i])
		for k := range c.Cell.RTT {
			c.Cell.RTT[k] = fields.rtt[k][i]
		}
	}
}

const outcomeLost, outcomeRequested = 1 << 2, 1 << 3

// appendOutcomes writes the round trips, and then from the newest outcome to the oldest a number each: how many steps
// it is older than the last, whether it was requested and lost (1 bit each), and its kind (2 bits).
func appendOutcomes(dst []byte, outcomes []mesh.Outcome, index *mesh.Index) []byte {
	dst = appendDestIDs(dst, outcomes, index, destOfOutcome)
	for i := range outcomes {
		dst = append(dst, outcomes[i].RTT)
	}
	age := time.Duration(0)
	for i := len(outcomes) - 1; i >= 0; i-- {
		o := &outcomes[i]
		steps := max(min(o.Age, mesh.MaxOutcomeAge)-age, 0) / mesh.OutcomeStep
		age += steps * mesh.OutcomeStep
		v := uint64(steps)<<4 | uint64(o.Kind&3)
		if o.Lost {
			v |= outcomeLost
		}
		if o.Requested {
			v |= outcomeRequested
		}
		dst = binary.AppendUvarint(dst, v)
	}
	return dst
}

func readOutcomes(u *mesh.Update, r *reader, index *mesh.Index) {
	u.Outcomes = readDestIDs(r, u.Outcomes, mesh.MaxOutcomes, index, destOfOutcome, &u.Positions.Outcomes)
	for i, rtt := range r.take(len(u.Outcomes)) {
		u.Outcomes[i].RTT = rtt
	}
	age := time.Duration(0)
	for i := len(u.Outcomes) - 1; i >= 0; i-- {
		v := r.bounded(uint64(mesh.MaxOutcomeAge/mesh.OutcomeStep)<<4 | 15)
		age += time.Duration(v>>4) * mesh.OutcomeStep
		o := &u.Outcomes[i]
		o.Kind = probe.Kind(v & 3)
		o.Lost = v&outcomeLost != 0
		o.Requested = v&outcomeRequested != 0
		o.Age = age
	}
	if age > mesh.MaxOutcomeAge {
		r.err = cmp.Or(r.err, fmt.Errorf("age %v: at most %v is allowed", age, mesh.MaxOutcomeAge))
	}
}

func readDetails(u *mesh.Update, r *reader, index *mesh.Index) {
	u.Details = readSorted(r, u.Details, mesh.MaxDetails, index, destOfDetail, new([]int32))
	for i := range u.Details {
		readDetail(r, &u.Details[i].Detail)
	}
}

func readHeardDetails(u *mesh.Update, r *reader, index *mesh.Index) {
	u.HeardDetails = readSorted(r, u.HeardDetails, mesh.MaxDetails, index, destOfHeardDetail, new([]int32))
	for i := range u.HeardDetails {
		readHeardDetail(r, &u.HeardDetails[i].HeardDetail)
		u.HeardDetails[i].OtherSource, u.HeardDetails[i].IsAlwaysOther = [16]byte{}, false
	}
}

func readLastLosses(u *mesh.Update, r *reader, _ *mesh.Index) {
	for i := 0; i < len(u.Details) && len(r.rest()) > 0; i++ {
		u.Details[i].SinceLossMillis = uint32(r.bounded(math.MaxUint32))
	}
}

// alwaysOther is added to the position of a source that has never been another.
const alwaysOther = 1 << 20

// readOtherSources reads pairs of a position among the heard details and an address.
func readOtherSources(u *mesh.Update, r *reader, _ *mesh.Index) {
	for len(r.rest()) > 0 && r.err == nil {
		position, source := r.uvarint(), r.take(16)
		if i := position &^ alwaysOther; r.err == nil && i < uint64(len(u.HeardDetails)) {
			u.HeardDetails[i].OtherSource, u.HeardDetails[i].IsAlwaysOther = [16]byte(source), i != position
		}
	}
}
