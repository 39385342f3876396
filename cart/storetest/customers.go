package storetest

import (
	"context"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

func (a *author) editor(at time.Time) rules.Editor {
	return rules.Editor{Replica: a.replica, Limits: rules.DefaultLimits, Now: rules.Moment{Time: at}, Clock: func() time.Time { return at }}
}

func (a *author) begin(tb TB, made rules.Outcome, err error) store.Change {
	tb.Helper()
	if err != nil {
		tb.Fatalf("create a cart: %v", err)
	}
	c := a.change(tb, made.Delta)
	c.New = true
	return c
}

func adding(sku string) []rules.Step {
	return []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: sku}, Quantity: 1}}}
}

func (a *author) beginGuest(tb TB, at time.Time, sku string) store.Change {
	tb.Helper()
	made, err := a.editor(at).Create(context.Background(), "EUR", rules.Token{}, adding(sku))
	return a.begin(tb, made, err)
}

func (a *author) beginCustomer(tb TB, at time.Time, sku string) store.Change {
	tb.Helper()
	made, err := a.editor(at).Apply(context.Background(), rules.Blank("anna", "EUR", at), rules.Request{Steps: adding(sku)})
	return a.begin(tb, made, err)
}

// addAt adds one unit of sku at the given time.
func (a *author) addAt(tb TB, at time.Time, sku string) store.Change {
	tb.Helper()
	return a.change(tb, crdt.Event{Replica: a.replica, At: a.state.Lifetime.Updated.Next(at)}.Add(a.state, sku, 1))
}

func reopened(t *testing.T, db Database, s store.Store) store.Store {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	return open(t, db)
}

// wantKept checks the authors' carts immediately, after a crash and after a clean restart. It returns the reopened
// store.
func wantKept(t *testing.T, db Database, s store.Store, authors ...*author) store.Store {
	t.Helper()
	check := func() {
		t.Helper()
		for _, a := range authors {
			wantState(t, s, a.id, a.state)
		}
		wantListed(t, s, store.Query{Kind: rules.CustomerCart, Limit: 10}, authors)
	}
	check()
	db.Crash(t)
	s = open(t, db)
	check()
	s = reopened(t, db, s)
	check()
	return s
}

// concurrentCreation creates the same customer cart on several replicas, each of which marks its change as new.
func concurrentCreation(t *testing.T, db Database) {
	s := open(t, db)
	all := newAuthor(rules.NewID(), nil)
	begin := func(after time.Duration, sku string) store.Change {
		c := newAuthor(all.id, nil).beginCustomer(t, start.Add(after), sku)
		all.state = crdt.Join(all.state, c.State)
		return c
	}
	commit(t, s, begin(time.Minute, "apples"), begin(time.Hour, "pears"))
	commit(t, s, begin(time.Second, "apples"))
	s = wantKept(t, db, s, all)
	commit(t, s, begin(0, "plums"))
	s = wantKept(t, db, s, all)
	commit(t, s, deltaOnly(begin(2*time.Hour, "figs")))
	wantKept(t, db, s, all)
}

// mergeOfManyReplicas commits the delta of a login merge after the delta of a late write to the guest cart, that is,
// out of order.
func mergeOfManyReplicas(t *testing.T, db Database) {
	s := open(t, db)
	customer, guest := newAuthor(rules.NewID(), nil), newAuthor(rules.NewID(), nil)
	commit(t, s, customer.beginCustomer(t, start, "apples"))
	guest.beginGuest(t, start, "figs")
	for range 40 {
		guest = newAuthor(guest.id, guest.state)
		guest.addAt(t, start, "apples")
	}
	made, err := customer.editor(start.Add(time.Minute)).Merge(customer.state, guest.id, guest.state)
	if err != nil {
		t.Fatal(err)
	}
	merge := customer.change(t, made.Delta)
	guest.remove(t, "figs")
	commit(t, s, deltaOnly(customer.change(t, customer.editor(start).Rejoin(customer.state, guest.id, guest.state))))
	commit(t, s, deltaOnly(merge), deltaOnly(customer.addAt(t, start.Add(time.Hour), "pears")))
	wantKept(t, db, s, customer)
}

// tombstones erases a customer in all currencies. The customer has a cart in one currency, and a cart in another
// arrives later from a partitioned region.
func tombstones(t *testing.T, db Database) {
	s := open(t, db)
	var authors []*author
	var changes []store.Change
	for i := range rules.Currencies() {
		a := newAuthor(rules.NewID(), nil)
		c := a.erase(t)
		c.New = true
		if i%2 == 1 {
			c = deltaOnly(c)
		}
		authors, changes = append(authors, a), append(changes, c)
	}
	commit(t, s, newAuthor(authors[0].id, nil).beginCustomer(t, start, "apples"))
	commit(t, s, changes...)
	s = reopened(t, db, s)
	commit(t, s, newAuthor(authors[1].id, nil).beginCustomer(t, start, "pears"))
	wantPurge(t, s, start.AddDate(10, 0, 0), 0)
	wantKept(t, db, s, authors...)
}

func wantPurge(t *testing.T, s store.Store, before time.Time, want int) {
	t.Helper()
	if n, err := s.Purge(t.Context(), crdt.TimestampAt(before)); n != want || err != nil {
		t.Fatalf("purge: got %d, %v, want %d", n, err, want)
	}
}

// purgeOfCustomers checks that a customer cart is purged only after a sweep has emptied it, and that its id can then be
// reused.
func purgeOfCustomers(t *testing.T, db Database) {
	s := open(t, db)
	late := start.AddDate(1, 0, 0)
	a := newAuthor(rules.NewID(), nil)
	commit(t, s, a.beginCustomer(t, start, "apples"))
	missing := a.add(t, "pears", 1)
	commit(t, s, deltaOnly(a.expire(t, a.state.Lifetime.Expires.Time())))
	wantPurge(t, s, late, 0)
	commit(t, s, deltaOnly(missing))
	wantState(t, s, a.id, a.state)

	sweep := a.change(t, a.editor(late).Sweep(a.state))
	commit(t, s, sweep)
	wantPurge(t, s, late.Add(-rules.TimeToSweep), 0) // the sweep gets a day to reach all regions
	wantPurge(t, s, late, 1)
	commit(t, s, deltaOnly(sweep))
	wantPurge(t, s, late, 0)
	wantNone(t, s, a.id)

	a = newAuthor(a.id, nil)
	commit(t, s, a.beginCustomer(t, late, "plums"))
	wantPurge(t, s, late.AddDate(1, 0, 0), 0)
	wantKept(t, db, s, a)
}
