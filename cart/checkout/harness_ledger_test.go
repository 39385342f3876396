package checkout_test

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/hold"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// tables holds the contents of the in-memory ledger.
type tables struct {
	rows      []row
	keys      map[checkout.Key]checkout.ID
	turns     map[checkout.Turn]checkout.ID
	openings  map[checkout.Hash]opening
	searched  map[string]time.Time
	abandoned map[rules.ID]time.Time
	reminders []checkout.AbandonedCart
	merges    []privacy.Merge
	soldHolds map[hold.Hash]int64 // has each key that was ever taken
	erased    []rules.ID
	deferred  []rules.ID // carts that wait for their erasure
	outbox    []event
	changes   []event   // state changes of rows, in commit order
	purged    time.Time // the time passed to the last Purge call
}

type row struct {
	checkout.Row
	digest  checkout.Hash
	cleared bool
	holds   []hold.Hold // they count while the row is reserved
	checkAt time.Time   // when its live watches are due
}

type opening struct {
	id      checkout.ID
	created bool
	at      time.Time
}

// event records that a checkout entered a state, or that a cart was "abandoned".
type event struct {
	about [16]byte
	state checkout.State
}

func (t *tables) clone() *tables {
	return &tables{
		rows: slices.Clone(t.rows), keys: cloned(t.keys), turns: cloned(t.turns), openings: cloned(t.openings),
		searched: cloned(t.searched), abandoned: cloned(t.abandoned), erased: slices.Clip(t.erased),
		outbox: slices.Clip(t.outbox), changes: slices.Clip(t.changes), soldHolds: cloned(t.soldHolds),
		reminders: slices.Clone(t.reminders), merges: slices.Clone(t.merges), deferred: slices.Clone(t.deferred),
	}
}

func cloned[K comparable, V any](m map[K]V) map[K]V { return maps.Collect(maps.All(m)) }

func (t *tables) row(id checkout.ID) *row {
	if i := slices.IndexFunc(t.rows, func(r row) bool { return r.ID == id }); i >= 0 {
		return &t.rows[i]
	}
	return nil
}

func (t *tables) change(r *row, state checkout.State) {
	r.State, t.changes = state, append(t.changes, event{r.ID, state})
	t.outbox = append(t.outbox, event{r.ID, state})
}

// countEvents returns how many times an event appears in the outbox.
func (t *tables) countEvents(about [16]byte, state checkout.State) int {
	return len(slices.DeleteFunc(slices.Clone(t.outbox), func(e event) bool { return e != event{about, state} }))
}

func (t *tables) earlier(key checkout.Hash, now time.Time) *checkout.Inserted {
	if o := t.openings[key]; key != (checkout.Hash{}) && now.Sub(o.at) < checkout.KeyWindow && t.row(o.id) != nil {
		return &checkout.Inserted{Row: t.row(o.id).Row, Created: o.created, Replayed: true}
	}
	return nil
}

func (r *row) overdue(now time.Time) bool { return r.State == checkout.Open && !r.ExpiresAt.After(now) }

func (r *row) undecided() bool { return r.State == checkout.Open || r.State == checkout.Expired }

// ledger is an in-memory checkout.Ledger with a simulated transport. Unlike a database, its state is cheap to copy, which the
// model checker needs. Nothing sends its webhooks.
type ledger struct {
	*tables
	// send runs a transaction immediately, later or never. It returns an error if no response arrives.
	send func(ctx context.Context, method string, transaction func()) error
}

func transact[T any](ctx context.Context, l ledger, method string, f func() (T, error)) (none T, _ error) {
	var result T
	var rejection error
	if err := l.send(ctx, method, func() { result, rejection = f() }); err != nil {
		return none, err
	}
	return result, rejection
}

// withRow runs a transaction on one row, and returns the resulting row.
func (l ledger) withRow(ctx context.Context, method string, id checkout.ID, f func(*row)) (checkout.Row, error) {
	return transact(ctx, l, method, func() (checkout.Row, error) {
		r := l.row(id)
		if r == nil {
			return checkout.Row{}, checkout.ErrNotFound
		}
		f(r)
		return r.Row, nil
	})
}

func (l ledger) Survey(ctx context.Context, q checkout.Inquiry) (checkout.Findings, error) {
	return transact(ctx, l, "Survey", func() (f checkout.Findings, _ error) {
		f.Earlier = l.earlier(q.Key, q.Now)
		for _, r := range l.rows {
			if slices.ContainsFunc(q.Keys, func(k checkout.Key) bool { return l.keys[k] == r.ID }) {
				f.Sales = append(f.Sales, r.Row)
			}
		}
		for _, id := range q.Carts {
			next := checkout.Turn{Cart: id}
			for l.turns[next] != (checkout.ID{}) {
				next.Number++
			}
			f.Turns = append(f.Turns, next)
		}
		return f, nil
	})
}

func (l ledger) Insert(ctx context.Context, o checkout.Opening) (checkout.Inserted, error) {
	return transact(ctx, l, "Insert", func() (in checkout.Inserted, _ error) {
		now := o.Row.CreatedAt
		if err := l.shortage(o.Holds, o.Carts); err != nil {
			return in, err
		}
		if l.isDeleted(o.Row.Cart) || l.isErased(o.Marker) {
			return in, checkout.ErrErased
		}
		if earlier := l.earlier(o.Key, now); earlier != nil {
			return *earlier, nil
		}
		i := slices.IndexFunc(l.rows, func(r row) bool { return r.State == checkout.Open && r.digest == o.Digest })
		if i >= 0 && l.rows[i].overdue(now) {
			l.change(&l.rows[i], checkout.Expired)
			i = -1
		}
		in.Created = i < 0
		if in.Created {
			i, l.rows = len(l.rows), append(l.rows, row{Row: o.Row, digest: o.Digest})
			l.change(&l.rows[i], checkout.Open)
		}
		halfway := now.Add(o.Row.ExpiresAt.Sub(now) / 2)
		if r := &l.rows[i]; r.ExpiresAt.Before(halfway) && !r.Pending(now) {
			r.ExpiresAt = o.Row.ExpiresAt
		}
		in.Row = l.rows[i].Row
		l.openings[o.Key] = opening{in.Row.ID, in.Created, now}
		return in, nil
	})
}

func (l ledger) Get(ctx context.Context, id checkout.ID) (checkout.Row, error) {
	return l.withRow(ctx, "Get", id, func(*row) {})
}

func (l ledger) Sell(ctx context.Context, s checkout.Sale) (_ checkout.Head, soldBy checkout.ID, _ error) {
	var blocked error
	r, err := l.withRow(ctx, "Sell", s.ID, func(r *row) {
		if !r.undecided() {
			return
		}
		soldBy = cmp.Or(takenBy(l.keys, s.Keys), takenBy(l.turns, s.Turns))
		if soldBy != (checkout.ID{}) {
			return
		}
		blocked = l.blocker(s)
		blocked = cmp.Or(r.managedBlocker(s), blocked)
		if blocked == nil && !r.Pending(s.Now) {
			blocked = l.shortage(s.Holds, []rules.ID{r.Cart})
		}
		if blocked != nil {
			return
		}
		take(l.keys, s.Keys, s.ID)
		take(l.turns, s.Turns, s.ID)
		r.Attempts.PaidBy = s.Attempt
		if s.Attempt == 0 && r.Pending(s.Now) {
			r.Attempts.PaidBy = r.Attempts.Started
		}
		r.OrderID, r.CompletedAt = s.OrderID, s.Now
		l.change(r, checkout.Completed)
		l.takeHolds(r, s.Holds)
		r.changeWatch(r.Attempts.PaidBy, s.Now, func(w *checkout.Watch) { w.Live, w.FieldsHash = false, "" })
	})
	return r.Head, soldBy, cmp.Or(err, blocked)
}

func takenBy[K comparable](taken map[K]checkout.ID, keys []K) (by checkout.ID) {
	for _, k := range keys {
		by = cmp.Or(by, taken[k])
	}
	return by
}

func take[K comparable](taken map[K]checkout.ID, keys []K, by checkout.ID) {
	for _, k := range keys {
		taken[k] = by
	}
}

func (l ledger) Cancel(ctx context.Context, id checkout.ID, _ time.Time) (checkout.Head, error) {
	r, err := l.withRow(ctx, "Cancel", id, func(r *row) {
		if r.undecided() {
			l.change(r, checkout.Cancelled)
		}
	})
	return r.Head, err
}

func compareIDs(a, b checkout.ID) int { return bytes.Compare(a[:], b[:]) }

func (l ledger) Due(ctx context.Context, now time.Time, after checkout.ID, limit int) (checkout.Due, error) {
	return transact(ctx, l, "Due", func() (due checkout.Due, _ error) {
		for _, r := range l.rows {
			due.Expiry = due.Expiry || r.overdue(now)
			due.Watches = due.Watches || r.hasDueWatch(now)
			if r.State == checkout.Completed && !r.cleared && compareIDs(r.ID, after) > 0 {
				due.Uncleared = append(due.Uncleared, r.ID)
			}
		}
		slices.SortFunc(due.Uncleared, compareIDs)
		due.Uncleared = due.Uncleared[:min(len(due.Uncleared), limit)]
		return due, nil
	})
}

func (l ledger) MarkCleared(ctx context.Context, ids []checkout.ID) error {
	return l.send(ctx, "MarkCleared", func() {
		for _, id := range ids {
			l.row(id).cleared = true
		}
	})
}

func (l ledger) Expire(ctx context.Context, now time.Time, limit int) (int, error) {
	return transact(ctx, l, "Expire", func() (n int, _ error) {
		for i := range l.rows {
			if n < limit && l.rows[i].overdue(now) {
				l.change(&l.rows[i], checkout.Expired)
				n++
			}
		}
		return n, nil
	})
}

func (l ledger) Searched(ctx context.Context, region string) (time.Time, error) {
	return transact(ctx, l, "Searched", func() (time.Time, error) { return l.searched[region], nil })
}

func (l ledger) Abandon(ctx context.Context, s checkout.Search) (int, error) {
	return transact(ctx, l, "Abandon", func() (n int, _ error) {
		for _, c := range s.Found {
			if !l.isDeleted(c.Cart) && l.abandoned[c.Cart].Before(c.UpdatedAt) {
				l.abandoned[c.Cart], l.outbox = s.Now, append(l.outbox, event{c.Cart, "abandoned"})
				l.reminders = append(l.reminders, c)
				n++
			}
		}
		if s.Through.After(l.searched[s.Region]) {
			l.searched[s.Region] = s.Through
		}
		return n, nil
	})
}

func (l ledger) SoldBy(ctx context.Context, rows []checkout.Row) (map[checkout.ID]checkout.ID, error) {
	return transact(ctx, l, "SoldBy", func() (map[checkout.ID]checkout.ID, error) {
		rivals := map[checkout.ID]checkout.ID{}
		for _, r := range rows {
			sale := must(r.Sale())
			if by := cmp.Or(takenBy(l.keys, sale.Keys), takenBy(l.turns, sale.Turns)); by != (checkout.ID{}) && by != r.ID {
				rivals[r.ID] = by
			}
		}
		return rivals, nil
	})
}

func (l ledger) Purge(ctx context.Context, now time.Time, _ int) (bool, error) {
	return false, l.send(ctx, "Purge", func() {
		l.purged = now
		l.rows = slices.DeleteFunc(l.rows, func(r row) bool { return now.Sub(r.CreatedAt) > checkout.Retention })
		maps.DeleteFunc(l.keys, func(_ checkout.Key, by checkout.ID) bool { return l.row(by) == nil })
		maps.DeleteFunc(l.turns, func(t checkout.Turn, by checkout.ID) bool {
			return l.row(by) == nil && !slices.ContainsFunc(l.rows, func(r row) bool { return r.Cart == t.Cart })
		})
		for i, r := range l.rows {
			if !r.Pending(now) {
				l.rows[i].holds = nil
			}
		}
		l.eraseDeleted(slices.Clone(l.deferred), now)
	})
}

// The simulation's results apply to real ledgers only if the in-memory ledger passes the same conformance tests.
func TestLedgerInMemory(t *testing.T) {
	var mu sync.Mutex
	ledgertest.Run(t, func(*testing.T) checkout.Ledger {
		return ledger{new(tables).clone(), func(_ context.Context, _ string, transaction func()) error {
			mu.Lock()
			defer mu.Unlock()
			transaction()
			return nil
		}}
	})
}
