package checkout_test

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// These methods implement checkout.Reports for the in-memory ledger.

func (l ledger) List(ctx context.Context, q checkout.Query) ([]checkout.Row, bool, error) {
	return l.page(ctx, "List", q, func(checkout.Row) bool { return true })
}

func (l ledger) OfCarts(ctx context.Context, carts []rules.ID, q checkout.Query) ([]checkout.Row, bool, error) {
	return l.page(ctx, "OfCarts", q, func(r checkout.Row) bool { return slices.Contains(carts, r.Cart) })
}

func (l ledger) page(ctx context.Context, method string, q checkout.Query, keep func(checkout.Row) bool) ([]checkout.Row, bool, error) {
	position := func(r checkout.Row) checkout.Position {
		if q.ByCompletion() {
			r.CreatedAt = r.CompletedAt
		}
		return checkout.Position{Created: r.CreatedAt.UnixMilli(), ID: r.ID}
	}
	compare := func(a, b checkout.Position) int {
		if q.NewestFirst {
			a, b = b, a
		}
		return cmp.Or(cmp.Compare(a.Created, b.Created), compareIDs(a.ID, b.ID))
	}
	all, err := transact(ctx, l, method, func() (rows []checkout.Row, _ error) {
		for _, r := range l.rows {
			inPeriod := r.State == checkout.Completed && !r.CompletedAt.Before(q.CompletedFrom) && (q.CompletedBefore.IsZero() || r.CompletedAt.Before(q.CompletedBefore))
			if keep(r.Row) && cmp.Or(q.Cart, r.Cart) == r.Cart && cmp.Or(q.Customer, r.Customer) == r.Customer && cmp.Or(q.State, r.State) == r.State &&
				cmp.Or(q.OrderID, r.OrderID) == r.OrderID && (inPeriod || !q.ByCompletion()) && (q.After == nil || compare(position(r.Row), *q.After) > 0) {
				rows = append(rows, r.Row)
			}
		}
		slices.SortFunc(rows, func(a, b checkout.Row) int { return compare(position(a), position(b)) })
		return rows, nil
	})

	size := 0
	for i, r := range all {
		if i == q.Limit || size >= checkout.PageBytes {
			return all[:i], true, err
		}
		size += r.Size()
	}
	return all, false, err
}

func (l ledger) GetAll(ctx context.Context, ids []checkout.ID) ([]checkout.Row, error) {
	return transact(ctx, l, "GetAll", func() (rows []checkout.Row, _ error) {
		for _, r := range l.rows {
			if slices.Contains(ids, r.ID) {
				rows = append(rows, r.Row)
			}
		}
		return rows, nil
	})
}

func (t *tables) isUndelivered(id checkout.ID) bool {
	return slices.Contains(t.outbox, event{id, checkout.Completed})
}

func (l ledger) UndeliveredSales(ctx context.Context, ids []checkout.ID) ([]checkout.ID, error) {
	return transact(ctx, l, "UndeliveredSales", func() (sales []checkout.ID, _ error) {
		for _, r := range l.rows {
			if slices.Contains(ids, r.ID) && l.isUndelivered(r.ID) {
				sales = append(sales, r.ID)
			}
		}
		return sales, nil
	})
}

// Tasks lists only orders, because no method of checkout.Ledger records a refund.
func (l ledger) Tasks(ctx context.Context, q checkout.TaskQuery, now time.Time) (checkout.TaskPage, error) {
	const kind = checkout.TaskOrderUndelivered
	compare := func(a, b checkout.TaskKey) int {
		return cmp.Or(a.Since.Compare(b.Since), compareIDs(a.Checkout, b.Checkout))
	}
	return transact(ctx, l, "Tasks", func() (checkout.TaskPage, error) {
		page := checkout.TaskPage{Counts: make(map[checkout.TaskKind]int64)}
		for _, r := range l.rows {
			if !l.isUndelivered(r.ID) {
				continue
			}
			listed := now.Sub(r.CompletedAt) >= checkout.LateOrder
			if listed {
				page.Counts[kind]++
			}

			if q.Checkout != (checkout.ID{}) {
				listed = r.ID == q.Checkout
			}
			key := checkout.TaskKey{Since: r.CompletedAt, Checkout: r.ID}
			if listed && cmp.Or(q.Kind, kind) == kind && compare(key, q.After) > 0 {
				page.Tasks = append(page.Tasks, checkout.Task{TaskKey: key, Kind: kind, OrderID: r.OrderID})
			}
		}

		slices.SortFunc(page.Tasks, func(a, b checkout.Task) int { return compare(a.TaskKey, b.TaskKey) })
		page.More = len(page.Tasks) > q.Limit
		page.Tasks = page.Tasks[:min(len(page.Tasks), q.Limit)]
		return page, nil
	})
}
