package sqlite

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
)

// planner records the query plans of the statements that it runs.
type planner struct {
	*database
	plans *strings.Builder
}

func (p planner) Run(ctx context.Context, t sqlledger.Transaction) error {
	for _, s := range t {
		explain := &sqlledger.Statement{SQL: "EXPLAIN QUERY PLAN " + s.SQL, Args: s.Args}
		if err := p.database.Run(ctx, sqlledger.Transaction{explain}); err != nil {
			return err
		}
		fmt.Fprintln(p.plans, explain.Rows)
	}
	return p.database.Run(ctx, t)
}

func (p planner) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	return p.Run(ctx, t)
}

func openDatabase(t *testing.T) *database {
	t.Helper()
	d, err := openFile(t.Context(), filepath.Join(t.TempDir(), FileName))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close() })
	return d
}

func TestQueriesUseTheSelectiveIndex(t *testing.T) {
	p := planner{openDatabase(t), new(strings.Builder)}
	l, o := sqlledger.New(p, sqlledger.Options{}, nil), ledgertest.Fresh("ann")
	list := func(q checkout.Query) error { _, _, err := l.List(t.Context(), q); return err }
	for index, query := range map[string]func() error{
		"cartd_ledger_checkouts_cart":     func() error { return list(checkout.Query{Cart: o.Row.Cart, State: checkout.Expired, Limit: 1}) },
		"cartd_ledger_checkouts_customer": func() error { return list(checkout.Query{Customer: "ann", State: checkout.Expired, Limit: 1}) },
		"cartd_ledger_checkouts_unsold":   func() error { return list(checkout.Query{State: checkout.Expired, Limit: 1}) },
		"cartd_ledger_checkouts_order": func() error {
			return list(checkout.Query{OrderID: "1", CompletedFrom: o.Sale.Now, NewestFirst: true, Limit: 1})
		},
		"cartd_ledger_checkouts_completion": func() error {
			return list(checkout.Query{CompletedFrom: o.Sale.Now, State: checkout.Completed, NewestFirst: true, After: new(checkout.Position), Limit: 1})
		},
		"cartd_ledger_checkouts_age":      func() error { return list(checkout.Query{NewestFirst: true, After: new(checkout.Position), Limit: 1}) },
		"cartd_ledger_payments_reference": func() error { return list(checkout.Query{PaymentReference: "pi_1", Limit: 1}) },
		"cartd_ledger_attempts_reference": func() error { return list(checkout.Query{PaymentReference: "pi_1", Limit: 1}) },
		"cartd_ledger_outbox_checkouts":   func() error { _, err := l.Lease(t.Context(), o.Sale.Now, o.Sale.Now, 1, 1); return err },
	} {
		p.plans.Reset()
		if err := query(); err != nil || !strings.Contains(p.plans.String(), index) {
			t.Errorf("%s is not used (%v): %s", index, err, p.plans)
		}
	}
}

func TestListsAndSalesDoNotShareAConnection(t *testing.T) {
	d := openDatabase(t)
	l := sqlledger.New(d, sqlledger.Options{}, nil)
	s := ledgertest.Shop{TB: t, Ledger: l}
	occupy := func(c *connection) (release func()) {
		tx, err := c.BeginTx(t.Context(), nil)
		if err != nil {
			t.Fatal(err)
		}
		s.Check(tx.QueryRowContext(t.Context(), "SELECT count(*) FROM cartd_ledger_checkouts").Scan(new(int)))
		return func() { s.Check(tx.Rollback()) }
	}
	release := occupy(d.reports)
	s.Buy(ledgertest.Fresh(""))
	release()

	defer occupy(d.db)()
	rows, _, err := l.List(t.Context(), checkout.Query{Limit: 9})
	s.Check(err)
	s.Equal("listed", len(rows), 1)
}

// The table keeps ended watches for a year, and every node polls it once a second.
func TestPollsReadOnlyLiveWatches(t *testing.T) {
	p := planner{openDatabase(t), new(strings.Builder)}
	l, now := sqlledger.New(p, sqlledger.Options{}, nil), time.Now()
	for name, query := range map[string]func() error{
		"Due":          func() error { _, err := l.Due(t.Context(), now, checkout.ID{}, 1); return err },
		"LeaseWatches": func() error { _, err := l.LeaseWatches(t.Context(), now, 1); return err },
		"Stats":        func() error { _, err := l.Stats(t.Context()); return err },
		"Tasks":        func() error { _, err := l.Tasks(t.Context(), checkout.TaskQuery{Limit: 1}, now); return err },
		"OpenRefunds":  func() error { _, err := l.OpenRefunds(t.Context(), 1); return err },
	} {
		p.plans.Reset()
		if err := query(); err != nil || !strings.Contains(p.plans.String(), "cartd_ledger_live_watches") {
			t.Errorf("%s does not use the index of live watches (error: %v): %s", name, err, p.plans)
		}
	}
}

// rowCounter counts the rows that statements yield.
type rowCounter struct {
	*database
	rows *int
}

func (c rowCounter) Run(ctx context.Context, t sqlledger.Transaction) error {
	err := c.database.Run(ctx, t)
	for _, s := range t {
		*c.rows += len(s.Rows)
	}
	return err
}

func (c rowCounter) RunConfirmed(ctx context.Context, t sqlledger.Transaction) error {
	return c.Run(ctx, t)
}

func TestPageByEmailDoesNotGrowWithTheList(t *testing.T) {
	counter := rowCounter{openDatabase(t), new(int)}
	l := sqlledger.New(counter, sqlledger.Options{}, nil)
	s := ledgertest.Shop{TB: t, Ledger: l}
	costAfterMore := func() int {
		for range 300 {
			s.Open(ledgertest.Fresh("ann"))
		}
		*counter.rows = 0
		rows, more, err := l.List(t.Context(), checkout.Query{Email: "ann@example.com", Limit: 10})
		s.Check(err)
		s.Equal("rows, and whether more follow", []any{len(rows), more}, []any{10, true})
		return *counter.rows
	}
	s.Equal("rows read for a page", costAfterMore(), costAfterMore())

	// Too few nearby checkouts match, so this page needs the index.
	rows, more, err := l.List(t.Context(), checkout.Query{Email: "ann@example.com", Limit: 600})
	s.Check(err)
	s.Equal("rows, and whether more follow", []any{len(rows), more}, []any{600, false})
}

// largestResult records the most bytes that one statement has yielded.
type largestResult struct {
	*database
	bytes *int
}

func (l largestResult) Run(ctx context.Context, t sqlledger.Transaction) error {
	err := l.database.Run(ctx, t)
	for _, s := range t {
		size := 0
		for _, value := range slices.Concat(s.Rows...) {
			b, _ := value.([]byte)
			size += len(b)
		}
		*l.bytes = max(*l.bytes, size)
	}
	return err
}

func TestRemindersAreReadInPages(t *testing.T) {
	const count, bodyBytes = 12, 1 << 20
	largest := largestResult{openDatabase(t), new(int)}
	l := sqlledger.New(largest, sqlledger.Options{Webhooks: true}, nil)
	s := ledgertest.Shop{TB: t, Ledger: l}

	body := fmt.Appendf(nil, `{"email":"ann@example.com","note":%q}`, strings.Repeat("x", bodyBytes))
	var want []rules.ID
	for i := range count {
		now := time.Now().Add(time.Duration(i) * time.Second)
		idle := checkout.AbandonedCart{Cart: rules.NewID(), UpdatedAt: now, Body: body}
		_, err := l.Abandon(t.Context(), checkout.Search{Found: []checkout.AbandonedCart{idle}, Now: now})
		s.Check(err)
		want = append(want, idle.Cart)
	}

	found, err := l.Reminders(t.Context(), "ann@example.com")
	s.Check(err)
	var got []rules.ID
	for _, r := range found {
		got = append(got, r.Cart)
	}
	s.Equal("carts", got, want)
	if *largest.bytes > checkout.PageBytes+len(body) {
		t.Errorf("one statement yielded %d bytes", *largest.bytes)
	}
}
