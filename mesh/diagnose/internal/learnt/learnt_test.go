package learnt

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestTable_StoresTheNewestEntriesInFiveBytesEach(t *testing.T) {
	var table, restored Table
	now := time.Unix(1e9, 0)
	for i := range maxStored {
		table.Set(IDOf(fmt.Sprint("deleted", i)), 1, now.Add(-time.Minute))
		table.Set(IDOf(fmt.Sprint("node", i)), uint32(1+i%2), now)
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := errors.Join(json.NewEncoder(w).Encode(table.Save()), w.Close()); err != nil {
		t.Fatal(err)
	}
	if packed.Len() > 5*maxStored {
		t.Errorf("%d bytes for %d entries", packed.Len(), maxStored)
	}
	restored.Restore(table.Save(), Union, now)
	for i := range maxStored {
		if got := restored.Get(IDOf(fmt.Sprint("node", i))); got != uint32(1+i%2) {
			t.Fatalf("node%d has %d", i, got)
		}
	}
	restored.Expire(now.Add(2 * Retention))
	if len(restored.Save()) > 0 {
		t.Error("entries outlast their retention")
	}
}
