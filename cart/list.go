package cart

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// Stage is the lifecycle stage of a cart.
type Stage string

// The stages of a cart that is not erased. A merged cart stays merged until it is purged.
const (
	StageActive  Stage = "active"
	StageMerged  Stage = "merged"
	StageExpired Stage = "expired"
)

// kindsAt lists the kinds of carts that each stage can contain. The empty stage stands for any.
var kindsAt = map[Stage][]rules.Kind{
	"":           {rules.GuestCart, rules.CustomerCart, rules.MergedCart},
	StageActive:  {rules.GuestCart, rules.CustomerCart},
	StageExpired: {rules.GuestCart, rules.CustomerCart},
	StageMerged:  {rules.MergedCart},
}

// StageOf returns the current stage of a cart.
func (s *Service) StageOf(state *crdt.State) Stage { return stageOf(state, s.clock.Moment()) }

func stageOf(state *crdt.State, now rules.Moment) Stage {
	switch {
	case rules.KindOf(state) == rules.MergedCart:
		return StageMerged
	case now.Expired(state.Lifetime):
		return StageExpired
	}
	return StageActive
}

// MaxPage is the largest [Search.Limit].
const MaxPage = 200

const defaultPage = 100

// Search selects a page of carts. A zero field does not filter.
type Search struct {
	Customer                    string // only this customer's carts, and the guest carts merged into them
	Stage                       Stage
	UpdatedAfter, UpdatedBefore time.Time // both exclusive
	Cursor                      string    // [Page.Next] of the previous page of the same search
	Limit                       int       // 100 if zero; it may change between pages
	// Local accepts the current contents of this node's store, even if they are incomplete or slightly stale. That
	// suits background work that every node repeats.
	Local bool
}

// Found is a cart in a [Page], with its stored state.
type Found struct {
	ID    rules.ID
	State *crdt.State
	Stage Stage
}

// Page is one page of search results.
type Page struct {
	Carts []Found
	Next  string // the cursor of the next page; empty on the last one
}

// List returns carts in the order of their last write, oldest first. Following the cursors yields each cart exactly
// once, unless it is written meanwhile, in which case it may appear again. An error is [ErrCursor] or a [*rules.Error].
func (s *Service) List(ctx context.Context, q Search) (page Page, err error) {
	switch q.Limit = cmp.Or(q.Limit, defaultPage); {
	case q.Limit < 1 || q.Limit > MaxPage:
		return page, &rules.Error{Reason: rules.Invalid, Detail: fmt.Sprintf("a page has 1 to %d carts", MaxPage)}
	case kindsAt[q.Stage] == nil:
		return page, &rules.Error{Reason: rules.Invalid, Detail: "the state of a cart is active, merged or expired"}
	}
	f := filter{Search: q, now: s.clock.Moment()}
	cursors, err := s.cursorsOf(q)
	if err != nil {
		return page, err
	}
	if f.after, err = cursors.parse(q.Cursor); err != nil {
		return page, err
	}
	carts, err := s.find(ctx, &f)
	if err != nil {
		return page, err
	}
	if len(carts) > q.Limit {
		carts, page.Next = carts[:q.Limit], cursors.at(carts[q.Limit-1].Position())
	}
	for _, c := range carts {
		page.Carts = append(page.Carts, Found{c.ID, c.State, stageOf(c.State, f.now)})
	}
	return page, nil
}

// find returns the carts of a page, plus one more if there is a next page.
func (s *Service) find(ctx context.Context, f *filter) ([]store.Listed, error) {
	lister := s.storeCaps.lister
	switch {
	case f.Customer != "":
		carts, err := s.CartsOf(ctx, f.Customer)
		return f.first(slices.DeleteFunc(carts, f.rejects)), err
	case lister == nil:
		return nil, &rules.Error{Reason: rules.Unavailable, Detail: "the store lists no carts", Err: store.ErrUnlisted}
	case f.Local || !s.mode.clustered():
		return f.read(ctx, lister)
	}
	if err := s.checkStoreComplete(); err != nil {
		return nil, err
	}
	carts, err := f.read(ctx, lister)
	if err != nil || !s.mayBeStale(f, carts) {
		return carts, err
	}
	if err := s.awaitStored(ctx); err != nil {
		return nil, err
	}
	return f.read(ctx, lister)
}

// filter is a Search with a fixed current time and a decoded cursor.
type filter struct {
	Search
	now   rules.Moment
	after *store.Position
}

func (f *filter) rejects(c store.Listed) bool {
	updated := c.State.Lifetime.Updated.Time()
	return c.State.Lifetime.Created == 0 || // a partial cart whose first event is not saved yet
		f.now.Purged(c.State) ||
		f.Stage != "" && f.Stage != stageOf(c.State, f.now) ||
		!updated.After(f.UpdatedAfter) ||
		!f.UpdatedBefore.IsZero() && !updated.Before(f.UpdatedBefore) ||
		f.after != nil && c.Position().Compare(*f.after) <= 0
}

// first sorts carts, and returns at most one more than fit on the page.
func (f *filter) first(carts []store.Listed) []store.Listed {
	slices.SortFunc(carts, func(a, b store.Listed) int { return a.Position().Compare(b.Position()) })
	return carts[:min(len(carts), f.Limit+1)]
}

// read lists each matching kind of cart from the store, and merges the results.
func (f *filter) read(ctx context.Context, lister store.Lister) (all []store.Listed, err error) {
	for _, kind := range kindsAt[f.Stage] {
		q := f.query(kind)
		for enough, more := len(all)+q.Limit, true; more && len(all) < enough; more = q.After != nil {
			var carts []store.Listed
			if carts, q.After, err = lister.List(ctx, q); err != nil {
				return nil, listError(err)
			}
			all = append(all, slices.DeleteFunc(carts, f.rejects)...)
		}
	}
	return f.first(all), nil
}

func listError(err error) error {
	if errors.Is(err, store.ErrUnlisted) {
		return &rules.Error{Reason: rules.Unavailable, Detail: err.Error(), Err: store.ErrUnlisted}
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: "the list of carts cannot be read", Err: err}
}

// query returns the store query for one kind of cart. A cart expires a fixed time after its last write, so a stage
// corresponds to a time range, and the store need not scan carts of other stages.
func (f *filter) query(kind rules.Kind) store.Query {
	const rounding = 2 * time.Millisecond
	q := store.Query{Kind: kind, UpdatedAfter: f.UpdatedAfter, UpdatedBefore: f.UpdatedBefore, After: f.after, Limit: f.Limit + 1}
	expiring := f.now.Add(f.now.Doubt - rules.TimeToLive)
	oldest := expiring.Add(-rules.TimeToPurge)
	if kind == rules.CustomerCart {
		expiring, oldest = f.now.Add(f.now.Doubt-rules.CustomerTimeToLive), time.Time{}
	}
	if f.Stage == StageActive {
		oldest = expiring
	}
	if from := oldest.Add(-rounding); from.After(q.UpdatedAfter) && len(f.now.Slow) == 0 { // after a slow clock, some carts look older than they are
		q.UpdatedAfter = from
	}
	if to := expiring.Add(rounding); f.Stage == StageExpired && (q.UpdatedBefore.IsZero() || to.Before(q.UpdatedBefore)) {
		q.UpdatedBefore = to
	}
	return q
}
