package guard

import (
	"bytes"
	"errors"
	"strconv"
)

// maxFields bounds the header and trailer fields of a request. Apache and Envoy allow 100, and a proxy adds its own.
const maxFields = 128

var (
	errManyFields = errors.New("too many header fields")
	errFraming    = errors.New("ambiguous request length")
)

// section is a part of an HTTP/1 request that consists of lines.
type section uint8

const (
	requestLine section = iota
	header
	chunkSize
	trailer
)

// fieldCounter counts the fields of each request on a connection before net/http parses them. net/http limits only
// their bytes, and makes 120 bytes of an empty field. The counter must never skip as a body what net/http takes for a
// header, so it rejects requests whose length has two readings.
type fieldCounter struct {
	section section
	fields  int
	// length is the Content-Length, and skip the bytes of a body or chunk that precede the next line.
	length, skip        uint64
	isChunked, isHTTP10 bool
	line                line
	// requests counts the request lines.
	requests int64
}

// endsAfter reports whether the bytes so far are exactly n whole requests.
func (f *fieldCounter) endsAfter(n int64) bool {
	return f.requests == n && f.section == requestLine && f.skip == 0 && f.line.size == 0
}

// line is what a fieldCounter needs of the current line, which may arrive in pieces.
type line struct {
	start        [48]byte
	size, commas int
	// last is the last byte other than CR.
	last    byte
	hasText bool
}

func (l *line) add(piece []byte) {
	copy(l.start[min(l.size, len(l.start)):], piece)
	l.size += len(piece)
	l.commas += bytes.Count(piece, []byte(","))
	if text := bytes.TrimRight(piece, "\r"); len(text) > 0 {
		l.last, l.hasText = text[len(text)-1], true
	}
}

// cut splits the start of the line at a separator.
func (l *line) cut(separator string) (before, after []byte) {
	before, after, _ = bytes.Cut(l.start[:min(l.size, len(l.start))], []byte(separator))
	return bytes.TrimSpace(before), bytes.TrimSpace(after)
}

// scan takes the next bytes of the connection. With an error it returns how many precede the rejected line.
func (f *fieldCounter) scan(b []byte) (int, error) {
	for rest := b; len(rest) > 0; {
		skipped := min(f.skip, uint64(len(rest)))
		f.skip, rest = f.skip-skipped, rest[skipped:]
		piece, next, isComplete := bytes.Cut(rest, []byte("\n"))
		f.line.add(piece)
		if !isComplete {
			break
		}
		if err := f.endLine(); err != nil {
			return len(b) - len(rest), err
		}
		f.line, rest = line{}, next
	}
	return len(b), nil
}

func (f *fieldCounter) endLine() error {
	switch {
	case f.section == requestLine:
		if f.line.hasText {
			*f = fieldCounter{section: header, isHTTP10: f.line.last == '0', requests: f.requests + 1}
		}
	case f.section == chunkSize:
		return f.beginChunk()
	case f.line.hasText:
		return f.addField()
	case f.section == trailer:
		f.section = requestLine
	case f.isChunked:
		f.section = chunkSize
	default:
		f.section, f.skip = requestLine, f.length
	}
	return nil
}

func (f *fieldCounter) beginChunk() error {
	digits, _ := f.line.cut(";")
	size, err := strconv.ParseUint(string(digits), 16, 63)
	switch {
	case err != nil:
		return errFraming
	case size == 0:
		f.section = trailer
	default:
		f.skip = size + uint64(len("\r\n"))
	}
	return nil
}

func (f *fieldCounter) addField() (err error) {
	name, value := f.line.cut(":")
	switch {
	case f.line.start[0] == ' ' || f.line.start[0] == '\t': // obsolete line folding
		return errFraming
	case bytes.EqualFold(name, []byte("Content-Length")):
		if f.length, err = strconv.ParseUint(string(value), 10, 63); err != nil || f.line.size > len(f.line.start) {
			return errFraming
		}
	case bytes.EqualFold(name, []byte("Transfer-Encoding")):
		f.isChunked = !f.isHTTP10 // net/http ignores it in HTTP/1.0, and rejects all other encodings
	case bytes.EqualFold(name, []byte("Trailer")):
		f.fields += f.line.commas // net/http makes a field of each name
	}
	if f.fields++; f.fields > maxFields {
		return errManyFields
	}
	return nil
}
