package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/source"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// ChangePage is a result of [Service.Changes].
type ChangePage struct {
	Carts      []Found
	Erased     []rules.ID // includes erasure markers, which never were carts
	Unreadable []rules.ID // damaged, or written by a later release
	Next       string     // never empty
	More       bool       // further carts may be available at once
	Restarted  bool       // the cursor could not be continued, so a new pass begins with this page
	PassEnded  bool       // with this page, the pass has covered all stored carts
}

// Changes returns the stored state of up to limit carts that have changed since cursor. An empty cursor begins a pass over all
// stored carts. limit must be from 1 to [MaxPage]. An error is [ErrCursor] or a [*rules.Error].
//
// The invariant is that each stored cart was returned in its current state, or has a log entry that the cursor has not passed,
// or lies in the rest of the pass. The log is also read during a pass, which may therefore take longer than the log is kept.
func (s *Service) Changes(ctx context.Context, cursor string, limit int) (ChangePage, error) {
	c, err := parseFeedCursor(cursor)
	if err != nil {
		return ChangePage{}, err
	}
	if err := s.checkFeed(); err != nil {
		return ChangePage{}, err
	}

	page, err := s.readChanges(ctx, &c, limit)
	if err != nil {
		detail := "cannot read the changes from the store; retry"
		if errors.Is(err, store.ErrDamaged) { // even the ids are unknown, so the carts cannot be reported as unreadable
			detail = "the table carts or its index has a corrupt page; run REINDEX TABLE carts, or else recover the database as " +
				"docs/recovery.md describes, and retry"
		}
		return ChangePage{}, &rules.Error{Reason: rules.Unavailable, Detail: detail, Err: err}
	}

	page.Next = c.encode()
	page.Restarted = page.Restarted && cursor != ""
	return page, nil
}

// checkFeed returns an error unless the store has all carts of the region, and its log has all their changes.
func (s *Service) checkFeed() error {
	var detail string
	switch {
	case s.env.Mode == source.StandaloneLocal:
		return nil
	case s.env.UsesLog():
		return s.checkStoreComplete()
	case s.env.Mode == source.ClusterLocal:
		detail = "a cluster on SQLite has no change log; move its carts to PostgreSQL, as docs/backup.md describes"
	case !s.env.WritesLog():
		detail = "this node keeps no change log, because it runs with --full-index; restart it without that flag"
	default:
		detail = "the change log is off, because a node of this or another region runs with --full-index or on SQLite; " +
			"run all nodes on PostgreSQL and without that flag"
	}
	return &rules.Error{Reason: rules.FeedUnsupported, Detail: detail}
}

// readChanges returns the page that follows c, and advances c.
func (s *Service) readChanges(ctx context.Context, c *feedCursor, limit int) (page ChangePage, _ error) {
	logged, err := s.env.Store.Changes(ctx, c.position, c.entriesToRead(limit))
	if err != nil {
		return page, err
	}

	if !c.isContinuedBy(logged) {
		logged, err = s.env.Store.Changes(ctx, nil, 1) // the pass covers all entries so far, so start at the log's end
		if err != nil {
			return page, err
		}
		*c = newFeedCursor(logged.Server)
		page.Restarted = true
	}

	changed := c.pendingCarts(logged.Changes)
	ids := changed[:min(len(changed), limit)]
	scanned, scanEnded, err := s.scanPass(ctx, c, limit-len(ids))
	if err != nil {
		return page, err
	}
	ids = append(ids, scanned...)

	n, err := s.fillChanges(ctx, &page, ids)
	if err != nil {
		return page, err
	}
	if n < len(changed) {
		c.Done += uint32(n)
		page.More = true
		return page, nil
	}

	c.position, c.Done = logged.Next, 0
	switch {
	case scanEnded && n == len(ids):
		c.Passed, page.PassEnded = rules.LastID, true
	case n > len(changed):
		c.Passed = ids[n-1]
	}
	page.More = logged.More || c.inPass()
	return page, nil
}

// scanPass returns the next ids of the pass, up to limit, and whether they are its last ones.
func (s *Service) scanPass(ctx context.Context, c *feedCursor, limit int) (ids []rules.ID, ended bool, _ error) {
	if limit == 0 || !c.inPass() {
		return nil, false, nil
	}

	versions, err := s.env.Store.Versions(ctx, c.Passed, rules.LastID, limit)
	for _, v := range versions {
		ids = append(ids, v.ID)
	}
	return ids, len(versions) < limit, err
}

// fillChanges adds the first n carts of ids to page. n is positive unless ids is empty.
func (s *Service) fillChanges(ctx context.Context, page *ChangePage, ids []rules.ID) (n int, _ error) {
	states, err := s.env.Store.States(ctx, ids, store.PageBytes/4) // decoding multiplies the size
	if err != nil {
		return 0, err
	}

	now := s.env.Clock.Moment()
	for size := 0; n < len(states) && size < store.PageBytes; n++ {
		id, state := ids[n], states[n]
		if state == nil { // only Load distinguishes a purged cart from an unreadable one
			state, err = s.env.Store.Load(ctx, id)
		}

		switch {
		case state != nil:
			size += page.add(id, state, now)
		case source.IsReadFailure(err):
			return 0, err
		case !errors.Is(err, rules.ErrNotFound):
			page.Unreadable = append(page.Unreadable, id)
		}
	}
	return n, nil
}

// add adds a stored cart to the page, and returns the memory that this takes.
func (p *ChangePage) add(id rules.ID, state *crdt.State, now rules.Moment) (size int) {
	partial := state.Lifetime.Created == 0 // saving its first event will log it again
	switch {
	case state.Erased:
		p.Erased = append(p.Erased, id)
	case !partial && !now.Purged(state):
		p.Carts = append(p.Carts, Found{id, now.Show(state), stageOf(state, now)})
		size = store.Listed{State: state}.Size()
	}
	return size
}
