package stored

import (
	"database/sql"
	"fmt"
	"math"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// Label is what a row is listed by: its columns kind and updated_at. The first release knows neither, so each store has another
// column by which it finds the rows that were written without.
type Label struct{ Kind, Updated sql.NullInt64 }

// LabelOf returns the label of a snapshot: nulls where it is erased, or nil because it cannot be read.
func LabelOf(s *crdt.State) Label {
	if s == nil || s.Erased {
		return Label{}
	}
	return Label{
		Kind:    sql.NullInt64{Int64: int64(rules.KindOf(s)), Valid: true},
		Updated: sql.NullInt64{Int64: s.Lifetime.Updated.Time().UnixMilli(), Valid: true},
	}
}

// LabelWait is how long a list waits for rows to be labelled.
const LabelWait = time.Second

// ErrIndexing is why there is no list until they are.
var ErrIndexing = fmt.Errorf("%w yet: carts written by an earlier release are being indexed", cart.ErrUnlisted)

// IsOfKind reports whether a state, which may be nil, belongs in the list of a kind.
func IsOfKind(s *crdt.State, kind rules.Kind) bool {
	return s != nil && !s.Erased && rules.KindOf(s) == kind
}

// Span is the positions between two, without these.
type Span struct{ Low, High cart.Position }

func spanOf(q cart.Query) Span {
	s := Span{cart.Position{Updated: math.MinInt64}, cart.Position{Updated: math.MaxInt64}}
	if !q.UpdatedAfter.IsZero() {
		s.Low = cart.Position{Updated: q.UpdatedAfter.UnixMilli(), ID: cart.LastID}
	}
	if !q.UpdatedBefore.IsZero() {
		s.High.Updated = q.UpdatedBefore.Add(time.Millisecond - 1).UnixMilli()
	}
	if q.After != nil {
		s = s.beyond(*q.After, q.NewestFirst)
	}
	return s
}

// beyond returns what is left of s after a position, or going backwards before it.
func (s Span) beyond(p cart.Position, backwards bool) Span {
	switch {
	case backwards && p.Compare(s.High) < 0:
		s.High = p
	case !backwards && p.Compare(s.Low) > 0:
		s.Low = p
	}
	return s
}

func (s Span) has(p cart.Position) bool { return s.Low.Compare(p) < 0 && p.Compare(s.High) < 0 }

// Listing is where a store has the carts of a query. A position counts only where the cart turns out to be there.
type Listing struct {
	// Indexed returns the first positions in a span that the labels tell of, in the order of the query.
	Indexed func(s Span, limit int) ([]cart.Position, error)
	// Unindexed has the positions of carts that are ahead of their labels, in any order.
	Unindexed []cart.Position
	// Load returns a cart, or nil where it cannot be read.
	Load func(cart.ID) (*crdt.State, error)
}

// Page answers a query as a [cart.Lister] does.
func (l Listing) Page(q cart.Query) (carts []cart.Listed, next *cart.Position, err error) {
	if q.Limit < 1 {
		return nil, nil, fmt.Errorf("invalid page size %d", q.Limit)
	}
	for left := spanOf(q); left != (Span{}); {
		var some []cart.Position
		if some, left, err = l.nextBatch(left, q); err != nil {
			return nil, nil, err
		}
		for _, p := range some {
			c := cart.Listed{ID: p.ID}
			if c.State, err = l.Load(p.ID); err != nil {
				return nil, nil, err
			}
			if !IsOfKind(c.State, q.Kind) || c.Position() != p {
				continue
			}
			if len(carts) == q.Limit {
				return carts, new(carts[q.Limit-1].Position()), nil
			}
			carts = append(carts, c)
		}
	}
	return carts, nil, nil
}

// first returns the positions at the beginning of a span, in order, and the rest of it: the zero Span at the end.
func (l Listing) nextBatch(s Span, q cart.Query) (some []cart.Position, remaining Span, err error) {
	const minBatch, maxBatch = 32, 1024
	limit := min(max(q.Limit, minBatch), maxBatch) + 1 // one more tells whether there is another page
	if some, err = l.Indexed(s, limit); err != nil {
		return nil, remaining, err
	}
	if len(some) == limit {
		remaining = s.beyond(some[limit-1], q.NewestFirst)
	}
	for _, p := range l.Unindexed {
		if s.has(p) && !remaining.has(p) {
			some = append(some, p)
		}
	}
	slices.SortFunc(some, cart.Position.Compare)
	if q.NewestFirst {
		slices.Reverse(some)
	}
	return slices.Compact(some), remaining, nil
}
