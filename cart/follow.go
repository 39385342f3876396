package cart

import (
	"context"
	"errors"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/crdt"
)

// notifier wakes the followers of a cart, which then read it themselves. A slow follower thus skips intermediate
// states, and a waiting one does not keep the cart in memory. The shard's lock guards it.
type notifier struct {
	followers int
	polled    uint64        // the stored version at the last poll; see sharing.pollFollowed
	next      chan struct{} // closed at the next change; nil if no follower is waiting
}

// notifyLocked wakes the waiting followers. n may be nil. The caller must hold the shard's lock.
func (n *notifier) notifyLocked() {
	if n != nil && n.next != nil {
		close(n.next)
		n.next = nil
	}
}

// notify wakes the followers of a cart, because it may have a newer state.
func (sh *shard) notify(id rules.ID) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	sh.followed[id].notifyLocked()
}

// Follower yields successively newer durable states of a cart. It is not safe for concurrent use.
type Follower struct {
	service    *Service
	id         rules.ID
	seen       crdt.VV        // of the last state read
	lifetime   crdt.Lifetime  // of the last state read
	dormant    bool           // the last state was the empty stand-in for a customer's cart
	access     Access         // for reading the next state
	awaited    *rules.Context // the client's context, until a state includes it
	notifier   *notifier
	next       <-chan struct{} // closed when the cart may have changed since the last read
	subscribed bool            // this node owned the cart at the last check, and so receives all its changes
	unread     bool            // a notification has been consumed, but the cart has not been read since
}

// Follow is like [Service.Read], but also returns a Follower for the cart's later states. The caller must close it.
func (s *Service) Follow(ctx context.Context, id rules.ID, a Access, c *rules.Context) (*Follower, *crdt.State, error) {
	f := s.newFollower(id)
	a.follows = true
	state, err := s.Read(ctx, id, a, c)
	if err != nil {
		f.Close()
		return nil, nil, err
	}
	f.remember(state)
	if len(state.VV) == 0 { // only the customer can read a cart that does not exist yet
		f.access.Customer = a.Customer
	}
	return f, state, nil
}

// Resume is like [Service.Follow], for a client that would not reconnect after an error. If this node has not caught up
// with c, Resume returns no state, and the Follower starts with the first state that includes c.
//
// An unknown cart must look the same as one that the caller may not access. In both cases, as long as the caller's
// ticket is current, Resume returns a Follower that ends immediately.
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

// newFollower subscribes to the changes of a cart, which need not exist yet.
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

// Close unsubscribes the Follower.
func (f *Follower) Close() {
	sh := f.service.shard(f.id)
	sh.mu.Lock()
	defer sh.mu.Unlock()
	f.notifier.followers--
	if f.notifier.followers == 0 {
		delete(sh.followed, f.id)
	}
}

// subscribe sets f.next to a channel that the cart's next change closes.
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

// expired reports whether the last state read has expired by now.
func (f *Follower) expired() bool { return !f.dormant && f.service.clock.Moment().Expired(f.lifetime) }

var errNotOwner = &rules.Error{Reason: rules.Unavailable, Detail: "this node no longer receives the cart's changes; reconnect"}

// Next waits for a state that is newer than the previous one. If ctx ends first, it returns nil, nil and may be called
// again.
//
// An error ends the subscription: the cart was merged or erased, it has expired, or this node no longer owns it. Expiry
// is checked only when Next is called.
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
		f.subscribe()
		if !f.subscribed {
			continue
		}
		f.unread = true
		state, err := s.Read(ctx, f.id, f.access, rules.ContextOf(f.seen))
		switch {
		case err != nil && ctx.Err() != nil:
			return nil, nil // f.unread makes the next call read the cart
		case err != nil:
			return nil, err
		}
		f.unread = false
		fresh := f.awaited != nil || !f.seen.Descends(state.VV) || f.dormant != rules.StandsIn(state)
		f.remember(state)
		if fresh && f.awaited.SeenBy(state) {
			f.awaited = nil
			return state, nil
		}
	}
}
