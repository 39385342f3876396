package harness

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/base/retry"
)

// ShopperKind says which cart a shopper has before a visit.
type ShopperKind string

// The kinds of shoppers in a [Crowd].
const (
	NewGuest          ShopperKind = "new guest"
	ReturningGuest    ShopperKind = "returning guest"
	NewCustomer       ShopperKind = "new customer"
	ReturningCustomer ShopperKind = "returning customer"
	ErasedCustomer    ShopperKind = "erased customer" // had a cart, and was erased before the visit
	FirstLogin        ShopperKind = "first login"     // a new guest who becomes a new customer
)

// returns reports whether shoppers of this kind have visited before.
func (k ShopperKind) returns() bool {
	return k == ReturningGuest || k == ReturningCustomer || k == ErasedCustomer
}

const (
	crowdWorkers = 16 // concurrent requests of a preparation or an audit
	// The attempts of an operation during a visit, and of one that only sets up or concludes a test.
	visitAttempts, setupAttempts = 2, 20
	setupTimeout                 = 30 * time.Second // limits a request that is not part of a visit
)

// Crowd simulates shoppers who each visit once, so that every visit begins with a cart that no recent request has used.
// Each add is one unit of a SKU that is new to its cart, which lets an audit find every lost or doubled add.
type Crowd struct {
	t        testing.TB
	merchant *Merchant
	client   *http.Client
	timeout  time.Duration
	erasing  sync.Mutex    // an erasure searches all currencies, so concurrent ones would time out on a small machine
	turn     atomic.Uint64 // spreads the requests over the nodes
	visits   atomic.Int64

	mu         sync.Mutex
	shoppers   []*shopper
	waiting    map[ShopperKind][]*shopper // prepared shoppers who have not visited yet
	operations []Operation
	violations []string
}

// Operation is the result of an add or a login, including its retry. Creating a cart with a line counts as an add. A
// customer's first add includes the request for the cart's id.
type Operation struct {
	Region string
	Kind   ShopperKind
	// Decisive marks the operation of a visit that needs to know the stored state: the login if there is one, and
	// otherwise the first add.
	Decisive    bool
	Began       time.Time
	Took        time.Duration
	LastRequest time.Duration // the part of Took that the write itself took
	Retried     bool
	Failure     string // why the last attempt failed; empty after a success
}

// Stream is a steady arrival of shoppers at one region.
type Stream struct {
	Region string
	Nodes  []string // base URLs of the API, which are used in turn
	Kinds  []ShopperKind
	Every  time.Duration // the time between two visits of one kind
	For    time.Duration
}

func (s Stream) visitsPerKind() int { return int(s.For / s.Every) }

// NewCrowd returns a crowd for nodes that run with the merchant's [Merchant.Args]. timeout limits each request of
// a visit.
func NewCrowd(t testing.TB, m *Merchant, timeout time.Duration) *Crowd {
	client := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 2 * crowdWorkers}}
	t.Cleanup(client.CloseIdleConnections)
	return &Crowd{t: t, merchant: m, client: client, timeout: timeout, waiting: make(map[ShopperKind][]*shopper)}
}

// Prepare makes the earlier visits of all returning shoppers that the streams need, at the streams' nodes. It returns the
// number of these shoppers.
func (c *Crowd) Prepare(ctx context.Context, streams ...Stream) (prepared int) {
	c.t.Helper()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(crowdWorkers)
	for _, stream := range streams {
		for _, kind := range stream.Kinds {
			if !kind.returns() {
				continue
			}
			for i := range stream.visitsPerKind() {
				s := c.newShopper(kind)
				c.waiting[kind] = append(c.waiting[kind], s)
				prepared++
				// A node must find a cart whether or not a context proves that it exists.
				keepsContext := kind == ReturningGuest && i%2 == 0
				group.Go(func() error { return s.prepare(ctx, stream.Nodes, keepsContext) })
			}
		}
	}
	NoError(c.t, group.Wait())
	return prepared
}

// Send starts the streams, whose returning shoppers must have been prepared. A visit begins on time even if earlier ones
// are stuck. wait returns after the last visit has ended.
func (c *Crowd) Send(ctx context.Context, streams ...Stream) (wait func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	c.t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	began := time.Now()
	for _, stream := range streams {
		running.Go(func() {
			interval := stream.Every / time.Duration(len(stream.Kinds))
			for i := range stream.visitsPerKind() * len(stream.Kinds) {
				due := began.Add(time.Duration(i) * interval)
				if !retry.Sleep(ctx, time.Until(due)) {
					return
				}
				running.Go(func() { c.visit(ctx, stream, stream.Kinds[i%len(stream.Kinds)]) })
			}
		})
	}
	return running.Wait
}

// visit makes two adds, and a login between them if kind calls for one. The shopper leaves after a failure.
func (c *Crowd) visit(ctx context.Context, stream Stream, kind ShopperKind) {
	s := c.nextShopper(kind)
	if s == nil {
		c.t.Errorf("no %s is left; prepare every stream that is sent", kind)
		return
	}
	c.visits.Add(1)
	s.timeout = c.timeout
	defer func() { s.timeout = setupTimeout }()
	steps := []step{s.add("FIRST"), s.add("SECOND")}
	decisive := 0
	if kind == FirstLogin {
		steps = slices.Insert(steps, 1, s.logIn)
		decisive = 1
	}
	for i, do := range steps {
		o := s.perform(ctx, stream.Nodes, visitAttempts, do)
		o.Region = stream.Region
		o.Decisive = i == decisive
		c.mu.Lock()
		c.operations = append(c.operations, o)
		c.mu.Unlock()
		if o.Failure != "" {
			return
		}
	}
}

// nextShopper returns the shopper of the next visit, or nil if no prepared one is left.
func (c *Crowd) nextShopper(kind ShopperKind) *shopper {
	if !kind.returns() {
		return c.newShopper(kind)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	waiting := c.waiting[kind]
	if len(waiting) == 0 {
		return nil
	}
	c.waiting[kind] = waiting[1:]
	return waiting[0]
}

func (c *Crowd) newShopper(kind ShopperKind) *shopper {
	s := &shopper{crowd: c, kind: kind, name: rand.Text(), timeout: setupTimeout, lines: make(map[string]bool)}
	isGuest := kind == NewGuest || kind == ReturningGuest
	if !isGuest {
		s.login = c.merchant.Login(s.name, 24*time.Hour)
	}
	s.loggedIn = !isGuest && kind != FirstLogin
	c.mu.Lock()
	defer c.mu.Unlock()
	c.shoppers = append(c.shoppers, s)
	return s
}

func (c *Crowd) nextNode(nodes []string) string { return nodes[c.turn.Add(1)%uint64(len(nodes))] }

// Visits returns the number of visits that have begun.
func (c *Crowd) Visits() int { return int(c.visits.Load()) }

// TakeOperations returns the operations that have ended since the previous call.
func (c *Crowd) TakeOperations() []Operation {
	c.mu.Lock()
	defer c.mu.Unlock()
	taken := c.operations
	c.operations = nil
	return taken
}

// CheckResponses fails the test if any response was wrong, such as a 404 or a cart without an acknowledged line.
func (c *Crowd) CheckResponses() {
	c.t.Helper()
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.violations) > 0 {
		c.t.Errorf("%d responses were wrong:\n%s", len(c.violations), firstLines(c.violations))
	}
}

func (c *Crowd) recordViolation(s *shopper, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.violations = append(c.violations, fmt.Sprintf("%v: %v", s, err))
}
