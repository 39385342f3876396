package sqlite

import (
	"encoding/binary"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/internal/stored"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// future imitates a later release's encoding of a state or a batch.
var future = []byte("\x02what a later release knows")

func wantNewer(t *testing.T, err error, name string) {
	t.Helper()
	if !errors.Is(err, store.ErrNewer) {
		t.Fatalf("got %v, want %v", err, store.ErrNewer)
	}
	if output := err.Error(); !strings.Contains(output, name) || strings.Contains(output, "damaged") || strings.Contains(output, "away") {
		t.Errorf("error must name %s and must not suggest damage, got: %s", name, output)
	}
}

// TestNewerRows checks that newer rows survive commits, erasures and purges. Changes committed meanwhile must appear
// once the rows are readable.
func TestNewerRows(t *testing.T) {
	dir := t.TempDir()
	put := func(id rules.ID, encoded []byte) {
		execute(t, dir, "UPDATE carts SET state = ?, checksum = ?, expires_at = 1, expires_hour = 1 WHERE id = ?",
			encoded, int64(stored.Checksum(id, encoded)), id[:])
	}
	written, erased := newBasket(), newBasket()
	rows := map[*basket][]byte{written: nil, erased: nil, newBasket(): nil}
	s := open(t, dir)
	for b := range rows {
		commit(t, s, b.add(t, "apples"))
		rows[b] = crdt.AppendState(nil, b.state)
	}
	closeStore(t, s)
	for b := range rows {
		put(b.id, future)
	}
	s = open(t, dir)
	erased.state = &crdt.State{Erased: true}
	commit(t, s, written.add(t, "pears"), store.Change{ID: erased.id, State: erased.state})
	for range 2 {
		if n, err := s.Purge(background, crdt.TimestampAt(time.Now())); n != 0 || err != nil {
			t.Fatalf("purged %d, %v", n, err)
		}
		for b := range rows {
			_, err := s.Load(background, b.id)
			wantNewer(t, err, b.id.String())
		}
		page, err := s.Versions(background, rules.ID{}, rules.LastID, 10)
		if stats := s.Stats(); err != nil || len(page) != 3 || stats.Newer != 3 || stats.Damaged != 0 {
			t.Errorf("versions: %v, %v; %+v", page, err, stats)
		}
		closeStore(t, s)
		s = open(t, dir)
	}
	for b, encoded := range rows {
		put(b.id, encoded)
		wantState(t, s, b)
	}
}

func TestNewerJournal(t *testing.T) {
	for name, plant := range map[string]func(*testing.T, history){
		"CARTRNL2": func(t *testing.T, h history) {
			h.edit(t, 0, func(b []byte) []byte {
				b[7]++
				binary.LittleEndian.PutUint64(b[24:], xxhash.Sum64(b[:24]))
				return b
			})
		},
		"batch 8": func(t *testing.T, h history) {
			file, from, to := h.frame(t, 8)
			h.edit(t, file, func(b []byte) []byte {
				b[from+frameOverhead+len(noChanges)+batchOverhead]++ // the delta's version byte
				binary.LittleEndian.PutUint64(b[from+8:], xxhash.Sum64(b[from+16:to]))
				return b
			})
		},
		"batch 3": func(t *testing.T, h history) {
			execute(t, h.dir, "UPDATE journal SET batch = ?, checksum = ?", future, int64(xxhash.Sum64(future)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHistory(t)
			plant(t, h)
			_, err := Open(background, h.dir, Options{})
			wantNewer(t, err, name)
			_, err = Backup(background, h.dir, filepath.Join(t.TempDir(), "copy"), Extras{})
			wantNewer(t, err, name)
		})
	}
}
