// Package replay records the updates that agents send to a server, and runs the diagnosis on them again. A fault that
// needs another kernel can then be tested in a moment, and without root.
//
// The updates hold the results of probes, the evidence and the counters of experiments. They lack whatever the
// diagnosis did not ask for at the time, and whatever agents did not read yet.
package replay

import (
	"bytes"
	"encoding/gob"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/klauspost/compress/s2"
	"github.com/klauspost/compress/zstd"

	"netchecker/probe/evidence"
)

// Capture is what one server received from its start on. Times count from then.
type Capture struct {
	// Fault is when the fault was injected.
	Fault     time.Duration
	Exchanges []Exchange
}

// Exchange is an update that the server accepted.
type Exchange struct {
	At time.Duration
	// Update is in the wire format, which later releases must still read.
	Update []byte
	// Via is the agent that relayed it, or "".
	Via string
	// Order is the experiment in the server's answer, or nil.
	Order *evidence.Order
}

// headerSize is that of an update, before the mark of its S2 block. A file has the content of the blocks: compressed
// together, they take a fraction of the space.
const headerSize = 4

// Save writes the capture to a file.
func (c Capture) Save(file string) error {
	plain := Capture{Fault: c.Fault}
	for _, e := range c.Exchanges {
		sections, err := s2.Decode(nil, e.Update[headerSize+1:])
		if err != nil {
			return fmt.Errorf("update at %v: %w", e.At, err)
		}
		e.Update = slices.Concat(e.Update[:headerSize], sections)
		plain.Exchanges = append(plain.Exchanges, e)
	}
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(plain); err != nil {
		return err
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBetterCompression))
	if err != nil {
		return err
	}
	return os.WriteFile(file, encoder.EncodeAll(data.Bytes(), nil), 0o644)
}

// Load reads what Save wrote.
func Load(file string) (c Capture, err error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return c, err
	}
	decoder, err := zstd.NewReader(bytes.NewReader(data))
	if err != nil {
		return c, err
	}
	defer decoder.Close()
	if err := gob.NewDecoder(decoder).Decode(&c); err != nil {
		return c, fmt.Errorf("%s: %w", file, err)
	}
	encoder, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest))
	if err != nil {
		return c, err
	}
	for i, e := range c.Exchanges {
		c.Exchanges[i].Update = encoder.EncodeAll(e.Update[headerSize:], bytes.Clone(e.Update[:headerSize]))
	}
	return c, nil
}
