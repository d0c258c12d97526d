package store

import (
	"fmt"
	"hash/crc32"
	"os"

	bolt "go.etcd.io/bbolt"
)

// Damage is what Inspect has found in a file. The zero value stands for none.
type Damage struct {
	Err error
	// IsReadable is set if reading its values comes to an end, so that the intact ones can be saved.
	IsReadable bool
}

// Inspect reads all values of a file, calls hasRead, and runs bolt's check of the file's structure. It returns nil for
// a file that is whole, or that it cannot open for another reason than damage.
//
// Call it in a process of its own with a limit on memory. Damage can make bolt allocate without bound, or fault in a
// goroutine of its own.
func Inspect(path string, hasRead func()) error {
	if info, err := os.Stat(path); err != nil || info.Size() == 0 { // bolt initialises an empty file
		return nil
	}
	f, err := openFile(path, true)
	if unusable(err) {
		return nil
	}
	if err != nil {
		return err
	}
	touch := func(key, value []byte) error {
		crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
		return nil
	}
	for _, name := range []string{bucket, logBucket} {
		if err == nil {
			err = f.each([]byte(name), touch)
		}
	}
	hasRead()
	if err != nil {
		return err
	}
	if err := f.verify(); err != nil {
		return err
	}
	tx, err := f.db.Begin(false)
	if err != nil {
		return err
	}
	if err := <-tx.Check(); err != nil {
		return err // the check still uses the transaction, which ends with the process
	}
	if err := tx.ForEach(checkBucket); err != nil {
		return err
	}
	if err := checkLengths(tx); err != nil {
		return err
	}
	_ = tx.Rollback() // it has changed nothing
	return f.close()
}

// checkBucket finds damage to a bucket's name or flags, which would pass for a file without values.
func checkBucket(name []byte, b *bolt.Bucket) error {
	if b == nil || string(name) != bucket && string(name) != logBucket {
		return fmt.Errorf("%w: unknown bucket %.32q", errDamaged, name)
	}
	return nil
}

// checkLengths finds a last page that claims to go on beyond the file, which bolt's check lets pass. The next write
// would free those pages, and two later ones would share them.
func checkLengths(tx *bolt.Tx) error {
	pages := int(tx.Size()) / tx.DB().Info().PageSize
	for id := 0; id < pages; id++ {
		page, err := tx.Page(id)
		if err != nil {
			return err
		}
		if page.Type == "free" || page.Type == "meta" {
			continue
		}
		if id+page.OverflowCount >= pages {
			return fmt.Errorf("%w: page %d goes on beyond the last one", errDamaged, id)
		}
		id += page.OverflowCount
	}
	return nil
}
