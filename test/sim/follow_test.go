package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/crdt"
)

// follower simulates a client of a cart's event stream. It connects to one of the cart's owners, reconnects when the
// stream ends, and never polls.
type follower struct {
	world   *world
	name    string
	subject *trackedCart
	context *rules.Context // context of the last state received
	seen    crdt.VV        // version vector of the last state received
	gone    bool           // the cart has been erased

	at         *node         // the process whose stream is open, or nil
	disownedAt time.Duration // when at was first seen not to own the cart, or 0
}

// openStreams starts two followers, each of which follows a random cart until the run ends.
func (w *world) openStreams() {
	for i := range 2 {
		f := &follower{world: w, name: fmt.Sprintf("f%d", i)}
		w.followers = append(w.followers, f)
		w.start(nil, f.name, func() {
			for len(w.carts) == 0 && !isClosed(w.ending) {
				w.sleep(50*time.Millisecond, w.ending)
			}
			if len(w.carts) > 0 {
				f.subject = w.carts[w.rand.IntN(len(w.carts))]
				f.follow()
			}
		})
	}
}

func (f *follower) follow() {
	w := f.world
	for !f.gone && !isClosed(w.ending) {
		owners := slices.DeleteFunc(w.live(), func(n *node) bool { return n.leaving || !n.owns(f.subject.id) })
		if len(owners) > 0 {
			n := owners[w.rand.IntN(len(owners))]
			ctx, cancel := context.WithCancel(n.running)
			done := make(chan struct{})
			w.start(n, n.name()+" stream of "+f.name, func() {
				defer close(done)
				f.stream(ctx, n)
			})
			w.wait(done, n.gone, w.ending)
			cancel()
			w.wait(done, n.gone, nil)
		}
		w.sleep(time.Duration(w.rand.IntN(int(time.Second))), w.ending)
	}
}

// stream follows the cart on n until the stream ends, and checks each state. It runs in an activity of n.
func (f *follower) stream(ctx context.Context, n *node) {
	w, s := f.world, f.subject
	w.count["streams"]++
	following, state, err := n.service.Follow(ctx, s.id, cart.Access{Trusted: true}, f.context)
	if err == nil {
		defer following.Close()
		f.at, f.disownedAt = n, 0
	}
	for err == nil && state != nil && !n.dead && !w.failed() {
		w.count["events"]++
		w.trace("%s shows %s %s: %v", n.name(), f.name, s.label, w.vector(state))
		w.check.checkResponse(n, &request{session: f.name, subject: s, contextVV: f.seen}, state, false)
		f.seen = state.VV
		f.context, err = rules.ParseContext(s.id, n.contextOf(s, state))
		if err == nil {
			state, err = following.Next(ctx)
		}
	}
	if n.dead {
		return
	}
	f.at = nil
	w.trace("%s has nothing more of %s for %s: %v", n.name(), s.label, f.name, err)
	f.gone = reasonOf(err) == rules.NotFound && s.erasing
}

// streamTimeout is how long a follower may take to see a write. It allows for a follower that is reconnecting to
// another node.
const streamTimeout = 5 * time.Second

// checkStreams checks that no stream stays open at a process that has lost the cart's slot. That process receives no
// more deltas, and the change log tells it nothing while the database is down.
func (w *world) checkStreams() {
	for _, f := range w.followers {
		switch {
		case f.at == nil || f.at.dead || f.at.owns(f.subject.id):
			f.disownedAt = 0
		case f.disownedAt == 0:
			f.disownedAt = w.now
		case w.now-f.disownedAt > streamTimeout:
			w.fail("stale", "the stream of %s stays open at %s, which no longer owns %s", f.name, f.at.name(), f.subject.label)
		}
	}
}

// endStreams checks that each follower has received every event that any client has seen, and then stops the followers.
func (w *world) endStreams() {
	for _, f := range w.followers {
		s := f.subject
		if s != nil && !w.until(streamTimeout, func() bool { return f.gone || s.erasing || f.seen.Descends(s.shown) }) {
			w.fail("stale", "the stream of %s missed events of %s that other clients saw:%s", f.name, s.label, s.model.listMissing(f.seen, s.shown))
		}
	}
	close(w.ending)
	for slices.ContainsFunc(w.activities, func(a *activity) bool {
		return slices.ContainsFunc(w.followers, func(f *follower) bool { return a.name == f.name })
	}) {
		w.sleep(time.Millisecond, nil)
	}
}
