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

// fakeStore is an in-memory store. Its hooks run before an operation and without its lock, so they may block. If a hook
// returns an error, the operation fails with it and has no effect.
type fakeStore struct {
	mu          sync.Mutex
	carts       map[rules.ID]*crdt.State
	unjoined    map[rules.ID][]*crdt.Delta // deltas whose base is missing
	loads       map[rules.ID]int           // calls to Load, including unfinished ones
	purges      []crdt.Timestamp
	closed      bool
	unreachable bool // Versions fails
	rows        int  // the number of versions returned so far

	rejections map[rules.ID]error // the cause for each cart that Commit rejects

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
	// Like a real store, return a freshly decoded copy.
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

// reject makes Commit reject all changes of a cart with cause. A nil cause ends that.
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

// blockCommits makes commits wait until release is called or their context ends. entered receives a value for each
// commit that starts waiting.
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

// failCommits makes every commit fail with err. A nil err ends that.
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

// allLoads returns the total number of calls to Load.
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

// fakeReplicator records everything that a Service sends. The test sets the cluster's condition and supplies the
// acknowledgements.
type fakeReplicator struct {
	mu           sync.Mutex
	peers        int
	handedOver   atomic.Bool
	skew         func() (time.Duration, bool) // implements ClockSkew; nil means no skew
	rank         int
	home         int    // the result of Home
	dead         uint64 // the start id of a dead peer
	sent         []sent
	spread       []sent // payloads for non-owners
	marks        []watermark
	sentRemote   []remoteSend
	remoteNodes  int // the number of reachable nodes in remote regions
	fetch        func(id rules.ID) (payloads [][]byte, complete bool)
	remoteStates [][]byte      // the remote regions' response to a fetch that includes them
	replicated   chan struct{} // receives a value for each call to Replicate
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

// spreads returns the payloads passed to Spread so far.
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

// acknowledge makes a peer acknowledge the i-th replicated payload.
func (f *fakeReplicator) acknowledge(i int) {
	f.mu.Lock()
	held := f.sent[i].held
	f.mu.Unlock()
	held(1)
}

// manualClock is a clock that moves only when advance is called.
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

// elapsed implements Options.Elapsed, so that advance looks like the passage of time rather than a clock step.
func (c *manualClock) elapsed() time.Duration { return c.Now().Sub(newClock().now) }

func (c *manualClock) advance(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.now = c.now.Add(d)
}

// offsetClock is a wall clock that differs from the correct time by an adjustable offset.
type offsetClock struct{ ahead atomic.Int64 }

func (c *offsetClock) set(ahead time.Duration) { c.ahead.Store(int64(ahead)) }

func (c *offsetClock) Now() time.Time { return time.Now().Add(time.Duration(c.ahead.Load())) }

// skew implements Replicator.ClockSkew for a cluster whose other nodes have the correct time.
func (c *offsetClock) skew() (time.Duration, bool) {
	ahead := time.Duration(c.ahead.Load())
	return -ahead, ahead != 0
}

// start returns a Service that is closed when the test ends. The store defaults to a new fakeStore.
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

// client sends requests for one cart, with that cart's token.
type client struct {
	t     testing.TB
	s     *Service
	id    rules.ID
	token rules.Token
}

// create creates a cart in EUR with the commands, and returns its client.
func create(t testing.TB, s *Service, commands ...rules.Command) *client {
	t.Helper()
	id, token, _, err := s.Create(t.Context(), Access{}, "EUR", stepsOf(commands), store.Default)
	if err != nil {
		t.Fatalf("Create: %v", err)
	}
	return &client{t, s, id, token}
}

// at returns a client for the same cart at another Service.
func (c *client) at(s *Service) *client { return &client{c.t, s, c.id, c.token} }

func stepsOf(commands []rules.Command) []rules.Step {
	var steps []rules.Step
	for _, command := range commands {
		steps = append(steps, rules.Step{Command: command})
	}
	return steps
}

// try executes q with the client's cart and token.
func (c *client) try(q Request) (Result, error) {
	return c.tryContext(c.t.Context(), q)
}

func (c *client) tryContext(ctx context.Context, q Request) (Result, error) {
	q.Cart, q.Access = c.id, c.access()
	return c.s.Execute(ctx, &q)
}

func (c *client) access() Access { return Access{Token: &c.token} }

// do executes commands, and fails the test on an error.
func (c *client) do(commands ...rules.Command) Result {
	c.t.Helper()
	return c.request(Request{Steps: stepsOf(commands)})
}

// keyed is like do, with an idempotency key for the request.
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

// wantError executes commands, and checks that they fail with the given reason.
func (c *client) wantError(reason rules.Reason, commands ...rules.Command) {
	c.t.Helper()
	_ = c.errorOf(reason, commands...)
}

// errorOf is like wantError, but also returns the error.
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

// want reads the cart and compares its lines, in the format of linesOf.
func (c *client) want(lines string) {
	c.t.Helper()
	if got := linesOf(c.read()); got != lines {
		c.t.Fatalf("the cart shows %q, want %q", got, lines)
	}
}

// contextOf returns the context of a client that has seen s.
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

// wantReason checks that err is a *rules.Error with the given reason.
func wantReason(t testing.TB, err error, reason rules.Reason) {
	t.Helper()
	_ = errorWithReason(t, err, reason)
}

// errorWithReason is like wantReason, but also returns the error.
func errorWithReason(t testing.TB, err error, reason rules.Reason) *rules.Error {
	t.Helper()
	var e *rules.Error
	if !errors.As(err, &e) || e.Reason != reason {
		t.Fatalf("got error %v, want reason %s", err, reason)
	}
	return e
}

// isNotFound reports whether err is exactly ErrNotFound, the single error for missing and inaccessible carts.
func isNotFound(err error) bool {
	return err == rules.ErrNotFound //nolint:errorlint // a wrapped error could reveal that the cart exists
}

// linesOf formats the lines of s in display order, such as "A=2 B(size:M)=1".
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

// quantityOf returns the quantity of the line with the given key, or 0 if it is absent.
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

// byID refers to the line of a SKU by its line id.
func byID(sku string) rules.LineRef { return rules.LineRef{ID: lineID(sku)} }

func addN(sku string, n int64) rules.Add { return rules.Add{Line: bySKU(sku), Quantity: n} }
func setN(sku string, n int64) rules.Set { return rules.Set{Line: bySKU(sku), Quantity: n} }
func remove(sku string) rules.Remove     { return rules.Remove{Line: bySKU(sku)} }
func decrement(sku string, n int64) rules.Decrement {
	return rules.Decrement{Line: bySKU(sku), Quantity: n}
}

// author creates states and deltas as another node would, without limits.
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

// apply returns the state after applying commands to s.
func (a author) apply(s *crdt.State, commands ...rules.Command) *crdt.State {
	return a.must(a.editor().Apply(context.Background(), s, rules.Request{Steps: stepsOf(commands)}))
}

// startWithCart starts a Service whose store has one cart in the given state, and returns a client with the zero token.
func startWithCart(t testing.TB, o Options, state *crdt.State) *client {
	db := newFakeStore()
	db.put(rules.ID{1}, state)
	o.Store = db
	return &client{t: t, s: start(t, o), id: rules.ID{1}}
}
