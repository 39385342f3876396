package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// news is where those wait who follow a cart. They are told that there is some, and read the cart then: who is slow misses
// what was in between, and who waits keeps no cart in memory. It is guarded by the shard's lock.
type notifier struct {
	followers int
	next      chan struct{} // closed when there is some; nil where nobody waits
}

func (n *notifier) notifyLocked() {
	if n != nil && n.next != nil {
		close(n.next)
		n.next = nil
	}
}

// tell tells those who follow a cart that there may be a newer state of it.
func (sh *shard) notify(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.followed[id].notifyLocked()
}

// Follower hands out the durable states of a cart, each newer than the one before. It is for one goroutine.
type Follower struct {
	service    *Service
	id         rules.ID
	seen       crdt.VV        // of the last state
	lifetime   crdt.Lifetime  // likewise
	dormant    bool           // likewise: a customer's that is shown empty
	access     Access         // by which the next one is read
	awaited    *rules.Context // what the client has seen, until a state includes it
	notifier   *notifier
	next       <-chan struct{} // closed when there may be something that was not there when the cart was last read
	subscribed bool            // this node is told of all changes, or was then
	unread     bool            // there may be such a thing, and the cart was not read since
}

// Follow returns the durable state of a cart, as [Service.Read] does, and a Follower for those that come after it,
// which is to be closed.
func (s *Service) Follow(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*Follower, *crdt.State, error) {
	f := s.newFollower(id)
	a.follows = true
	state, err := s.Read(ctx, id, a, c)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	if f.remember(state); len(state.VV) == 0 { // only she can read what there is not yet
		f.access.Customer = a.Customer
	}
	return f, state, nil
}

// Resume is Follow for a client that would not come again. Where other nodes have yet to bring what it has seen, there is no
// state, and the Follower begins with the first that includes it.
//
// A cart that is not here at all cannot be told from one that is not the caller's. The Follower of either ends at once, for as
// long as the caller's ticket lasts.
func (s *Service) Resume(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*Follower, *crdt.State, error) {
	f, state, err := s.Follow(ctx, id, a, c)
	if !s.mode.clustered() || !errors.Is(err, errContextUnavailable) {
		return f, state, err
	}
	if f, _, readErr := s.Follow(ctx, id, a, nil); readErr == nil {
		f.awaited, f.unread = c, true
		return f, nil, nil
	}
	if a.Ticket == nil || !a.Ticket.current(s.clock.Moment().Time) {
		return nil, nil, err
	}
	f = s.newFollower(id)
	f.subscribed = false
	return f, nil, nil
}

// newFollower returns one that is told of news from now on, whether there is such a cart or not.
func (s *Service) newFollower(id rules.ID) *Follower {
	sh := s.shard(id)
	sh.mu.Lock()
	n := sh.followed[id]
	if n == nil {
		n = new(notifier)
		sh.followed[id] = n
	}
	n.followers++
	sh.mu.Unlock()
	f := &Follower{service: s, id: id, notifier: n, access: Access{Trusted: true}}
	f.subscribe()
	return f
}

// Close ends the following.
func (f *Follower) Close() {
	sh := f.service.shard(f.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if f.notifier.followers--; f.notifier.followers == 0 {
		delete(sh.followed, f.id)
	}
}

// listen has the follower told of what comes from now on.
func (f *Follower) subscribe() {
	sh := f.service.shard(f.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if f.notifier.next == nil {
		f.notifier.next = make(chan struct{})
	}
	f.next, f.subscribed = f.notifier.next, sh.own.has(f.id)
}

func (f *Follower) remember(s *crdt.State) {
	f.seen, f.lifetime, f.dormant = s.VV, s.Lifetime, rules.StandsIn(s)
}

// overdue reports whether the cart has expired since, unless it was written to.
func (f *Follower) expired() bool { return !f.dormant && f.service.clock.Moment().Expired(f.lifetime) }

var errNotOwner = &rules.Error{Reason: rules.Unavailable, Detail: "other nodes are told of the changes of the cart"}

// Next waits for a state that is newer than the last one, and returns nil when ctx is done before. An [Error] ends the
// following: the cart has expired, which is noticed when Next is called, or was merged or erased, or this node is not told of its
// changes any more.
func (f *Follower) Next(ctx context.Context) (*crdt.State, error) {
	s := f.service
	for {
		if !f.subscribed {
			return nil, errNotOwner
		}
		if !f.unread && !f.expired() {
			s.scheduler.Wait(f.next, ctx.Done(), nil)
			if !sched.Closed(f.next) {
				return nil, nil
			}
		}
		if f.subscribe(); !f.subscribed {
			continue
		}
		f.unread = true
		state, err := s.Read(ctx, f.id, f.access, rules.ContextOf(f.seen))
		switch {
		case err != nil && ctx.Err() != nil:
			return nil, nil // the next call reads it
		case err != nil:
			return nil, err
		}
		f.unread = false
		fresh := f.awaited != nil || !f.seen.Descends(state.VV) || f.dormant != rules.StandsIn(state)
		if f.remember(state); fresh && f.awaited.SeenBy(state) {
			f.awaited = nil
			return state, nil
		}
	}
}
