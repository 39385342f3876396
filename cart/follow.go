package cart

import (
	"context"
	"errors"
	"time"

	"cartd/cart/internal/resident"
	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/crdt"
)

// Follower yields successively newer durable states of a cart. It is not safe for concurrent use.
type Follower struct {
	service    *Service
	id         rules.ID
	seen       crdt.VV         // of the last state read
	lifetime   crdt.Lifetime   // of the last state read
	dormant    bool            // the last state was the empty stand-in for a customer's cart
	access     Access          // for reading the next state
	deadline   time.Time       // see Deadline
	awaited    *rules.Context  // the client's context, until a state includes it
	watch      *resident.Watch // renewed before each read
	subscribed bool            // this node owned the cart at the last check, and so receives all its changes
	backEnd    bool            // the caller may go on following a cart that gets a rival claim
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
	f.deadline = s.followDeadline(a, state)
	f.backEnd = a.Trusted && a.Customer == ""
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
	if !s.env.Mode.Clustered() || !errors.Is(err, resident.ErrContextUnavailable) {
		return f, state, err
	}
	if f, _, readErr := s.Follow(ctx, id, a, nil); readErr == nil {
		f.awaited, f.unread = c, true
		return f, nil, nil
	}
	if a.Ticket == nil || !a.Ticket.current(s.env.Clock.Moment().Time) {
		return nil, nil, err
	}
	f = s.newFollower(id)
	f.subscribed = false
	return f, nil, nil
}

// newFollower subscribes to the changes of a cart, which need not exist yet.
func (s *Service) newFollower(id rules.ID) *Follower {
	watch := s.table.Watch(id)
	return &Follower{service: s, id: id, watch: watch, subscribed: watch.Owned(), access: Access{Trusted: true}}
}

// Deadline returns the time at which the caller must stop following, because its credentials expire. For a ticket,
// these are the credentials that requested it. ok is false if there is no such time.
func (f *Follower) Deadline() (deadline time.Time, ok bool) { return f.deadline, !f.deadline.IsZero() }

// Close unsubscribes the Follower.
func (f *Follower) Close() { f.watch.Close() }

func (f *Follower) remember(s *crdt.State) {
	f.seen, f.lifetime, f.dormant = s.VV, s.Lifetime, rules.StandsIn(s)
}

// expired reports whether the last state read has expired by now.
func (f *Follower) expired() bool {
	return !f.dormant && f.service.env.Clock.Moment().Expired(f.lifetime)
}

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
			s.env.Scheduler.Wait(f.watch.Changed(), ctx.Done(), nil)
			if !sched.Closed(f.watch.Changed()) {
				return nil, nil
			}
		}
		f.watch.Renew()
		f.subscribed = f.watch.Owned()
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
		case !f.backEnd && handoff.Contested(state):
			return nil, rules.ErrNotFound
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
