package filecheck

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"netchecker/api/wire"
	"netchecker/internal/server/store"
	"netchecker/test/support/sweep"
)

func TestMain(m *testing.M) {
	ServeChild()
	os.Exit(m.Run())
}

const reports = 200

// wholeFile returns a file of reports whose bucket has a branch page.
func wholeFile(t *testing.T) []byte {
	path := filepath.Join(t.TempDir(), "reports.db")
	b := open(t, path, store.Damage{})
	for i := range reports {
		if err := b.Put(t.Context(), &wire.Record{Name: fmt.Sprint("agent-", i)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func open(t *testing.T, path string, damage store.Damage) *store.Bolt {
	t.Helper()
	b, err := store.OpenBolt(store.BoltConfig{Path: path, Lazy: true, Damage: damage}, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// pages has the offsets of the pages that a file's structure rests on.
type pages struct{ freeList, root, branch int }

func pagesOf(data []byte) pages {
	number := func(at int) int { return int(binary.LittleEndian.Uint64(data[at:])) }
	word := func(at int) int { return int(binary.LittleEndian.Uint32(data[at:])) }
	size, meta := os.Getpagesize(), 0
	if number(size+64) > number(64) {
		meta = size
	}
	root := number(meta+32) * size
	value := root + 16 + word(root+20) + word(root+24)
	return pages{freeList: number(meta+48) * size, root: root, branch: number(value) * size}
}

// start inspects and opens a file as a server does, and returns how many of its reports that has. It fails unless the
// server can then write, and leaves a whole file.
func start(t *testing.T, data []byte) (kept int, isMovedAside bool) {
	t.Helper()
	kept, isMovedAside, left := startOnce(t, data)
	if left != nil {
		t.Errorf("afterwards: %v", left.Err)
	}
	return kept, isMovedAside
}

// leftover is a file that is damaged after a server has written to it.
type leftover struct {
	store.Damage
	data []byte
}

// startOnce is start, but returns what is left if that is not whole.
func startOnce(t *testing.T, data []byte) (kept int, isMovedAside bool, left *leftover) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "reports.db")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	damage, err := Run(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	b := open(t, path, damage)
	kept = b.Len()
	if err := b.Put(t.Context(), &wire.Record{Name: "new"}); err != nil {
		t.Error(err)
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
	if damage, err = Run(t.Context(), path); err != nil {
		t.Fatal(err)
	}
	if damage.Err != nil {
		left = &leftover{Damage: damage}
		if left.data, err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
	}
	aside, _ := filepath.Glob(path + ".damaged-*")
	return kept, len(aside) > 0, left
}

func TestRun_FindsDamageThatWouldEndTheServer(t *testing.T) {
	whole := wholeFile(t)
	at := pagesOf(whole)
	for name, tt := range map[string]struct {
		damage func(data []byte)
		kept   int
	}{
		"none":                     {func([]byte) {}, reports},
		"a free list of 1 TiB":     {func(data []byte) { data[at.freeList+15] ^= 16 }, reports},
		"a free list of two pages": {func(data []byte) { data[at.freeList+12] ^= 1 }, reports},
		"a branch of 1 TiB":        {func(data []byte) { data[at.branch+15] ^= 16 }, reports},
		"a branch's key far away":  {func(data []byte) { data[at.branch+19] ^= 64 }, reports},
		"a branch that is a cycle": {func(data []byte) { copy(data[at.branch+24:], data[at.branch:][:8]) }, 0},
		"the bucket's name":        {func(data []byte) { data[at.root+32] ^= 1 }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			data := bytes.Clone(whole)
			tt.damage(data)
			if kept, isMovedAside := start(t, data); kept != tt.kept || isMovedAside == (name == "none") {
				t.Errorf("kept %d reports, want %d; moved aside: %t", kept, tt.kept, isMovedAside)
			}
		})
	}
}

func TestRun_NoBitOfTheStructureLosesAReportUnnoticed(t *testing.T) {
	sweep.Only(t)
	whole := wholeFile(t)
	at := pagesOf(whole)
	for _, page := range []int{at.freeList, at.root, at.branch} {
		for bit := range 8 * 48 {
			data := bytes.Clone(whole)
			data[page+bit/8] ^= 1 << (bit % 8)
			kept, isMovedAside, left := startOnce(t, data)
			if kept != reports && !isMovedAside {
				t.Errorf("bit %d of the page at %d: kept %d of %d reports", bit, page, kept, reports)
			}
			if left == nil {
				continue
			}
			// A known exception: the position of a branch's first key may lead to bytes of another page that sort first
			// too. That shows only once they are overwritten, and the next start must then save all reports.
			if isFirstKey := page == at.branch && bit/8 >= 16 && bit/8 < 20; !isFirstKey {
				t.Errorf("bit %d of the page at %d: afterwards: %v", bit, page, left.Err)
			} else if kept, _ := start(t, left.data); kept != reports+1 {
				t.Errorf("bit %d of the branch: the next start kept %d of %d reports", bit, kept, reports+1)
			}
		}
	}
}
