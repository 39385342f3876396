package cart

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/resident"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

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
func (c *offsetClock) Now() time.Time          { return time.Now().Add(time.Duration(c.ahead.Load())) }

// skew implements Replicator.ClockSkew for a cluster whose other nodes have the correct time.
func (c *offsetClock) skew() (time.Duration, bool) {
	ahead := time.Duration(c.ahead.Load())
	return -ahead, ahead != 0
}

// underRace returns small under the race detector, and full otherwise. Unlike testutil.Size, it leaves the default tier
// at full size.
func underRace(small, full int) int {
	if testutil.Race {
		return small
	}
	return full
}

// timeWarp lets tests of the purge wait for hours. Under the race detector, an hour of janitor ticks takes seconds even
// in a synctest bubble, so it skips the uneventful ones there. The zero value is ready to use.
type timeWarp struct{ skipped atomic.Int64 }

// wall returns a wall clock that adds the skipped time to now.
func (w *timeWarp) wall(now func() time.Time) func() time.Time {
	return func() time.Time { return now().Add(time.Duration(w.skipped.Load())) }
}

// elapsed implements Options.Elapsed, including the skipped time.
func (w *timeWarp) elapsed() time.Duration {
	return time.Duration(time.Now().UnixNano() + w.skipped.Load())
}

// sleep lets d pass for the services, which must be all that are running. d must be a multiple of tick. Under the race
// detector, their janitors run only the last tick and those that start a purge or save its timers.
func (w *timeWarp) sleep(d time.Duration, services ...*Service) {
	if !testutil.Race {
		synctest.Sleep(d)
		return
	}
	for left := int64(d / tick); left > 0; {
		synctest.Wait()
		skip := left - 1
		for _, s := range services {
			next := s.table.Ticks() + 1
			skip = min(skip, ((s.purge.Phase()-next)%purgeTicks+purgeTicks)%purgeTicks)
			skip = min(skip, (saveTimersTicks-next%saveTimersTicks)%saveTimersTicks)
		}
		for _, s := range services {
			s.table.Inspect().SkipTicks(skip)
		}
		w.skipped.Add(skip * int64(tick))
		synctest.Sleep(tick)
		left -= skip + 1
	}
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
	x, err := rules.ParseContext(c.id, string(v.AppendContext(nil, rules.DefaultContextSize)))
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

// startWithCart starts a Service whose store has one cart in the given state, and returns a client with the zero token.
func startWithCart(t testing.TB, o Options, state *crdt.State) *client {
	db := newFakeStore()
	db.put(rules.ID{1}, state)
	o.Store = db
	return &client{t: t, s: start(t, o), id: rules.ID{1}}
}

// dumpOf formats a state's version vector, lines and entries for a failure message.
func dumpOf(s *crdt.State) string {
	if s == nil {
		return "nothing"
	}
	text := fmt.Sprint(s.VV)
	for _, l := range s.Lines {
		text += fmt.Sprintf(" %s@%d%v%v", l.Key, l.First, l.Counter, l.Registers)
	}
	return text
}

// response is the outcome of a request that ran in the background.
type response struct {
	result Result
	err    error
}

// begin executes commands in the background, and returns once they have finished or blocked. It must be called in a
// synctest bubble.
func (c *client) begin(key string, commands ...rules.Command) <-chan response {
	responses := make(chan response, 1)
	go func() {
		r, err := c.try(Request{Key: key, Steps: stepsOf(commands)})
		responses <- response{r, err}
	}()
	synctest.Wait()
	return responses
}

// wantPending checks that a request has not returned yet. It must be called in a synctest bubble.
func wantPending(t *testing.T, responses <-chan response) {
	t.Helper()
	synctest.Wait()
	select {
	case a := <-responses:
		t.Fatalf("the request returned %+v, %v; want it to be waiting", a.result, a.err)
	default:
	}
}

// wantResponse checks that a request has succeeded with the given lines. It must be called in a synctest bubble.
func wantResponse(t *testing.T, responses <-chan response, lines string) Result {
	t.Helper()
	synctest.Wait()
	select {
	case a := <-responses:
		if a.err != nil || linesOf(a.result.State) != lines {
			t.Fatalf("got %+v, %v; want %q", a.result, a.err, lines)
		}
		return a.result
	default:
		t.Fatal("the request has not returned")
	}
	panic("unreachable")
}

// fiveLines returns steps that add five lines, each with a price, a 24-byte title and its own idempotency key. The
// strings are allocated anew for each cart i, as if they came from a request.
func fiveLines(i int) []rules.Step {
	var steps []rules.Step
	for k := range 5 {
		title := fmt.Sprintf("The title of product %03d", k)
		steps = append(steps, rules.Step{Key: fmt.Sprint(i, k), Command: rules.Add{Line: bySKU(fmt.Sprintf("SKU-%04d", k)), Quantity: 2, Details: rules.Details{
			UnitPrice: &rules.Money{Amount: int64(1000 + i%100), Currency: "EUR"}, Title: &title,
		}}})
	}
	return steps
}

// closeWithoutWaiting closes a Service whose store may hang.
func closeWithoutWaiting(t *testing.T, s *Service) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_ = s.Close(ctx)
}

// holdWriteLockUntilErased is like holdWriteLock, for a cart that the caller erases before release. It checks that the
// write then fails with ErrNotFound.
func (c *client) holdWriteLockUntilErased(key string, command rules.Command) (release func()) {
	h := &slowContext{Context: c.t.Context(), working: make(chan struct{}), finish: make(chan struct{})}
	done := make(chan error)
	go func() {
		_, err := c.tryContext(h, Request{Key: key, Steps: []rules.Step{{Command: rules.Clear{}}, {Command: command}}})
		done <- err
	}()
	<-h.working
	return func() {
		close(h.finish)
		if err := <-done; !isNotFound(err) {
			c.t.Errorf("write to a cart that was erased during the edit: got %v, want ErrNotFound", err)
		}
	}
}

// createUnsaved creates a cart with two units of A that are durable but not saved. A peer adds the first, and s the
// second.
func createUnsaved(t *testing.T, s *Service, peers *fakeReplicator) *client {
	t.Helper()
	x := newPeerCart(t, time.Now(), 1)
	deliver(t, s, x.id, payload(x.deltas[0]), payload(x.deltas[1]))
	c := x.client(t, s)
	c.want("A=1")
	n := len(peers.sent)
	add := c.begin("", addN("A", 1))
	peers.acknowledge(n)
	wantResponse(t, add, "A=2")
	return c
}

// sharedOptions returns the options of a cluster node with a shared database and a full index. It runs no audit, so
// that a test sees only the reads that it causes.
func sharedOptions(db store.Shared, peers *fakeReplicator) Options {
	return Options{Store: db, Shared: db, Replicator: peers, FullIndex: true, AuditRate: -1}
}

func wantReplayed(t *testing.T, r Result, replayed bool) {
	t.Helper()
	if r.Replayed != replayed {
		t.Fatalf("Replayed is %v, want %v", r.Replayed, replayed)
	}
}

// slowContext pauses a write in the middle of its edit. The first call to Err closes working, and blocks until finish
// is closed.
type slowContext struct {
	context.Context
	once    sync.Once
	working chan struct{}
	finish  chan struct{}
}

func (h *slowContext) Err() error {
	h.once.Do(func() {
		close(h.working)
		<-h.finish
	})
	return h.Context.Err()
}

// holdWriteLock starts a write that clears the cart, and that holds the write lock until release is called. It must be
// called in a synctest bubble.
func (c *client) holdWriteLock() (release func()) {
	h := &slowContext{Context: c.t.Context(), working: make(chan struct{}), finish: make(chan struct{})}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if _, err := c.tryContext(h, Request{Key: "hog", Steps: []rules.Step{{Command: rules.Clear{}}}}); err != nil {
			c.t.Errorf("the slow write failed: %v", err)
		}
	}()
	<-h.working
	return func() {
		close(h.finish)
		<-done
	}
}

// slotsWhere returns the set of slots for which in returns true.
func slotsWhere(in func(slot int) bool) (set [slots.Count / 64]uint64) {
	for slot := range slots.Count {
		if in(slot) {
			set[slot/64] |= 1 << (slot % 64)
		}
	}
	return set
}

var (
	allSlots  = slotsWhere(func(int) bool { return true })
	evenSlots = slotsWhere(func(slot int) bool { return slot%2 == 0 })
	noSlots   [slots.Count / 64]uint64
)

// wantTakes checks that f takes exactly want on the clock of a synctest bubble.
func wantTakes(t *testing.T, want time.Duration, f func()) {
	t.Helper()
	began := time.Now()
	f()
	if took := time.Since(began); took != want {
		t.Errorf("took %v, want %v", took, want)
	}
}

// contextAhead returns a context with one more event than c's cart has.
func contextAhead(c *client) *rules.Context {
	vv := c.read().VV
	return rules.ContextOf(vv.With(vv.Next(vv[0].Replica)))
}

// inspect returns what s has of a cart, without waking it.
func inspect(s *Service, id rules.ID) resident.Snapshot { return s.table.Inspect().Cart(id) }

// fragmentsOf returns the number of a cart's fragments.
func fragmentsOf(s *Service, id rules.ID) int { return inspect(s, id).Fragments }

// sizeOf returns the estimated bytes of the client's cart, which must be resident.
func (c *client) sizeOf() int64 {
	c.s.table.Wake(c.id)
	return inspect(c.s, c.id).Size
}

func isIdle(s *Service, id rules.ID) bool { return inspect(s, id).Idle }

func makeAllIdle(s *Service) {
	s.table.Inspect().SkipTicks(idleTicks)
	s.table.Inspect().TendIdle()
}

// evictOne evicts a clean cart from the shard of id, and reports whether it found one.
func evictOne(s *Service, id rules.ID) bool { return s.table.Inspect().EvictOne(id[0]) }

// hasSlot reports whether a set from slotsWhere has a slot.
func hasSlot(set [slots.Count / 64]uint64, slot int) bool { return set[slot/64]>>(slot%64)&1 != 0 }
