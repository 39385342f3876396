package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// clientTimeout is how long a client waits for a response.
const clientTimeout = 2 * time.Second

// fastRejectTime is how quickly a node must reject a write that neither its peers nor the database can hold. Before
// that, the request may wait up to contextWait for its context.
const fastRejectTime, contextWait = 500 * time.Millisecond, 250 * time.Millisecond

// slack is the extra time allowed on these deadlines for scheduling jitter.
const slack = 200 * time.Millisecond

// session simulates a shopper who works on one cart, may send a context, and retries failed requests.
type session struct {
	world           *world
	name            string
	subject         *trackedCart
	home            *machine
	echoes          bool    // the session sends Cart-Context
	byToken         bool    // it reads and writes with the cart's token instead of as a trusted caller
	hops            float64 // fraction of requests sent to a random node instead of home
	context         string
	seen            crdt.VV
	keys            int
	contextFailures int // consecutive requests rejected because the context was unavailable
}

// request is one attempt to read, write, create or erase a cart.
type request struct {
	session   string
	subject   *trackedCart
	kind      requestKind
	steps     []command
	key       string
	byToken   bool
	context   *rules.Context
	contextVV crdt.VV
	ifMatch   []uint64
	want      store.Durability
	hops      int // number of times the request has been forwarded

	made crdt.Dot // the last event that the request created, if any
}

type requestKind int

const (
	toRead requestKind = iota
	toWrite
	toCreate
	toErase
)

// command is the model's representation of a cart command.
type command struct {
	kind kind
	line string
	n    int64
}

func (c command) String() string { return fmt.Sprintf("%s %s %d", c.kind, c.line, c.n) }

func (c command) cart() rules.Command {
	line := rules.LineRef{SKU: c.line}
	switch c.kind {
	case add:
		return rules.Add{Line: line, Quantity: c.n}
	case assign:
		return rules.Set{Line: line, Quantity: c.n}
	case decrement:
		return rules.Decrement{Line: line, Quantity: c.n}
	case remove:
		return rules.Remove{Line: line}
	case putCode:
		return rules.PutCode{Code: c.line}
	case dropCode:
		return rules.RemoveCode{Code: c.line}
	}
	return rules.Clear{}
}

// operation returns a name for one step of the request that stays the same across retries. It returns "" if the request
// has no idempotency key.
func (q *request) operation(step int) string {
	if q.key == "" {
		return ""
	}
	return fmt.Sprintf("%s/%d", q.key, step)
}

// response is the outcome of a request.
type response struct {
	done     chan struct{}
	lost     bool // no response arrived, so the outcome is unknown
	err      error
	id       rules.ID
	token    rules.Token
	state    *crdt.State
	context  string // Cart-Context of state
	replayed bool
}

// call sends a request to n over the simulated network and returns the outcome as the client sees it. It also checks
// the response time.
func (w *world) call(n *node, q *request) *response {
	a := &response{done: make(chan struct{})}
	w.sleep(w.vary(w.network.latency)/2, nil)
	if n == nil || n.dead || n.closed || n.hasUndetectedSkew() {
		a.lost = true
		return a
	}
	ctx, cancel := context.WithCancel(n.running)
	deadline := w.after(clientTimeout, cancel)
	// A load from a hung database has its own timeout, and happens before the node looks for holders, so fast rejection
	// does not apply.
	loads := n.region().database.hung && q.subject != nil && n.mayLoad(q.subject.id)
	began, cannotPersist := w.now, n.cannotPersist() && !loads
	running := w.start(n, n.name()+" request of "+q.session, func() {
		defer close(a.done)
		n.serve(ctx, q, a)
		took := w.now - began
		if cannotPersist && n.cannotPersist() && reasonOf(a.err) == rules.NotDurable && !n.awaitsOnlyRegions(q) && took > fastRejectTime+contextWait+slack {
			w.fail("liveness", "%s was too slow to reject %s (%v), although it had no peer and no database", n.name(), q.session, took)
		}
		if took > clientTimeout+slack && !n.dead {
			w.fail("liveness", "%s was too slow to respond to %s (%v): %v", n.name(), q.session, took, a.err)
		}
	})
	running.request = q
	w.wait(a.done, n.gone, nil)
	deadline.stopped = true
	cancel()
	if n.dead || w.rand.Float64() < w.plan.loseAnswers {
		return &response{lost: true}
	}
	w.sleep(w.vary(w.network.latency)/2, nil)
	return a
}

// awaitsOnlyRegions reports whether q asks other regions to confirm a state that is durable already, as a replay can. It
// then waits for them as long as any such write does.
func (n *node) awaitsOnlyRegions(q *request) bool {
	if q.want.Regions() == 0 && q.want != store.AllRegions || q.made.Seq > 0 || q.subject == nil {
		return false
	}
	memory := n.memory(q.subject.id)
	return memory.latest == memory.durable
}

// cannotPersist reports whether the node has had neither a link nor a working shared database for at least
// clientTimeout.
func (n *node) cannotPersist() bool {
	w := n.world
	d := n.region().database
	if n.dead || !w.plan.shared || !d.down && !d.hung || w.now-d.changed < clientTimeout {
		return false
	}
	for _, e := range n.ends {
		if e.up {
			return false
		}
	}
	return w.now-n.cutOff > clientTimeout
}

// execute runs the request q on n's Service, fills in a, and checks the result. It runs in the request's activity.
func (w *world) execute(ctx context.Context, n *node, q *request, a *response) {
	w.count["operations"]++
	access := cart.Access{Trusted: true}
	if q.byToken {
		access = cart.Access{Token: &q.subject.token}
	}
	steps := make([]rules.Step, len(q.steps))
	for i, c := range q.steps {
		steps[i].Command = c.cart()
	}
	var result cart.Result
	began := w.now
	arrived := arrival{at: began, losses: w.losses(), prefersOtherZone: n.core.PrefersOtherZone()}
	switch q.kind {
	case toCreate:
		w.freshID()
		a.id, a.token, result, a.err = n.service.Create(ctx, cart.Access{}, "EUR", steps, q.want)
		a.state = result.State
	case toRead:
		a.state, a.err = n.service.Read(ctx, q.subject.id, access, q.context)
	case toErase:
		result.Reached, a.err = n.service.Erase(ctx, &cart.Request{Cart: q.subject.id, Access: access, Context: q.context, Durability: q.want})
	case toWrite:
		result, a.err = n.service.Execute(ctx, &cart.Request{
			Cart: q.subject.id, Access: access, Context: q.context, IfMatch: q.ifMatch, Key: q.key,
			Durability: q.want, Steps: steps,
		})
		a.state, a.replayed = result.State, result.Replayed
	}
	if n.dead {
		return
	}
	s := q.subject
	if a.err != nil {
		w.count["refused"]++
		w.trace("%s %s refused: %v", n.name(), q.session, a.err)
		if s != nil && !s.erasing && q.context != nil && errors.Is(a.err, rules.ErrNotFound) {
			w.fail("session", "%s returned not found to %s, which had seen the cart", n.name(), q.session)
		}
		if isDenial(a.err) {
			w.check.checkDenial(n, q, began)
		}
		return
	}
	w.count["acknowledged"]++
	arrived.abandoned = ctx.Err() != nil
	if q.kind == toErase {
		w.trace("%s %s acknowledged: erased", n.name(), q.session)
		s.erased = true
		w.check.checkHeld(s, extent{erased: true}, "the request that "+n.name()+" acknowledged for "+s.label)
		w.check.confirmed(n, q, extent{erased: true}, result.Reached, arrived)
		return
	}
	w.trace("%s %s acknowledged: %v", n.name(), q.session, w.vector(a.state))
	if q.kind == toCreate {
		s.token = a.token
	}
	if q.want&store.Database != 0 && !result.Reached.Database {
		w.fail("lost-write", "%s acknowledged a write without the requested database durability: %+v", n.name(), result.Reached)
	}
	a.context = n.contextOf(s, a.state)
	w.check.checkResponse(n, q, a.state, a.replayed)
	w.check.confirmed(n, q, q.written(a.state), result.Reached, arrived)
	if q.made.Seq == 0 {
		return
	}
	made, _ := s.model.eventsOf(nil, crdt.VV{q.made})
	if len(w.regions) > 1 && n.region().heldRemotely(s, made) {
		w.count["held remotely"]++
	}
	if q.want&store.Database != 0 {
		stored, err := n.region().database.holds(s)
		if err == nil && !stored.erased && !made.within(stored.events) && !w.check.awaitsResave(n.region().database, s) {
			w.fail("lost-write", "%s acknowledged a write as stored, but the database does not have it", n.name())
		}
	}
}

func reasonOf(err error) rules.Reason {
	var e *rules.Error
	switch {
	case err == nil:
		return ""
	case errors.As(err, &e):
		return e.Reason
	}
	return rules.Reason(err.Error())
}

// shop sends random requests until shopping ends.
func (s *session) shop() {
	w := s.world
	for s.subject == nil && w.shopping {
		s.create()
	}
	for w.shopping {
		pause := time.Duration(w.rand.Int64N(int64(w.plan.pause)))
		if w.rand.IntN(40) == 0 {
			pause += time.Duration(w.rand.IntN(int(12 * time.Second)))
		}
		w.sleep(pause, w.closing)
		if !w.shopping {
			return
		}
		switch n := w.rand.IntN(1000); {
		case n < 330:
			s.try(&request{kind: toRead})
		case n < 330+w.plan.erasures:
			s.try(&request{kind: toErase, want: w.drawDurability(store.Default)})
		default:
			s.write()
		}
	}
}

// create makes one attempt to create the session's cart, and pauses if it fails.
func (s *session) create() {
	w := s.world
	q := &request{kind: toCreate, session: s.name, want: w.drawDurability(store.Default)}
	if w.rand.IntN(2) == 0 {
		q.steps = []command{{add, w.line(), 1 + w.rand.Int64N(5)}}
		for w.plan.large && len(q.steps) < 100 {
			q.steps = append(q.steps, command{add, w.line(), 1})
		}
	}
	a := w.call(s.node(), q)
	if a.lost || a.err != nil {
		w.sleep(time.Duration(w.rand.IntN(int(300*time.Millisecond))), nil)
		return
	}
	s.subject = q.subject
	s.learn(a)
	w.carts = append(w.carts, q.subject)
}

// write draws a random write request and sends it, with retries or hedging.
func (s *session) write() {
	w := s.world
	q := &request{kind: toWrite, steps: []command{w.command()}}
	for w.rand.IntN(10) == 0 {
		q.steps = append(q.steps, w.command())
	}
	if w.rand.IntN(2) == 0 {
		s.keys++
		q.key = fmt.Sprintf("%s-%d", s.name, s.keys)
	}
	if w.rand.IntN(12) == 0 && w.plan.shared {
		q.want = store.Database
	}
	q.want = w.drawDurability(q.want)
	if w.rand.IntN(30) == 0 {
		q.ifMatch = []uint64{rules.Version(&crdt.State{VV: s.seen})}
	}
	if q.key != "" && w.rand.IntN(12) == 0 {
		s.hedge(q)
		return
	}
	s.try(q)
}

// hedge sends the same request to two nodes concurrently.
func (s *session) hedge(q *request) {
	w := s.world
	twin := *q
	done := make(chan struct{})
	s.address(&twin)
	w.start(nil, s.name+" hedge", func() {
		defer close(done)
		w.call(w.anyNode(), &twin)
	})
	s.try(q)
	w.wait(done, nil, nil)
}

// try sends a request up to five times. A write whose outcome is unknown is retried only if it has an idempotency key.
func (s *session) try(q *request) {
	w := s.world
	for attempt := range 5 {
		again := *q
		s.address(&again)
		if attempt > 0 {
			w.count["retries"]++
		}
		a := w.call(s.node(), &again)
		reason := reasonOf(a.err)
		switch {
		case a.err == nil && !a.lost:
			s.contextFailures = 0
			if a.state != nil {
				s.learn(a)
			}
			return
		case a.lost || reason == rules.NotDurable:
			if q.key == "" && q.kind == toWrite {
				return
			}
		case reason == rules.ContextUnavailable:
			s.contextFailures++
			if s.contextFailures > 4 { // give up on the context and continue like a new session
				s.context, s.seen, s.contextFailures = "", nil, 0
			}
		case reason == rules.PreconditionFailed || reason == rules.NotFound || q.kind == toRead:
			return
		}
		w.sleep(time.Duration(w.rand.IntN(int(400*time.Millisecond))), w.closing)
		if !w.shopping {
			return
		}
	}
}

// address adds the session's name, cart and context to a request.
func (s *session) address(q *request) {
	q.session, q.subject = s.name, s.subject
	q.byToken = s.byToken && q.kind != toErase
	if !s.echoes || s.context == "" {
		return
	}
	c, err := rules.ParseContext(s.subject.id, s.context)
	if err != nil {
		s.world.fail("session", "%s: cannot parse its context: %v", s.name, err)
		return
	}
	q.context, q.contextVV = c, s.seen
}

// learn records the state and context that the session saw in a response.
func (s *session) learn(a *response) { s.context, s.seen = a.context, a.state.VV }

// contextOf returns the Cart-Context that n would send with state.
func (n *node) contextOf(s *trackedCart, state *crdt.State) string {
	var v rules.View
	v.Read(s.id, state, rules.DefaultLimits)
	text := string(n.service.AppendContext(nil, &v))
	if whole := v.AppendContext(nil, rules.MaxContextShown); len(text) < len(whole) {
		n.world.count["contexts by checkpoints"]++
	}
	return text
}

// node picks the node for the session's next request.
func (s *session) node() *node {
	w := s.world
	if p := s.home.process; p != nil && !p.dead && w.rand.Float64() >= s.hops {
		return p
	}
	return w.anyNode()
}

func (w *world) anyNode() *node {
	live := slices.DeleteFunc(w.live(), func(n *node) bool { return n.leaving })
	if len(live) == 0 {
		return nil
	}
	return live[w.rand.IntN(len(live))]
}

// line draws one of three short SKUs or, in runs with large carts, one of 300 long ones.
func (w *world) line() string {
	if w.plan.large {
		return fmt.Sprintf("%0100d", w.rand.IntN(300))
	}
	return string(rune('A' + w.rand.IntN(3)))
}

func (w *world) command() command {
	line, n := w.line(), 1+w.rand.Int64N(5)
	switch x := w.rand.IntN(100); {
	case x < 42:
		return command{add, line, n}
	case x < 58:
		return command{assign, line, n - 1}
	case x < 74:
		return command{decrement, line, n}
	case x < 84:
		return command{remove, line, 0}
	case x < 89:
		return command{clean, "", 0}
	case x < 96:
		return command{putCode, "X" + line, 0}
	}
	return command{dropCode, "X" + line, 0}
}
