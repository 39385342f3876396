package restore

import (
	"context"
	"encoding/binary"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// cartWith returns the encoding of a cart whose lines have keys of at least keySize bytes.
func cartWith(replica crdt.ReplicaID, lines, keySize int) []byte {
	now := time.Now()
	event := crdt.Event{Replica: replica, At: crdt.TimestampAt(now)}

	state := new(crdt.State)
	for i := range lines {
		d := event.Add(state, fmt.Sprint(i, strings.Repeat("x", keySize)), 1)
		d.Lifetime = crdt.Lifetime{Created: event.At, Updated: event.At, Expires: crdt.TimestampAt(now.AddDate(0, 0, 30))}
		state, _ = state.Apply(d) // d is based on state
	}
	return crdt.AppendState(nil, state)
}

// copies is a source that has the same cart under many ids, and takes no memory for them.
type copies struct {
	store.Store
	count   uint64
	encoded []byte
	onLoad  func(number uint64) // may be nil
}

func (c copies) Versions(_ context.Context, after, _ rules.ID, limit int) (page []store.StoredVersion, _ error) {
	for n := binary.BigEndian.Uint64(after[:]) + 1; n <= c.count && len(page) < limit; n++ {
		var v store.StoredVersion
		binary.BigEndian.PutUint64(v.ID[:], n)
		page = append(page, v)
	}
	return page, nil
}

func (c copies) Load(_ context.Context, id rules.ID) (*crdt.State, error) {
	if c.onLoad != nil {
		c.onLoad(binary.BigEndian.Uint64(id[:]))
	}
	return crdt.DecodeState(c.encoded)
}

func openTarget(t *testing.T, target Target) store.Store {
	t.Helper()
	db, _, err := target.open(t.Context(), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { _ = db.Close() })
	return db.Store
}

func restoreAll(t *testing.T, from copies, into store.Store) {
	t.Helper()
	r := &restoration{from: from, into: into, now: time.Now(), log: slog.New(slog.DiscardHandler)}
	if err := r.run(t.Context()); err != nil || r.changed != int(from.count) {
		t.Fatalf("restored %d of %d carts: %v", r.changed, from.count, err)
	}
}

func liveBytes() int64 {
	runtime.GC()
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// The limits leave room for garbage, SQLite and the program itself within 256 MiB.
func TestRestoreKeepsLittleInMemory(t *testing.T) {
	testutil.SkipUnlessLong(t)
	targets := map[string]func(*testing.T) Target{
		"SQLite":     func(t *testing.T) Target { return Target{DataDir: t.TempDir()} },
		"PostgreSQL": func(t *testing.T) Target { return Target{DatabaseURL: pgtest.New(t)} },
	}
	shapes := map[string]struct {
		from     copies
		limitMiB int64
	}{
		"many carts":  {copies{count: 20_000, encoded: cartWith(1, 20, 24)}, 48},
		"large carts": {copies{count: 40, encoded: cartWith(1, 2000, 500)}, 48}, // a round also holds their encodings
		"short lines": {copies{count: 600, encoded: cartWith(1, 2000, 0)}, 128}, // they grow the most when they are decoded
	}

	for targetName, target := range targets {
		for shapeName, shape := range shapes {
			t.Run(targetName+"/"+shapeName, func(t *testing.T) {
				const samples = 40
				into := openTarget(t, target(t))
				before := liveBytes()

				var peak int64
				shape.from.onLoad = func(number uint64) {
					if number%(shape.from.count/samples) == 0 {
						peak = max(peak, liveBytes()-before)
					}
				}
				restoreAll(t, shape.from, into)

				t.Logf("peak: %d MiB", peak>>20)
				if peak > shape.limitMiB<<20 {
					t.Errorf("the restore kept %d MiB, want at most %d", peak>>20, shape.limitMiB)
				}
			})
		}
	}
}

// largestCommit records the most changes that a store got at once.
type largestCommit struct {
	store.Store
	changes int
}

func (l *largestCommit) Commit(ctx context.Context, changes []store.Change) error {
	l.changes = max(l.changes, len(changes))
	return l.Store.Commit(ctx, changes)
}

// A commit to PostgreSQL reads all the carts that it joins changes into.
func TestCommitsAreLimitedByTheCartsOfTheTargetToo(t *testing.T) {
	const count = 8
	target := openTarget(t, Target{DataDir: t.TempDir()})
	large := cartWith(1, 1000, 500)
	restoreAll(t, copies{count: count, encoded: large}, target)

	into := &largestCommit{Store: target}
	restoreAll(t, copies{count: count, encoded: cartWith(2, 1, 0)}, into)

	if joined := into.changes * len(large); joined > 3<<20 {
		t.Errorf("one commit joined carts of %d bytes, want at most 3 MiB", joined)
	}
}

// addLogins merges guest carts with the same contents into the cart of the customer anna, and returns their ids.
func addLogins(t *testing.T, db store.Store, key *rules.CustomerKey, count int, contents []byte) (guests []rules.ID) {
	t.Helper()
	r := &restoration{into: db, now: time.Now()}
	id := key.CartID("anna", "EUR", 0)
	customer, err := r.stored(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	state, err := crdt.DecodeState(contents)
	if err != nil {
		t.Fatal(err)
	}

	event := crdt.Event{Replica: 1, At: customer.Lifetime.Updated + 1}
	logins := event.Touch(customer)
	for i := range count {
		guest := rules.NewID()
		event.Adopt(logins, crdt.ReplicaID(i+2), string(guest[:]))
		if err := db.Commit(t.Context(), []store.Change{{ID: guest, State: r.editor().Redirect(state, id)}}); err != nil {
			t.Fatal(err)
		}
		guests = append(guests, guest)
	}

	customer, err = customer.Apply(logins)
	if err == nil {
		err = db.Commit(t.Context(), []store.Change{{ID: id, State: customer}})
	}
	if err != nil {
		t.Fatal(err)
	}
	return guests
}

func TestKeyChangeCommitsAFewGuestCartsAtATime(t *testing.T) {
	former, key := &rules.CustomerKey{1}, &rules.CustomerKey{2}
	into := &largestCommit{Store: storeWith(t, former, 1, 0)}
	large := cartWith(1, 1000, 500)
	guests := addLogins(t, into, former, 12, large)

	r := &restoration{into: into, now: time.Now(), log: slog.New(slog.DiscardHandler)}
	if moved, err := r.rekey(t.Context(), key); moved != 1 || err != nil {
		t.Fatalf("moved %d carts: %v", moved, err)
	}

	if size := into.changes * len(large); size > 3<<20 {
		t.Errorf("one commit had carts of %d bytes, want at most 3 MiB", size)
	}
	for _, id := range guests {
		guest, err := r.stored(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		if target, _ := rules.MergedInto(guest); target != key.CartID("anna", "EUR", 0) {
			t.Errorf("the guest cart %v was not redirected", id)
		}
	}
}
