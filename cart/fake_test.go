package cart

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// fakeStore keeps the joined states of carts. Its hooks run before an operation, without its lock,
// so they may block; an error that one returns becomes the operation's, and nothing happens.
type fakeStore struct {
	mu          sync.Mutex
	carts       map[rules.ID]*crdt.State
	unjoined    map[rules.ID][]*crdt.Delta // that cannot be joined yet
	loads       map[rules.ID]int           // finished or not
	purges      []crdt.Timestamp
	closed      bool
	unreachable bool // no versions are told
	rows        int  // versions that were told

	rejections map[rules.ID]error // carts, for what is in them

	onLoad   func(context.Context, rules.ID) error
	onCommit func(context.Context, []store.Change) error
}

func newFakeStore() *fakeStore {
	return &fakeStore{carts: make(map[rules.ID]*crdt.State), unjoined: make(map[rules.ID][]*crdt.Delta), loads: make(map[rules.ID]int)}
}

func (f *fakeStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	f.mu.Lock()
	f.loads[id]++
	hook := f.onLoad
	f.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, id); err != nil {
			return nil, err
		}
	}
	f.mu.Lock()
	s := f.carts[id]
	f.mu.Unlock()
	if s == nil {
		return nil, rules.ErrNotFound
	}
	// A store returns a state of its own, made from bytes.
	return crdt.DecodeState(crdt.AppendState(nil, s))
}

func (f *fakeStore) Commit(ctx context.Context, changes []store.Change) error {
	f.mu.Lock()
	hook := f.onCommit
	f.mu.Unlock()
	if hook != nil {
		if err := hook(ctx, changes); err != nil {
			return err
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	rejection := store.RefusedError{Carts: make(map[rules.ID]error)}
	for _, c := range changes {
		if cause := f.rejections[c.ID]; cause != nil {
			rejection.Carts[c.ID] = cause
			continue
		}
		s := f.carts[c.ID]
		if s == nil {
			s = new(crdt.State)
		}
		if c.Delta == nil {
			s = crdt.Join(s, c.State)
		} else if next, err := s.Apply(c.Delta); err == nil {
			s = next
		} else if c.State == nil {
			f.unjoined[c.ID] = append(f.unjoined[c.ID], c.Delta)
		} else {
			return fmt.Errorf("a change of %v was committed before its base: %w", c.ID, err)
		}
		whole := fragments{}
		for _, d := range f.unjoined[c.ID] {
			var g fragment
			g.append(crdt.AppendDelta(nil, d), spanOf(d))
			whole.deltas = append(whole.deltas, g)
		}
		if s, _ = whole.joinToLocked(s); s.Erased || len(s.VV) > 0 {
			f.carts[c.ID] = s
		}
		f.unjoined[c.ID] = slices.DeleteFunc(f.unjoined[c.ID], func(d *crdt.Delta) bool { return canJoin(s, spanOf(d)) })
	}
	if len(rejection.Carts) > 0 {
		return rejection
	}
	return nil
}

// refuse makes the store refuse a cart, whatever comes of it; nil ends that.
func (f *fakeStore) reject(id rules.ID, cause error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.rejections == nil {
		f.rejections = make(map[rules.ID]error)
	}
	f.rejections[id] = cause
}

func (f *fakeStore) Purge(_ context.Context, before crdt.Timestamp) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.purges = append(f.purges, before)
	n := 0
	for id, s := range f.carts {
		if s.Lifetime.Expires != 0 && s.Lifetime.Expires < before {
			delete(f.carts, id)
			n++
		}
	}
	return n, nil
}

func (f *fakeStore) Expired(_ context.Context, before crdt.Timestamp) (expired, all int, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.carts {
		if s.Lifetime.Expires != 0 && s.Lifetime.Expires < before {
			expired++
		}
	}
	return expired, len(f.carts), nil
}

func (f *fakeStore) Close() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	return nil
}

func (f *fakeStore) hookLoad(hook func(context.Context, rules.ID) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onLoad = hook
}

func (f *fakeStore) hookCommit(hook func(context.Context, []store.Change) error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.onCommit = hook
}

// blockCommits makes commits wait until release is called, or their context ends. A value comes
// out of entered for each commit that begins to wait.
func (f *fakeStore) blockCommits() (entered <-chan struct{}, release func()) {
	in, gate := make(chan struct{}, 100), make(chan struct{})
	f.hookCommit(func(ctx context.Context, _ []store.Change) error {
		in <- struct{}{}
		select {
		case <-gate:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	return in, sync.OnceFunc(func() {
		f.hookCommit(nil)
		close(gate)
	})
}

// failCommits makes every commit fail with err; nil ends that.
func (f *fakeStore) failCommits(err error) {
	if err == nil {
		f.hookCommit(nil)
		return
	}
	f.hookCommit(func(context.Context, []store.Change) error { return err })
}

func (f *fakeStore) state(id rules.ID) *crdt.State {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.carts[id]
}

func (f *fakeStore) put(id rules.ID, s *crdt.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.carts[id] = s
}

// allLoads returns how often the store was asked for a cart.
func (f *fakeStore) allLoads() (n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, loads := range f.loads {
		n += loads
	}
	return n
}

func (f *fakeStore) loadsOf(id rules.ID) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.loads[id]
}

// fakeReplicator keeps what it was given, for a node with as many peers as the test says.
type fakeReplicator struct {
	mu           sync.Mutex
	peers        int
	handedOver   atomic.Bool
	skew         func() (time.Duration, bool) // by which the clock is off, as others say; nil: it is not
	rank         int
	home         int    // a slot, or -1
	dead         uint64 // the start id of a peer that went away
	sent         []sent
	spread       []sent // to nodes that do not own the cart
	marks        []watermark
	sentRemote   []remoteSend
	remoteNodes  int // processes of other regions
	fetch        func(id rules.ID) (payloads [][]byte, complete bool)
	remoteStates [][]byte      // what other regions answer to a fetch, where this one is lacking something
	replicated   chan struct{} // a value for each delta
}

type remoteSend struct {
	sent
	durable bool
}

type sent struct {
	id    rules.ID
	delta []byte
	held  func(holder uint64)
}

func newFakeReplicator() *fakeReplicator {
	return &fakeReplicator{peers: 2, home: -1, replicated: make(chan struct{}, 1000)}
}

func (f *fakeReplicator) Replicate(id [16]byte, delta []byte, held func(uint64)) {
	f.mu.Lock()
	f.sent = append(f.sent, sent{id, delta, held})
	f.mu.Unlock()
	f.replicated <- struct{}{}
}

func (f *fakeReplicator) Spread(id [16]byte, delta []byte, held func(uint64)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.spread = append(f.spread, sent{id, delta, held})
}

// spreads returns what was spread so far.
func (f *fakeReplicator) spreads() []sent {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.spread)
}

func (f *fakeReplicator) Mark(_ [16]byte, encoded []byte) {
	m, err := decodeWatermark(encoded)
	if err != nil {
		panic(err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.marks = append(f.marks, m)
}

func (f *fakeReplicator) Cross(id [16]byte, delta []byte, durable bool, held func(uint64)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sentRemote = append(f.sentRemote, remoteSend{sent{id, delta, held}, durable})
}

func (f *fakeReplicator) Abroad() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.remoteNodes
}

func (f *fakeReplicator) setRemoteNodes(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.remoteNodes = n
}

func (f *fakeReplicator) ClockSkew() (time.Duration, bool) {
	if f.skew == nil {
		return 0, false
	}
	return f.skew()
}

func (f *fakeReplicator) Peers() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.peers
}

func (f *fakeReplicator) setPeers(n int) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.peers = n
}

func (f *fakeReplicator) HandedOver() bool { return f.handedOver.Load() }

func (f *fakeReplicator) Home() int { return f.home }

func (f *fakeReplicator) setDead(holder uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.dead = holder
}

func (f *fakeReplicator) Alive(holder uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return holder != f.dead
}

func (f *fakeReplicator) Synced() bool { return true }

func (f *fakeReplicator) Rank([16]byte) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.rank
}

func (f *fakeReplicator) Fetch(id [16]byte, lacking bool, answer func([][]byte, bool)) {
	f.mu.Lock()
	fetch := f.fetch
	f.mu.Unlock()
	var payloads [][]byte
	complete := true
	if fetch != nil {
		payloads, complete = fetch(id)
	}
	if lacking {
		payloads = append(payloads, f.remoteStates...)
	}
	go answer(payloads, complete)
}

// acknowledge has a peer acknowledge the i-th delta.
func (f *fakeReplicator) acknowledge(i int) {
	f.mu.Lock()
	held := f.sent[i].held
	f.mu.Unlock()
	held(1)
}

// manualClock is a clock that stands still until it is moved.
type manualClock struct {
	mu  sync.Mutex
	now time.Time
}

func newClock() *manualClock { return &manualClock{now: time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)} }

func (c *manualClock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.now
}

// elapsed is what Options.Elapsed is to be where the clock shows time that passes, and is not set.
func (c *manualClock) elapsed() time.Duration { return c.Now().Sub(newClock().now) }

func (c *manualClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// setClock is the clock of a machine, which is right but for what it was set to.
type offsetClock struct{ ahead atomic.Int64 }

func (c *offsetClock) set(ahead time.Duration) { c.ahead.Store(int64(ahead)) }

func (c *offsetClock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// skew is what a Replicator tells of the clock.
func (c *offsetClock) skew() (time.Duration, bool) {
	ahead := time.Duration(c.ahead.Load())
	return -ahead, ahead != 0
}

// start returns a Service that is closed with the test.
func start(t testing.TB, o Options) *Service {
	t.Helper()
	if o.Store == nil {
		o.Store = newFakeStore()
	}
	s := New(o)
	t.Cleanup(func() {
		if err := s.Close(t.Context()); err != nil && s.Err() == nil {
			t.Errorf("Close: %v", err)
		}
	})
	return s
}

// client is a client of one cart that shows its token.
type client struct {
	t     testing.TB
	s     *Service
	id    rules.ID
	token rules.Token
}

// create makes a cart in EUR.
func create(t testing.TB, s *Service, commands ...rules.Command) *client {
	t.Helper()
	id, token, _, err := s.Create(t.Context(), Access{}, "EUR", stepsOf(commands), store.Default)
	if err != nil {
		t.Fatalf("Create: %v", err)
	}
	return &client{t, s, id, token}
}

// at returns the client as it talks to another Service.
func (c *client) at(s *Service) *client { return &client{c.t, s, c.id, c.token} }

func stepsOf(commands []rules.Command) []rules.Step {
	var steps []rules.Step
	for _, command := range commands {
		steps = append(steps, rules.Step{Command: command})
	}
	return steps
}

// try executes q, completed by the cart and the token.
func (c *client) try(q Request) (Result, error) {
	return c.tryContext(c.t.Context(), q)
}

func (c *client) tryContext(ctx context.Context, q Request) (Result, error) {
	q.Cart, q.Access = c.id, c.access()
	return c.s.Execute(ctx, &q)
}

func (c *client) access() Access { return Access{Token: &c.token} }

// do executes commands that must succeed.
func (c *client) do(commands ...rules.Command) Result {
	c.t.Helper()
	return c.request(Request{Steps: stepsOf(commands)})
}

// keyed executes commands, which must succeed, under a key of the request.
func (c *client) keyed(key string, commands ...rules.Command) Result {
	c.t.Helper()
	return c.request(Request{Key: key, Steps: stepsOf(commands)})
}

func (c *client) request(q Request) Result {
	c.t.Helper()
	r, err := c.try(q)
	if err != nil {
		c.t.Fatalf("Execute(%+v): %v", q.Steps, err)
	}
	return r
}

// refused executes commands that must be refused for the reason.
func (c *client) wantError(reason rules.Reason, commands ...rules.Command) {
	c.t.Helper()
	_ = c.errorOf(reason, commands...)
}

// refusal is refused, and returns the Error.
func (c *client) errorOf(reason rules.Reason, commands ...rules.Command) *rules.Error {
	c.t.Helper()
	_, err := c.try(Request{Steps: stepsOf(commands)})
	return errorWithReason(c.t, err, reason)
}

func (c *client) read() *crdt.State {
	c.t.Helper()
	s, err := c.s.Read(c.t.Context(), c.id, c.access(), nil)
	if err != nil {
		c.t.Fatalf("Read: %v", err)
	}
	return s
}

// want compares what the cart shows.
func (c *client) want(lines string) {
	c.t.Helper()
	if got := linesOf(c.read()); got != lines {
		c.t.Fatalf("the cart shows %q, want %q", got, lines)
	}
}

// contextOf returns the context of a client that was shown s.
func (c *client) contextOf(s *crdt.State) *rules.Context {
	c.t.Helper()
	var v rules.View
	v.Read(c.id, s, rules.DefaultLimits)
	x, err := rules.ParseContext(c.id, string(v.AppendContext(nil)))
	if err != nil {
		c.t.Fatalf("ParseContext: %v", err)
	}
	return x
}

// wantReason checks that err is an Error of the reason.
func wantReason(t testing.TB, err error, reason rules.Reason) {
	t.Helper()
	_ = errorWithReason(t, err, reason)
}

// refusalOf is wantReason, and returns the Error.
func errorWithReason(t testing.TB, err error, reason rules.Reason) *rules.Error {
	t.Helper()
	var e *rules.Error
	if !errors.As(err, &e) || e.Reason != reason {
		t.Fatalf("got error %v, want reason %s", err, reason)
	}
	return e
}

// isNotFound reports whether err is the one answer for all carts that a caller may not know of.
func isNotFound(err error) bool {
	return err == rules.ErrNotFound //nolint:errorlint // a wrapped error could reveal that the cart exists
}

// linesOf renders the lines of s, in the order of display: "A=2 B(size:M)=1".
func linesOf(s *crdt.State) string {
	var v rules.View
	v.Read(rules.ID{}, s, rules.DefaultLimits)
	text := ""
	for i := range v.Lines {
		l := &v.Lines[i]
		if i > 0 {
			text += " "
		}
		text += l.SKU
		for name, value := range l.Options() {
			text += "(" + name + ":" + value + ")"
		}
		text += fmt.Sprintf("=%d", l.Quantity)
	}
	return text
}

// quantityOf returns the quantity of the line of key; 0 where it is absent.
func quantityOf(s *crdt.State, key string) int64 { return crdt.Event{}.Quantity(s, key) }

func viewOf(s *crdt.State) *rules.View {
	v := new(rules.View)
	v.Read(rules.ID{1}, s, rules.DefaultLimits)
	return v
}

func lineID(key string) rules.LineID {
	id, _ := rules.LineOf(key)
	return id
}

func bySKU(sku string, options ...rules.Pair) rules.LineRef {
	return rules.LineRef{SKU: sku, Options: options}
}

// byID names the same line by its id.
func byID(sku string) rules.LineRef { return rules.LineRef{ID: lineID(sku)} }

func addN(sku string, n int64) rules.Add { return rules.Add{Line: bySKU(sku), Quantity: n} }
func setN(sku string, n int64) rules.Set { return rules.Set{Line: bySKU(sku), Quantity: n} }
func remove(sku string) rules.Remove     { return rules.Remove{Line: bySKU(sku)} }
func decrement(sku string, n int64) rules.Decrement {
	return rules.Decrement{Line: bySKU(sku), Quantity: n}
}

// author makes states as another node would, without limits.
type author struct {
	t       testing.TB
	replica crdt.ReplicaID
	now     time.Time
}

func (a author) editor() rules.Editor {
	return rules.Editor{Replica: a.replica, Limits: rules.Limits{Lines: 1 << 30, Quantity: 1 << 60}, Now: rules.Moment{Time: a.now}, Clock: func() time.Time { return a.now }}
}

func (a author) must(o rules.Outcome, err error) *crdt.State {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
	return o.State
}

// create returns the state of a new cart in EUR.
func (a author) create(token rules.Token) *crdt.State {
	return a.must(a.editor().Create(context.Background(), "EUR", token, nil))
}

// apply returns s after the commands.
func (a author) apply(s *crdt.State, commands ...rules.Command) *crdt.State {
	return a.must(a.editor().Apply(context.Background(), s, rules.Request{Steps: stepsOf(commands)}))
}

// stocked returns the client of a cart that is stored in some state.
func startWithCart(t testing.TB, o Options, state *crdt.State) *client {
	db := newFakeStore()
	db.put(rules.ID{1}, state)
	o.Store = db
	return &client{t: t, s: start(t, o), id: rules.ID{1}}
}
