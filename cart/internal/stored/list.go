package stored

import (
	"database/sql"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Label holds the kind, updated_at and email_hash columns, by which carts are listed. Older releases write only some of them
// or none, so each store has further columns that identify rows with a missing or stale label.
type Label struct{ Kind, Updated, Email sql.NullInt64 }

// LabelOf returns the label of a snapshot. All columns are null if s is a tombstone, or if s is nil because the
// snapshot is unreadable.
func LabelOf(s *crdt.State) Label {
	if s == nil || s.Erased {
		return Label{}
	}
	return Label{
		Kind:    sql.NullInt64{Int64: int64(rules.KindOf(s)), Valid: true},
		Updated: sql.NullInt64{Int64: s.Lifetime.Updated.Time().UnixMilli(), Valid: true},
		Email:   EmailHash(privacy.EmailOf(s)),
	}
}

// EmailHash returns the email_hash column for an address. It is null if the address is empty.
func EmailHash(email string) sql.NullInt64 {
	if email == "" {
		return sql.NullInt64{}
	}
	hash := privacy.HashEmail(email)
	return sql.NullInt64{Int64: int64(binary.BigEndian.Uint64(hash[:])), Valid: true}
}

// LabelWait is how long a list request waits for rows to be labeled.
const LabelWait = time.Second

// ErrIndexing means that carts cannot be listed until all rows are labeled.
var ErrIndexing = fmt.Errorf("%w: carts written by an earlier release are being indexed", store.ErrUnlistedYet)

// Matches reports whether s has the kind and the email address that q asks for. It is false for nil and for tombstones.
func Matches(s *crdt.State, q store.Query) bool {
	if s == nil || s.Erased || rules.KindOf(s) != q.Kind {
		return false
	}
	return q.Email == "" || privacy.SameSpelling(privacy.EmailOf(s), q.Email)
}

// Span is the range of positions strictly between Low and High.
type Span struct{ Low, High store.Position }

func spanOf(q store.Query) Span {
	s := Span{store.Position{Updated: math.MinInt64}, store.Position{Updated: math.MaxInt64}}
	if !q.UpdatedAfter.IsZero() {
		s.Low = store.Position{Updated: q.UpdatedAfter.UnixMilli(), ID: rules.LastID}
	}
	if !q.UpdatedBefore.IsZero() {
		s.High.Updated = q.UpdatedBefore.Add(time.Millisecond - 1).UnixMilli()
	}
	if q.After != nil {
		s = s.beyond(*q.After, q.NewestFirst)
	}
	return s
}

// beyond returns the part of s after p, or before p if backwards is set.
func (s Span) beyond(p store.Position, backwards bool) Span {
	switch {
	case backwards && p.Compare(s.High) < 0:
		s.High = p
	case !backwards && p.Compare(s.Low) > 0:
		s.Low = p
	}
	return s
}

func (s Span) has(p store.Position) bool { return s.Low.Compare(p) < 0 && p.Compare(s.High) < 0 }

// Listing gives [Listing.Page] access to a store's carts. Positions are only candidates: Page skips one if the loaded
// cart has a different position, kind or email address.
type Listing struct {
	// Indexed returns the first limit positions in s according to the label index, in the order of the query.
	Indexed func(s Span, limit int) ([]store.Position, error)
	// Unindexed holds the positions of carts whose labels are missing or stale, in any order.
	Unindexed []store.Position
	// Load returns a cart, or nil if it is unreadable.
	Load func(rules.ID) (*crdt.State, error)
}

// Page returns one page of a query, as specified by [store.Lister].
func (l Listing) Page(q store.Query) (carts []store.Listed, next *store.Position, err error) {
	if q.Limit < 1 {
		return nil, nil, fmt.Errorf("invalid page size %d", q.Limit)
	}
	size := 0
	for left := spanOf(q); left != (Span{}); {
		var some []store.Position
		some, left, err = l.nextBatch(left, q)
		if err != nil {
			return nil, nil, err
		}
		for _, p := range some {
			c := store.Listed{ID: p.ID}
			c.State, err = l.Load(p.ID)
			if err != nil {
				return nil, nil, err
			}
			if !Matches(c.State, q) || c.Position() != p {
				continue
			}
			if len(carts) == q.Limit || size >= store.PageBytes {
				return carts, new(carts[len(carts)-1].Position()), nil
			}
			carts = append(carts, c)
			size += c.Size()
		}
	}
	return carts, nil, nil
}

// nextBatch returns the first candidate positions in s, in the order of the query, and the remainder of s. The
// remainder is the zero Span if there are no more positions.
func (l Listing) nextBatch(s Span, q store.Query) (some []store.Position, remaining Span, err error) {
	const minBatch, maxBatch = 32, 1024
	limit := min(max(q.Limit, minBatch), maxBatch) + 1 // the extra position shows whether there is another page
	some, err = l.Indexed(s, limit)
	if err != nil {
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
	slices.SortFunc(some, store.Position.Compare)
	if q.NewestFirst {
		slices.Reverse(some)
	}
	return slices.Compact(some), remaining, nil
}
