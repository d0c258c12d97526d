package mesh

import (
	"bytes"
	"encoding/binary"
	"iter"
	"slices"
	"sync/atomic"
)

// plane holds a byte for each slot. While most are equal it lists only the others. It is immutable.
type plane struct {
	dense []byte
	// fill is the value of the slots that odd does not list. odd is sorted, and has slot<<8 | value.
	fill byte
	odd  []uint32
}

// listedShare is the largest part of a row's slots that is worth a list, 1 in so many.
const listedShare = 8

// packPlane returns a plane with the values, of which it keeps a copy at most.
func packPlane(values []byte) plane {
	const samples = 4
	var p plane
	most := 0
	for i := range min(samples, len(values)) {
		value := values[i*len(values)/samples]
		if n := bytes.Count(values, []byte{value}); n > most {
			p.fill, most = value, n
		}
	}
	others := len(values) - most
	if others > len(values)/listedShare {
		return plane{dense: bytes.Clone(values)}
	}
	p.odd = make([]uint32, 0, others)
	for slot := range unlike(values, 0xff, p.fill) {
		p.odd = append(p.odd, uint32(slot)<<8|uint32(values[slot]))
	}
	return p
}

func (p *plane) at(slot int) byte {
	if p.dense != nil {
		return p.dense[slot]
	}
	if i, _ := slices.BinarySearch(p.odd, uint32(slot)<<8); i < len(p.odd) && p.odd[i]>>8 == uint32(slot) {
		return byte(p.odd[i])
	}
	return p.fill
}

// expand writes the values to dst, which is as long as the plane.
func (p *plane) expand(dst []byte) {
	if p.dense != nil || len(dst) == 0 {
		copy(dst, p.dense)
		return
	}
	dst[0] = p.fill
	for n := 1; n < len(dst); n *= 2 {
		copy(dst[n:], dst[:n])
	}
	for _, odd := range p.odd {
		dst[odd>>8] = byte(odd)
	}
}

// The scans below pass over eight bytes at a time.
const (
	wordBytes = 8
	everyByte = 0x0101010101010101
)

// unlike yields the indexes of the values whose bits under the mask differ from want.
func unlike(values []byte, mask, want byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		masks, wants := uint64(mask)*everyByte, uint64(want)*everyByte
		for at := 0; at < len(values); at += wordBytes {
			end := min(at+wordBytes, len(values))
			if end-at == wordBytes && binary.NativeEndian.Uint64(values[at:])&masks == wants {
				continue
			}
			for i := at; i < end; i++ {
				if values[i]&mask != want && !yield(i) {
					return
				}
			}
		}
	}
}

// differing yields the indexes at which two slices of one length differ.
func differing(a, b []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; at < len(a); at += wordBytes {
			end := min(at+wordBytes, len(a))
			if end-at == wordBytes && binary.NativeEndian.Uint64(a[at:]) == binary.NativeEndian.Uint64(b[at:]) {
				continue
			}
			for i := at; i < end; i++ {
				if a[i] != b[i] && !yield(i) {
					return
				}
			}
		}
	}
}

// rttBytes holds a packed round trip for each slot, four to a word. Every update changes some, so the matrix writes
// them in place while views read them. There is one writer at a time.
type rttBytes []uint32

func newRTTBytes(slots int) rttBytes { return make(rttBytes, (slots+3)/4) }

func (r rttBytes) at(slot int) byte {
	if slot/4 >= len(r) {
		return 0
	}
	return byte(atomic.LoadUint32(&r[slot/4]) >> (slot % 4 * 8))
}

// set does nothing for a slot beyond the end.
func (r rttBytes) set(slot int, value byte) {
	if slot/4 >= len(r) {
		return
	}
	word, shift := r[slot/4], slot%4*8
	if byte(word>>shift) != value {
		atomic.StoreUint32(&r[slot/4], word&^(0xff<<shift)|uint32(value)<<shift)
	}
}

// fill is a faster set for a slot that is still 0, before any view can read it.
func (r rttBytes) fill(slot int, value byte) { r[slot/4] |= uint32(value) << (slot % 4 * 8) }
