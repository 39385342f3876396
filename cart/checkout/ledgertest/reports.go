package ledgertest

import (
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

func soldBy(s Shop) {
	sold, free := s.Buy(Fresh("")), Fresh("")
	blocked := sold.Rival()
	s.Open(blocked)
	s.Open(free)

	rivals, err := s.Ledger.SoldBy(s.Context(), []checkout.Row{blocked.Row, free.Row})
	s.Check(err)
	s.Equal("competing sales", rivals, map[checkout.ID]checkout.ID{blocked.Row.ID: sold.Row.ID})
}

func ofCarts(s Shop) {
	o := s.Buy(Fresh(""))
	s.Buy(Fresh(""))

	rows, more, err := s.Ledger.OfCarts(s.Context(), []rules.ID{o.Row.Cart, NewID()}, checkout.Query{Limit: 1})
	s.Check(err)
	s.Equal("checkouts", rows, []checkout.Row{s.Get(o)})
	s.Equal("more", more, false)
}

func getAll(s Shop) {
	o := s.Buy(Fresh(""))
	s.Buy(Fresh(""))

	rows, err := s.Ledger.GetAll(s.Context(), []checkout.ID{o.Row.ID, NewID()})
	s.Check(err)
	s.Equal("checkouts", rows, []checkout.Row{s.Get(o)})
}

// listLarge checks that a page ends with the row that reaches checkout.PageBytes, and says exactly whether more follow.
func listLarge(s Shop) {
	var carts []rules.ID
	var stored []checkout.Row
	for i, size := range []int{checkout.PageBytes, 0, checkout.PageBytes / 2, checkout.PageBytes / 2, checkout.PageBytes} {
		o := Fresh("ann").again(time.Duration(i) * time.Second)
		o.Row.Goods = append(o.Row.Goods, bytes.Repeat([]byte{0x80}, size)...) // an empty extension, and ignored bytes
		s.Open(o)
		carts = append(carts, o.Row.Cart)
		stored = append(stored, s.Get(o))
	}

	ofCarts := func(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
		return s.Ledger.OfCarts(ctx, carts, q)
	}
	for _, list := range []func(context.Context, checkout.Query) ([]checkout.Row, bool, error){s.Ledger.List, ofCarts} {
		q := checkout.Query{Limit: 9}
		for i, want := range [][]checkout.Row{stored[:1], stored[1:4], stored[4:]} {
			rows, more, err := list(s.Context(), q)
			s.Check(err)
			s.Equal("rows, and whether more follow", []any{len(rows), more}, []any{len(want), i < 2})
			s.Equal("the rows are whole", reflect.DeepEqual(rows, want), true)

			last := want[len(want)-1]
			q.After = &checkout.Position{Created: last.CreatedAt.UnixMilli(), ID: last.ID}
		}
	}
}

func undeliveredOrders(s Shop) {
	first, second, open := s.Buy(Fresh("")), s.Buy(Fresh("").again(time.Second)), Fresh("")
	s.Open(open)
	undelivered, err := s.Ledger.UndeliveredSales(s.Context(), []checkout.ID{first.Row.ID, open.Row.ID, NewID()})
	s.Check(err)
	s.Equal("undelivered sales", undelivered, []checkout.ID{first.Row.ID})

	const kind = checkout.TaskOrderUndelivered
	taskOf := func(o Offer) []checkout.Task {
		key := checkout.TaskKey{Since: o.Sale.Now, Checkout: o.Row.ID}
		return []checkout.Task{{TaskKey: key, Kind: kind, OrderID: o.Sale.OrderID}}
	}
	list := func(q checkout.TaskQuery, after time.Duration) checkout.TaskPage {
		q.Limit = 1
		page, err := s.Ledger.Tasks(s.Context(), q, second.Sale.Now.Add(after))
		s.Check(err)
		return page
	}
	s.Equal("tasks before an order is late", len(list(checkout.TaskQuery{}, 0).Tasks), 0)
	s.Equal("tasks of one checkout", list(checkout.TaskQuery{Checkout: second.Row.ID}, 0).Tasks, taskOf(second))

	counts := map[checkout.TaskKind]int64{kind: 2}
	for q, want := range map[checkout.TaskQuery]checkout.TaskPage{
		{}:                                {Tasks: taskOf(first), More: true, Counts: counts},
		{After: taskOf(first)[0].TaskKey}: {Tasks: taskOf(second), Counts: counts},
		{Kind: checkout.TaskRefundOwed}:   {Counts: counts},
	} {
		s.Equal("a page of tasks", list(q, checkout.LateOrder), want)
	}
}

func list(s Shop) {
	a, b, c := Fresh("ann"), Fresh("bob").again(time.Minute), Fresh("ann")
	b.Row.ID[0], c.Row.ID[0], c.Row.CreatedAt = 1, 2, b.Row.CreatedAt
	s.Open(c)
	s.Open(b)
	s.Buy(a)
	for q, offers := range map[checkout.Query][]Offer{
		{Limit: 9}:                            {a, b, c},
		{Limit: 2}:                            {a, b},
		{Limit: 9, Customer: "ann"}:           {a, c},
		{Limit: 9, Cart: b.Row.Cart}:          {b},
		{Limit: 9, State: checkout.Completed}: {a},
		{Limit: 9, State: checkout.Open, Customer: "ann"}: {c},

		{Limit: 9, After: &checkout.Position{Created: b.Row.CreatedAt.UnixMilli(), ID: b.Row.ID}}: {c},
	} {
		var want []checkout.Row
		for _, o := range offers {
			want = append(want, s.Get(o))
		}
		got, _, err := s.Ledger.List(s.Context(), q)
		s.Check(err)
		s.Equal(fmt.Sprintf("%+v", q), got, want)
	}
}

func listFilters(s Shop) {
	a, b, c, open := Fresh("ann"), Fresh("bob").again(time.Minute), Fresh("ann").again(2*time.Minute), Fresh("ann").again(3*time.Minute)
	noon := a.Sale.Now.Add(time.Hour)
	a.Sale.Now, b.Sale.Now, c.Sale.Now = noon.Add(time.Second), noon, noon // the order of completion is b, c, a
	b.Row.ID[0], b.Sale.ID[0], c.Row.ID[0], c.Sale.ID[0] = 1, 1, 2, 2
	c.Sale.OrderID = a.Sale.OrderID
	s.Buy(a)
	s.Buy(b)
	s.Buy(c)
	s.Open(open)
	for q, offers := range map[checkout.Query][]Offer{
		{}:                        {a, b, c, open},
		{OrderID: a.Sale.OrderID}: {a, c},
		{OrderID: "unknown"}:      {},
		{Customer: "ann"}:         {a, c, open},

		{CompletedFrom: noon}:                                {b, c, a},
		{CompletedFrom: noon.Add(time.Microsecond)}:          {a},
		{CompletedBefore: a.Sale.Now}:                        {b, c},
		{CompletedBefore: a.Sale.Now.Add(time.Microsecond)}:  {b, c, a},
		{CompletedFrom: noon, Customer: "ann"}:               {c, a},
		{CompletedFrom: noon, State: checkout.Open}:          {},
		{CompletedBefore: a.Sale.Now, OrderID: "order-none"}: {},
	} {
		var want []checkout.ID
		for _, o := range offers {
			want = append(want, o.Row.ID)
		}
		s.Equal(fmt.Sprintf("%+v", q), s.listOneByOne(q), want)
		q.NewestFirst = true
		slices.Reverse(want)
		s.Equal(fmt.Sprintf("%+v", q), s.listOneByOne(q), want)
	}
}

func (s Shop) listOneByOne(q checkout.Query) (ids []checkout.ID) {
	for q.Limit = 1; len(ids) < 10; {
		rows, more, err := s.Ledger.List(s.Context(), q)
		s.Check(err)
		if len(rows) == 0 {
			s.Equal("rows before an empty page", len(ids), 0)
			break
		}
		ids, q.After = append(ids, rows[0].ID), &checkout.Position{Created: rows[0].CreatedAt.UnixMilli(), ID: rows[0].ID}
		if q.ByCompletion() {
			q.After.Created = rows[0].CompletedAt.UnixMilli()
		}
		if !more {
			break
		}
	}
	return ids
}
