package store

import (
	"fmt"
	"io"
	"os"
	"runtime/debug"

	bolt "go.etcd.io/bbolt"

	"netchecker/api/wire"
	"netchecker/mesh"
)

// bucket is the name of the bucket that holds the records, by agent.
const bucket = "reports"

// read opens the file and adopts its records. bolt reads a mapping of the file and trusts it: damage
// shows as a panic or a fault, which count as errors here, or as a record with a wrong checksum.
func (b *Bolt) read() (err error) {
	var in incoming
	defer func() { b.adopt(&in, err) }()
	defer damaged(&err)()
	readAhead(b.cfg.Path)
	db, err := bolt.Open(b.cfg.Path, 0o600, &bolt.Options{Timeout: lockWait})
	if err != nil {
		return err
	}
	defer func() {
		if b.db == nil {
			closeQuietly(db)
		}
	}()
	err = db.View(func(tx *bolt.Tx) error {
		records := tx.Bucket([]byte(bucket))
		if records == nil {
			return nil
		}
		return records.ForEach(func(name, value []byte) error {
			in.add(string(name), value)
			return nil
		})
	})
	if err == nil && in.bad > 0 {
		err = fmt.Errorf("%w: %d of %d reports", errDamaged, in.bad, in.bad+len(in.checked)+len(in.unchecked))
	}
	if err == nil {
		b.db = db
	}
	return err
}

// incoming are the records that a file had.
type incoming struct {
	checked, unchecked []*wire.Record // with a checksum, and those of earlier versions without
	bad                int
}

func (in *incoming) add(name string, value []byte) {
	switch rec, checked, err := decodeRecord(name, value); {
	case err != nil:
		in.bad++
	case checked:
		in.checked = append(in.checked, rec)
	default:
		in.unchecked = append(in.unchecked, rec)
	}
}

// adopt takes records of the file into memory, unless memory has newer ones. What the file does not
// have in this form, it gets with the next batch: records without a checksum, and where it was damaged
// all that could be saved. Then nobody vouches for records without a checksum, and they are dropped.
func (b *Bolt) adopt(in *incoming, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	list, rewrite := in.checked, err != nil && !unusable(err)
	if rewrite {
		b.stats.Damaged += uint64(in.bad + len(in.unchecked))
	} else {
		list = append(list, in.unchecked...)
	}
	for i, rec := range list {
		if err := mesh.CheckName("agent name", rec.Name); err != nil {
			b.log.Warn("report in the file has an invalid name", "agent", rec.Name, "error", err)
			b.change(rec.Name, nil)
			continue
		}
		if !b.Memory.has(rec.Name) {
			b.Memory.set(rec.Name, rec)
			if rewrite || i >= len(in.checked) {
				b.change(rec.Name, rec)
			}
		}
	}
	if len(b.dirty) > 0 {
		b.again()
	}
}

// readAhead reads a file into the page cache, in large requests. bolt tells the kernel not to read ahead in its
// mapping, so a walk through a cold file would take one request for each page: minutes on a slow disk.
func readAhead(path string) {
	f, err := os.Open(path)
	if err != nil {
		return // bolt creates the file, or says what is wrong with it
	}
	defer f.Close()
	_, _ = io.Copy(io.Discard, f) // bolt meets the same error, if it needs that part
}

// damaged turns panics and faults of the calling goroutine into an error; it returns the function to defer.
func damaged(err *error) func() {
	before := debug.SetPanicOnFault(true)
	return func() {
		if p := recover(); p != nil {
			*err = fmt.Errorf("damaged: %v", p)
		}
		debug.SetPanicOnFault(before)
	}
}

// closeQuietly closes a file found to be damaged, which may panic, too.
func closeQuietly(db *bolt.DB) {
	var err error
	defer damaged(&err)()
	_ = db.Close() // nothing of it is needed any more
}
