package cart

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart/internal/flush"
	"cartd/cart/privacy"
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
func (s *Service) StageOf(state *crdt.State) Stage { return stageOf(state, s.env.Clock.Moment()) }

func stageOf(state *crdt.State, now rules.Moment) Stage {
	switch _, closed := now.Closed(state); {
	case closed:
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
	Email string // only carts with this address, in any letter case or Unicode form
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
// once, unless it is written meanwhile, in which case it may appear again. A page ends early with the cart that reaches
// [store.PageBytes]. An error is [ErrCursor] or a [*rules.Error].
func (s *Service) List(ctx context.Context, q Search) (page Page, err error) {
	q.Limit = cmp.Or(q.Limit, defaultPage)
	switch {
	case q.Limit < 1 || q.Limit > MaxPage:
		return page, &rules.Error{Reason: rules.Invalid, Detail: fmt.Sprintf("the page size must be between 1 and %d", MaxPage)}
	case kindsAt[q.Stage] == nil:
		return page, &rules.Error{Reason: rules.Invalid, Detail: "the state must be active, merged or expired"}
	}
	f := filter{Search: q, now: s.env.Clock.Moment(), emails: privacy.SpellingsOf(q.Email)}
	cursors, err := s.cursorsOf(q)
	if err != nil {
		return page, err
	}
	f.after, err = cursors.parse(q.Cursor)
	if err != nil {
		return page, err
	}
	carts, err := s.find(ctx, &f)
	if err != nil {
		return page, err
	}
	if n := f.fitting(carts); n < len(carts) {
		carts, page.Next = carts[:n], cursors.at(carts[n-1].Position())
	}
	for _, c := range carts {
		page.Carts = append(page.Carts, Found{c.ID, c.State, stageOf(c.State, f.now)})
	}
	return page, nil
}

// find returns the carts of a page, plus one more if there is a next page.
func (s *Service) find(ctx context.Context, f *filter) ([]store.Listed, error) {
	switch {
	case f.Customer != "":
		return s.findOfCustomer(ctx, f)
	case f.Local || !s.env.Mode.Clustered():
		return f.read(ctx, s.env.Store)
	}
	if err := s.checkStoreComplete(); err != nil {
		return nil, err
	}
	carts, err := f.read(ctx, s.env.Store)
	if err != nil || !s.mayBeStale(f, carts) {
		return carts, err
	}
	if err := s.awaitStored(ctx); err != nil {
		return nil, err
	}
	return f.read(ctx, s.env.Store)
}

var errPageFull = errors.New("cart: no further cart belongs on the page")

// findOfCustomer is like find, for a search with a customer. It loads whole carts in the order of their outlines, and only until
// the page is full.
func (s *Service) findOfCustomer(ctx context.Context, f *filter) (carts []store.Listed, _ error) {
	outlines, err := s.CartsOf(ctx, f.Customer)
	if err != nil {
		return nil, err
	}

	outlines = slices.DeleteFunc(outlines, f.isOnEarlierPage)
	slices.SortFunc(outlines, comparePositions)

	err = s.LoadCarts(ctx, store.IDsOf(outlines), func(c store.Listed) error {
		if !f.rejects(c) {
			carts = f.first(append(carts, c))
		}
		visited := slices.IndexFunc(outlines, func(o store.Listed) bool { return o.ID == c.ID })
		outlines = outlines[visited+1:]
		if len(outlines) > 0 && f.endsBefore(carts, outlines[0]) {
			return errPageFull
		}
		return nil
	})
	if errors.Is(err, errPageFull) {
		return carts, nil
	}
	return carts, err
}

func comparePositions(a, b store.Listed) int { return a.Position().Compare(b.Position()) }

// filter is a Search with a fixed current time and a decoded cursor.
type filter struct {
	Search
	now    rules.Moment
	after  *store.Position
	emails privacy.Spellings // of Search.Email, which may be empty
}

func (f *filter) rejects(c store.Listed) bool {
	updated := c.State.Lifetime.Updated.Time()
	partial := c.State.Lifetime.Created == 0 // its first event is not saved yet
	otherStage := f.Stage != "" && f.Stage != stageOf(c.State, f.now)
	tooOld := !updated.After(f.UpdatedAfter)
	tooNew := !f.UpdatedBefore.IsZero() && !updated.Before(f.UpdatedBefore)
	otherEmail := f.Email != "" && !f.emails.Has(privacy.EmailOf(c.State))
	return partial || f.now.Purged(c.State) || otherStage || otherEmail || tooOld || tooNew || f.isOnEarlierPage(c)
}

func (f *filter) isOnEarlierPage(c store.Listed) bool {
	return f.after != nil && c.Position().Compare(*f.after) <= 0
}

// first sorts carts, and returns at most one more than fit on the page.
func (f *filter) first(carts []store.Listed) []store.Listed {
	slices.SortFunc(carts, comparePositions)
	// A store that ignores the email address returns a cart once for each spelling.
	carts = slices.CompactFunc(carts, func(a, b store.Listed) bool { return a.ID == b.ID })
	return slices.Delete(carts, min(len(carts), f.fitting(carts)+1), len(carts))
}

// fitting returns how many of the sorted carts fit on the page.
func (f *filter) fitting(carts []store.Listed) int {
	size := 0
	for i, c := range carts {
		if i == f.Limit || size >= store.PageBytes {
			return i
		}
		size += c.Size()
	}
	return len(carts)
}

// endsBefore reports whether the sorted carts overflow the page before next. Their number does not prove that, because a cart that
// was written after its outline was read has moved back in the order.
func (f *filter) endsBefore(carts []store.Listed, next store.Listed) bool {
	n := f.fitting(carts)
	return n < len(carts) && comparePositions(carts[n], next) < 0
}

// read lists each matching kind of cart from the store, and merges the results. It follows each query until a cart does not
// fit, so the carts that it leaves unread cannot belong on the merged page either.
func (f *filter) read(ctx context.Context, lister store.Lister) (all []store.Listed, err error) {
	for _, q := range f.queries() {
		var found []store.Listed
		for f.fitting(found) == len(found) {
			var carts []store.Listed
			carts, q.After, err = lister.List(ctx, q)
			if err != nil {
				return nil, listError(err)
			}
			found = append(found, slices.DeleteFunc(carts, f.rejects)...)
			if q.After == nil {
				break
			}
		}
		all = f.first(append(all, found...))
	}
	return all, nil
}

func listError(err error) error {
	if errors.Is(err, store.ErrUnlisted) {
		return &rules.Error{Reason: rules.Unavailable, Detail: err.Error(), Err: store.ErrUnlisted}
	}
	return &rules.Error{Reason: rules.Unavailable, Detail: "cannot read the list of carts from the store; retry", Err: err}
}

// queries returns a store query for each kind of cart and each spelling of the email address.
func (f *filter) queries() (all []store.Query) {
	for _, kind := range kindsAt[f.Stage] {
		q := f.query(kind)
		for _, q.Email = range f.emails {
			all = append(all, q)
		}
	}
	return all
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
	wasSlow := len(f.now.Slow) > 0 // some carts then look older than they are
	if from := oldest.Add(-rounding); from.After(q.UpdatedAfter) && !wasSlow {
		q.UpdatedAfter = from
	}
	to := expiring.Add(rounding)
	narrows := q.UpdatedBefore.IsZero() || to.Before(q.UpdatedBefore)
	if f.Stage == StageExpired && narrows {
		q.UpdatedBefore = to
	}
	return q
}

// ErrCursor is returned for a cursor that did not come from a page of the same search.
var ErrCursor = errors.New("cart: the cursor is malformed or belongs to another search")

// A cursor is a position, followed by a checksum of the position and the search. It is valid at every node.
const (
	positionSize = 8 + len(rules.ID{})
	cursorSize   = positionSize + 9
)

// cursors encodes and decodes the cursors of one search.
type cursors struct{ search string }

func (s *Service) cursorsOf(q Search) (cursors, error) {
	var customer rules.ID // keyed, because cursors end up in logs and must not confirm a guessed customer id
	if q.Customer != "" {
		key, err := s.customers.KeyFor(q.Customer)
		if err != nil {
			return cursors{}, err
		}
		customer = key.CartID(q.Customer, "", 0)
	}
	search := fmt.Sprintln(customer, q.Stage, q.UpdatedAfter.UTC(), q.UpdatedBefore.UTC())
	return cursors{search + q.Email}, nil
}

func (c cursors) at(p store.Position) string {
	b := append(binary.BigEndian.AppendUint64(nil, uint64(p.Updated)), p.ID[:]...)
	sum := sha256.Sum256(append([]byte(c.search), b...))
	return base64.RawURLEncoding.EncodeToString(append(b, sum[:cursorSize-positionSize]...))
}

// parse decodes a cursor. It returns nil for the empty string.
func (c cursors) parse(text string) (*store.Position, error) {
	if text == "" {
		return nil, nil
	}
	if len(text) != base64.RawURLEncoding.EncodedLen(cursorSize) {
		return nil, ErrCursor
	}
	var b [cursorSize]byte
	_, err := base64.RawURLEncoding.Decode(b[:], []byte(text))
	p := store.Position{Updated: int64(binary.BigEndian.Uint64(b[:])), ID: rules.ID(b[8:positionSize])}
	if err != nil || c.at(p) != text {
		return nil, ErrCursor
	}
	return &p, nil
}

// listWait limits how long a list waits for acknowledged writes to be saved. In a cluster, writes are acknowledged
// before the store has them.
const listWait = 1500 * time.Millisecond

// checkStoreComplete returns an error if this node's store may lack some of the region's carts.
func (s *Service) checkStoreComplete() error {
	switch {
	case s.env.Store.Emptied():
		return &rules.Error{Reason: rules.Unavailable, Detail: "the database was emptied and is not restored yet; retry later, after an operator has run cartd restore or cartd database accept", Err: store.ErrEmptied}
	case s.env.Mode.SharesStore():
	case !s.table.OwnsAll():
		return &rules.Error{Reason: rules.Unavailable, Err: store.ErrUnlisted, Detail: "this node's local store has only some of the carts; " +
			"listing requires a shared database, or --replicas equal to the number of nodes"}
	case !s.env.Peers.Synced():
		return &rules.Error{Reason: rules.Unavailable, Detail: "this node is still receiving carts from its peers; retry later"}
	}
	return nil
}

// unsavedElsewhere is how old the writes are assumed to be that other nodes have not saved. It allows for late rounds, and for
// differences between the clocks.
const unsavedElsewhere = 5 * time.Second

// mayBeStale reports whether unsaved writes could add a cart to the page or change one that is on it.
func (s *Service) mayBeStale(f *filter, carts []store.Listed) bool {
	end := f.UpdatedBefore
	if n := f.fitting(carts); n < len(carts) {
		end = carts[n].State.Lifetime.Updated.Time()
	}
	recent := unsavedElsewhere
	if b := s.table.Backlog(); b.Carts > 0 {
		recent += time.Duration(s.env.Clock.Elapsed() - b.Since)
	}
	reachesPresent := end.IsZero() || f.now.Sub(end) < recent
	if reachesPresent && f.Stage != StageExpired {
		return true
	}
	return slices.ContainsFunc(carts, func(c store.Listed) bool { return !s.Saved(c.ID) })
}

// awaitStored flushes this node's unsaved changes and waits until they are saved. It cannot make other nodes flush. If
// they own carts that this node does not, it waits as long as they need under low load.
func (s *Service) awaitStored(ctx context.Context) error {
	begin := s.env.Clock.Elapsed()
	var minWait time.Duration
	if !s.table.OwnsAll() {
		minWait = flush.Window
	}
	for {
		s.table.FlushNow() // in every iteration, because a cart that is being saved is rescheduled only afterward
		waited := time.Duration(s.env.Clock.Elapsed() - begin)
		if waited >= minWait && s.table.StoredUpTo(begin) {
			return nil
		}
		timedOut := waited > listWait || ctx.Err() != nil
		if timedOut || !s.env.Tasks.Sleep(flush.Tick) {
			return &rules.Error{Reason: rules.Unavailable, Detail: "the latest writes are not saved yet, so the list would be stale; retry", Err: ctx.Err()}
		}
	}
}
