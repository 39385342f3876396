package payment_test

import (
	"errors"
	"flag"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/cryptotest"
	"testing/synctest"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/payment"
	"cartd/cart/hold"
	"cartd/cart/privacy"
	"cartd/cart/rules"
	"cartd/internal/testutil"
)

// In the model, shoppers pay in two tabs each, while staff and a back end end attempts, start their own, and erase carts. The
// ledger and the endpoint are slow or down and lose responses, and nodes crash at any step. The provider's books must then
// agree with the ledger. A seed determines the requests and the faults:
//
//	go test ./cart/checkout/payment -run Model -seeds 3000
//	SEED=17 go test ./cart/checkout/payment -run Model
var seeds = flag.Int("seeds", testutil.UnderRace(2, testutil.Size(12, 200)), "how many runs TestModel makes")

const (
	modelNodes = 3
	modelCarts = 6
	modelMugs  = 2 // for half of the carts
	modelTTL   = 90 * time.Second
	faultsEnd  = 150 * time.Second
	maxSkew    = 500 * time.Millisecond // of each node's clock
	maxDelay   = 3 * time.Second        // of a request to the ledger
)

func TestModel(t *testing.T) {
	outcomes := make(map[string]int)
	for _, seed := range testutil.Seeds(t, *seeds) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			cryptotest.SetGlobalRandom(t, seed)
			m := &model{seed: seed, outcomes: outcomes}
			synctest.Test(t, m.run)
			for _, violation := range m.violations {
				t.Error(violation)
			}
			if !testutil.DefaultSeeds() && t.Failed() {
				t.Log(strings.Join(m.trace, "\n"))
			}
		})
		if t.Failed() {
			return
		}
	}
	t.Log(outcomes)
	for _, outcome := range []string{
		"order", "late order", "order of a back end", "refund", "refund after an erasure", "withheld refund", "crash",
		"completed", "action-required", "processing", "unpaid", "closed",
		string(checkout.Unavailable), string(checkout.PaymentInProgress), string(hold.Unavailable),
	} {
		if testutil.DefaultSeeds() && *seeds >= 100 && outcomes[outcome] == 0 {
			t.Errorf("no run had %q", outcome)
		}
	}
}

type model struct {
	*world
	seed   uint64
	actors sync.WaitGroup

	// Each step has a fault with the probability trouble. The endpoint is down during the outage.
	trouble            float64
	outage, outageEnds time.Duration

	// mu guards the remaining fields. It is locked after world.mu, and before provider.mu.
	mu         sync.Mutex
	running    [modelNodes]*node
	orders     []order
	attempts   map[attemptID]*history
	byStaff    map[checkout.ID]bool // staff have completed the checkout without a payment
	confirmed  map[checkout.ID]bool // a response has said "completed"
	outcomes   map[string]int
	violations []string
	trace      []string
}

// history is what the model has seen of an attempt.
type history struct {
	creates, refunds int           // calls that were sent
	lastCancel       time.Duration // when the latest call to cancel was sent
	shown            bool          // a shopper has its page
	ofBackEnd        bool
	paidToBackEnd    bool
	unclaimed        bool // it succeeded after a failure, and the shop's nudge found no checkout
}

func (m *model) run(t *testing.T) {
	m.world = newWorld(t, modelTTL)
	m.attempts, m.byStaff, m.confirmed = make(map[attemptID]*history), make(map[checkout.ID]bool), make(map[checkout.ID]bool)
	r := m.dice("setup")
	m.trouble = pick(r, 0.02, 0.1, 0.25)
	m.outage = testutil.Duration(r, faultsEnd)
	m.outageEnds = m.outage + pick(r, 0, 0, 40*time.Second)
	m.routeBy(m.route)
	for i := range modelNodes {
		synctest.Sleep(testutil.Duration(r, time.Second))
		m.keepRunning(i)
	}
	for i := range modelCarts {
		b := m.newBasket([]hold.Hold{mugs(modelMugs)}[:i%2]...)
		m.act(r, func(r *rand.Rand) { m.shop(r, b) })
		m.act(r, func(r *rand.Rand) { m.shop(r, b) })
		m.act(r, func(r *rand.Rand) { m.interfere(r, b) })
	}
	m.actors.Wait()
	for deadline := time.Now().Add(30 * time.Minute); time.Now().Before(deadline); {
		m.provider.expireTransfers()
		synctest.Sleep(3 * payment.CallTimeout) // a request that is still in flight may start a watch, or take money
		if m.watches().Live == 0 {
			break
		}
	}
	m.audit()
}

// dice returns a generator that depends on the seed, the time and key, but not on the order of goroutines.
func (m *model) dice(key any) *rand.Rand {
	h := fnv.New64a()
	_, _ = fmt.Fprint(h, time.Since(m.began), key) // a hash accepts every write
	return rand.New(rand.NewPCG(m.seed, h.Sum64()))
}

func pick[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// pause waits for up to limit. Short pauses are common, so that requests overlap.
func pause(r *rand.Rand, limit time.Duration) {
	time.Sleep(testutil.Duration(r, pick(r, limit/10, limit)))
}

// act starts an actor with a generator of its own.
func (m *model) act(r *rand.Rand, actor func(*rand.Rand)) {
	own := rand.New(rand.NewPCG(m.seed, r.Uint64()))
	m.actors.Go(func() { actor(own) })
}

func (m *model) locked(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *model) historyLocked(id attemptID) *history {
	if m.attempts[id] == nil {
		m.attempts[id] = new(history)
	}
	return m.attempts[id]
}

func (m *model) violatedLocked(check, format string, args ...any) {
	m.violations = append(m.violations, check+": "+fmt.Sprintf(format, args...))
}

// keepRunning boots a node, and replaces it after each crash.
func (m *model) keepRunning(i int) {
	r := m.dice(i)
	n := m.boot(clock{skew: testutil.Duration(r, 2*maxSkew) - maxSkew})
	m.locked(func() { m.running[i] = n })
	m.tasks.Go(func() {
		<-n.alive.Done()
		pause(r, 20*time.Second)
		if m.t.Context().Err() == nil {
			m.locked(func() { m.outcomes["crash"]++ })
			m.keepRunning(i)
		}
	})
}

func (m *model) anyNode(r *rand.Rand) (n *node) {
	m.locked(func() { n = pick(r, m.running[:]...) })
	return n
}

// note adds an event to the trace that a replay prints.
func (m *model) note(id attemptID, event ...any) {
	m.locked(func() { m.trace = append(m.trace, fmt.Sprintf("%v %s %+v", time.Since(m.began), id.key(), event)) })
}

// route checks a step, and returns its fate.
func (m *model) route(s step) trip {
	m.locked(func() { m.observeLocked(s) })
	t := m.fate(s)
	m.note(attemptID{s.id, s.attempt}, s.name, t)
	return t
}

// atProvider changes a payment as the shopper or the provider does.
func (m *model) atProvider(id attemptID, change func(*charge)) {
	m.provider.update(id, change)
	m.note(id, m.provider.get(id))
}

func (m *model) fate(s step) trip {
	r, usual, slow := m.dice(s), 50*time.Millisecond, maxDelay
	switch {
	case s.name == "status": // the quiet period assumes that it takes effect within the timeout
		usual, slow = pick(r, time.Second, payment.CallTimeout), payment.CallTimeout
	case s.endpoint:
		usual, slow = time.Second, 3*payment.CallTimeout
	}
	t := trip{request: testutil.Duration(r, usual), response: testutil.Duration(r, usual)}
	if s.at > faultsEnd {
		return trip{request: t.request / 4, response: t.response / 4}
	}
	t.dropped = s.endpoint && m.outage <= s.at && s.at < m.outageEnds
	if r.Float64() >= m.trouble {
		return t
	}
	switch r.IntN(6) {
	case 0:
		t.dropped = true
	case 1, 2:
		t.lost = true
	case 3:
		t.request = testutil.Duration(r, slow)
	case 4:
		t.response = testutil.Duration(r, slow)
	default:
		t.crash, t.dropped = true, r.IntN(2) == 0
	}
	return t
}

// shop is one tab of a shopper.
func (m *model) shop(r *rand.Rand, b basket) {
	var o order
	method := pick(r, card, wallet, wallet, transfer)
	for range 4 {
		pause(r, 30*time.Second)
		if o.id == (checkout.ID{}) || r.IntN(5) == 0 {
			o = m.openInTab(r, b)
		}
		if r.IntN(3) == 0 {
			method = pick(r, card, wallet, transfer, refused)
		}
		if o.id == (checkout.ID{}) {
			continue
		}
		result, err := m.anyNode(r).Pay(m.t.Context(), o.request(method))
		m.record(o, result, err)
		if result.URL != "" {
			m.visitPage(r, o, result)
		}
		if r.IntN(12) == 0 {
			pause(r, 20*time.Second)
			_, _ = m.anyNode(r).Cancel(m.t.Context(), o.id, o.shopper) // the audit checks its effects
		}
	}
}

// openInTab returns the zero order if the cart is sold, erased or out of stock.
func (m *model) openInTab(r *rand.Rand, b basket) order {
	if r.IntN(3) == 0 {
		m.addTo(b)
	}
	o, err := m.open(m.staff, b)
	m.locked(func() {
		if err == nil && !slices.ContainsFunc(m.orders, func(known order) bool { return known.id == o.id }) {
			m.orders = append(m.orders, o)
		}
	})
	return o
}

// visitPage decides what becomes of a payment. The page stays open while its tab goes on.
func (m *model) visitPage(r *rand.Rand, o order, result payment.Result) {
	id := attemptID{o.id, result.Checkout.Attempts.Started}
	var seen bool
	m.locked(func() {
		h := m.historyLocked(id)
		seen, h.shown = h.shown, true
		if result.URL != id.url() {
			m.violatedLocked("response", "got the page %s, want %s", result.URL, id.url())
		}
	})
	if seen {
		return
	}
	m.act(r, func(r *rand.Rand) {
		pause(r, 40*time.Second)
		change := pick(r, payOnPage, payOnPage, payOnPage, payOnPage, decline, process, func(*charge) {})
		m.atProvider(id, change)
		if r.IntN(6) == 0 {
			m.atProvider(id, breakDown)
		}
		for range r.IntN(3) {
			pause(r, 3*time.Second)
			settled, err := m.anyNode(r).Settle(m.t.Context(), o.id, o.shopper)
			m.record(o, settled, err)
		}
		pause(r, modelTTL)
		m.atProvider(id, repair)
		m.atProvider(id, pick(r, succeed, move(payment.Processing, payment.Failed)))
		if r.IntN(8) == 0 {
			m.atProvider(id, succeedLater)
			m.notify(r, o, id)
		}
		if m.provider.get(id).method == transfer {
			m.atProvider(id, pick(r, payOnPage, decline))
		}
	})
}

// notify repeats a provider's notification until the shop has passed it on.
func (m *model) notify(r *rand.Rand, o order, id attemptID) {
	for range 100 {
		pause(r, 10*time.Second)
		result, err := m.anyNode(r).Settle(m.t.Context(), o.id, backEnd)
		m.record(o, result, err)
		erased := errors.Is(err, checkout.ErrNotFound)
		if erased {
			m.locked(func() { m.historyLocked(id).unclaimed = true })
		}
		if err == nil || erased {
			return
		}
	}
}

// interfere plays the staff and the shop's back end. It ignores the rejections of their requests.
func (m *model) interfere(r *rand.Rand, b basket) {
	ctx := m.t.Context()
	for range r.IntN(3) {
		time.Sleep(testutil.Duration(r, 40*time.Second))
		all, _, err := m.staff.List(ctx, checkout.Query{Cart: b.id})
		if len(must(all, err)) == 0 {
			continue
		}
		c, action := pick(r, all...), r.IntN(10)
		m.note(attemptID{c.ID, c.Attempts.Started}, "staff", action)
		switch action {
		case 0, 1, 2:
			_, _ = m.staff.FailPayment(ctx, c.ID, backEnd, c.Attempts.Started)
		case 3:
			_, _ = m.staff.Cancel(ctx, c.ID, pick(r, backEnd, b.shopper))
		case 4:
			_, _ = m.staff.EraseCheckout(ctx, c.ID, privacy.EraseUnneededOptions)
		case 5, 6:
			_, _ = m.staff.FailPayment(ctx, c.ID, backEnd, c.Attempts.Started)
			m.eraseCart(b)
		case 7:
			_, err := m.staff.Complete(ctx, c.ID, backEnd, "by hand", 0)
			m.locked(func() { m.byStaff[c.ID] = m.byStaff[c.ID] || err == nil })
		default:
			m.payAsBackEnd(r, c.ID)
		}
	}
}

func (m *model) payAsBackEnd(r *rand.Rand, id checkout.ID) {
	ctx := m.t.Context()
	c, started, _ := m.staff.StartPayment(ctx, id, backEnd)
	if !started {
		return
	}
	attempt, pays := attemptID{id, c.Attempts.Started}, r.IntN(2) == 0
	m.locked(func() { *m.historyLocked(attempt) = history{ofBackEnd: true, paidToBackEnd: pays} })
	pause(r, time.Minute)
	if pays {
		_, _ = m.staff.Complete(ctx, id, backEnd, "", attempt.number)
	} else {
		_, _ = m.staff.FailPayment(ctx, id, backEnd, attempt.number)
	}
}

// record counts the result of a request.
func (m *model) record(o order, result payment.Result, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	expected := []rules.Reason{checkout.Unavailable, checkout.PaymentInProgress, checkout.NotFound, hold.Unavailable}
	rejection, _ := errors.AsType[*rules.Error](err)
	switch {
	case err == nil:
		m.outcomes[string(result.Outcome)]++
		m.confirmed[o.id] = m.confirmed[o.id] || result.Outcome == payment.Completed
	case rejection != nil && slices.Contains(expected, rejection.Reason):
		m.outcomes[string(rejection.Reason)]++
	case errors.Is(err, checkout.ErrCheckoutErased) && m.hasPaymentLocked(o.id): // see Service.Pay
		m.outcomes["refused replacement"]++
	default:
		m.violatedLocked("response", "checkout %s got the error %v", o.id, err)
	}
}

// hasPaymentLocked reports whether cartd has asked the endpoint to create a payment for the checkout.
func (m *model) hasPaymentLocked(id checkout.ID) bool {
	for attempt, h := range m.attempts {
		if attempt.checkout == id && h.creates > 0 {
			return true
		}
	}
	return false
}
