package checkout

import (
	"context"
	"iter"
	"slices"

	"cartd/cart/rules"
)

// Ref stands for a checkout that an export or an erasure has found. One person's checkouts need not fit in memory, so most
// of the row may have to be read again.
type Ref struct {
	Head
	size   int  // see Row.Size
	erased bool // it has no personal data
	row    *Row // nil if it was not kept
}

// Finder makes the Refs of one request. It keeps the first [PageBytes] of rows, so that a usual request reads each row once.
// The zero value is ready.
type Finder struct{ size int }

func (f *Finder) ref(row Row) Ref {
	r := Ref{Head: row.Head, size: row.Size(), erased: len(row.Personal) == 0}
	if f.size < PageBytes {
		r.row = new(row)
	}
	f.size += r.size
	return r
}

// IDsOf returns the ids of checkouts.
func IDsOf(refs []Ref) (ids []rules.ID) {
	for _, r := range refs {
		ids = append(ids, rules.ID(r.ID))
	}
	return ids
}

// OfCarts calls visit for all checkouts of the given carts, for each cart oldest first. It does not set SoldBy, and does not
// check access.
func (s *Service) OfCarts(ctx context.Context, carts []rules.ID, f *Finder, visit func(Ref, *Checkout)) (err error) {
	defer s.counts.countOutcome(&err)
	now := s.earliestNow()
	for row, err := range s.rowsOfCarts(ctx, carts) {
		if err != nil {
			return err
		}
		c, err := checkoutAt(row, now)
		if err != nil {
			return err
		}
		visit(f.ref(row), c)
	}
	return nil
}

var errDeletedMeanwhile = &rules.Error{Reason: Unavailable, Detail: "a checkout was deleted during the export; retry"}

// Load calls visit for the checkouts that refs stand for, in the same order, and holds one page of them at a time. It fails if
// one no longer exists. It does not check access.
func (s *Service) Load(ctx context.Context, refs []Ref, visit func(*Checkout) error) error {
	for some := range pagesOf(refs) {
		rows, err := s.loadRows(ctx, some)
		if err != nil {
			return err
		}
		if len(rows) < len(some) {
			return errDeletedMeanwhile
		}

		page, err := checkoutsAt(rows, s.earliestNow())
		if err != nil {
			return err
		}
		for part := range slices.Chunk(page, defaultPage) {
			if err := s.setSoldBy(WithPriority(ctx, PriorityReport), part...); err != nil {
				return err
			}
		}

		for _, c := range page {
			if err := visit(c); err != nil {
				return err
			}
		}
	}
	return nil
}

// pagesOf splits refs into pages. Each ends after batchSize rows, or with the row that reaches [PageBytes].
func pagesOf(refs []Ref) iter.Seq[[]Ref] {
	return func(yield func([]Ref) bool) {
		start, size := 0, 0
		for i, r := range refs {
			size += r.size
			end := i + 1
			if size < PageBytes && end-start < batchSize && end < len(refs) {
				continue
			}
			if !yield(refs[start:end]) {
				return
			}
			start, size = end, 0
		}
	}
}

// loadRows returns the rows of a page in the same order, without those that no longer exist.
func (s *Service) loadRows(ctx context.Context, page []Ref) (rows []Row, _ error) {
	byID := make(map[ID]*Row, len(page))
	var missing []ID
	for _, r := range page {
		byID[r.ID] = r.row
		if r.row == nil {
			missing = append(missing, r.ID)
		}
	}

	if len(missing) > 0 {
		err := s.callLedger(ctx, batchTimeout, func(ctx context.Context) error {
			found, err := s.ledger.GetAll(ctx, missing)
			for i := range found {
				byID[found[i].ID] = &found[i]
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}

	for _, r := range page {
		if row := byID[r.ID]; row != nil {
			rows = append(rows, *row)
		}
	}
	return rows, nil
}
