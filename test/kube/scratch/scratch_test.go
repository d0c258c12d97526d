package scratch

import (
	"os"
	"testing"

	"golang.org/x/sync/errgroup"
)

// TestFoldersMadeAtOnceSpareEachOther has each New look for abandoned folders while others make and remove theirs.
// Locks belong to open files, so goroutines stand for processes.
func TestFoldersMadeAtOnceSpareEachOther(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	var owners errgroup.Group
	owners.SetLimit(16)
	for range 2000 {
		owners.Go(func() error {
			f, err := New("crowd", nil)
			if err != nil {
				return err
			}
			if _, err := os.Stat(f.Dir); err != nil {
				return err
			}
			return f.Close()
		})
	}
	if err := owners.Wait(); err != nil {
		t.Error(err)
	}
}
