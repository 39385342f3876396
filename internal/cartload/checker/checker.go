package checker

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"cartd/internal/cartload/cartclient"
)

const (
	// DefaultTimeout is the default timeout of one attempt. It is far above the 2 s that a node takes at most, because
	// the machine may be busy.
	DefaultTimeout = 10 * time.Second
	// DefaultPatience is the default time for which an operation is retried.
	DefaultPatience = 30 * time.Second

	// DefaultCartWrites is the default number of writes per cart. It gives a cart up to about 100 lines.
	DefaultCartWrites = 400

	// maxCartWrites keeps a cart within cartd's limits of 5,000 idempotency keys, 1,000 lines and 9,999 units per line.
	maxCartWrites = 1000
	// ownedCartEvery means that one cart in this many belongs to a single client, which occasionally clears it.
	ownedCartEvery = 6
	// maxFindings limits the number of violations that are described in words.
	maxFindings = 50
	// auditors is the number of carts that an audit reads concurrently from each node.
	auditors = 4
)

// Node describes a cartd node. API is a function because the node's URL may change when the node is replaced.
type Node struct {
	Name string
	// Region is the node's region. Clients are spread over the regions, and each uses its own region while that has a
	// ready node. The reason is that other regions cannot show writes that a partitioned region has acknowledged.
	Region string
	API    func() string // returns the base URL of the public listener, such as http://10.77.0.11:8080
}

// Options configure a run.
type Options struct {
	Nodes   []Node
	Carts   int           // carts in use at a time; Start creates them, spread over the nodes
	Clients int           // each client runs one operation at a time
	Rest    time.Duration // mean pause between a client's operations
	Seed    uint64        // seeds the clients' choices, but not their timing
	// FollowReady sends requests only to nodes whose public /readyz returned 200 at the last poll, as a load balancer
	// would. Clients wait while no node is ready.
	FollowReady bool
	// PollEvery is the time between the polls of FollowReady. Zero means 100 ms.
	PollEvery time.Duration
	// CartWrites is the number of writes, from 1 to 1,000, after which a cart is replaced by a new one with the same
	// number. Zero means DefaultCartWrites.
	CartWrites int
	// Durability returns the Cart-Durability header for the next write to a cart: "", "database" or "regions=2". It may
	// be nil.
	Durability func(cart int) string
	// Observe is called after every attempt, concurrently, on the goroutine that made the attempt. It may be nil.
	Observe func(Attempt)
	// Follow enables the measurement of convergence lag. It may be nil, and is ignored if there is only one node.
	Follow *Follow
	// Header holds extra headers for every request.
	Header http.Header
	// Dial opens connections. If it is nil, a net.Dialer is used.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// TLS configures connections to https URLs. If it is nil, the defaults apply.
	TLS *tls.Config
	// Protocols selects the HTTP versions. If it is nil, HTTP/1.1 is used.
	Protocols *http.Protocols
	// ReadFirst makes clients read a cart before they overwrite or remove a line, so that a new write cannot hide a
	// lost one.
	ReadFirst bool
	// Timeout limits one attempt. Zero means DefaultTimeout.
	Timeout time.Duration
	// Patience limits the retries of an operation, including the wait for a ready node. An operation that exceeds it is
	// given up and counts as Wrong. Zero means DefaultPatience.
	Patience time.Duration
}

// Outcome classifies the result of an attempt.
type Outcome int

const (
	// OK is a response that completes the operation: 2xx, or 404 for a line that another client has removed.
	OK Outcome = iota
	// Refused is a retryable rejection: 503 or 429 with Retry-After, or cart-not-found for a request without a
	// Cart-Context.
	Refused
	// Unknown means that no node responded: the connection was refused or reset, the attempt timed out, or a load
	// balancer returned its own error page.
	Unknown
	// Wrong is a response that a correct node never gives.
	Wrong
)

// Attempt records one HTTP request. An operation that is retried has several attempts.
type Attempt struct {
	Client     int    // -1 for the cart creations in Start
	Region     string // the client's region; empty if Client is -1
	Cart, Node int    // the cart's number, and the index in Options.Nodes
	Operation  uint64 // shared by all attempts of an operation, and part of its Idempotency-Key
	Kind       string // add, set, remove, clear, batch, read or create
	Began      time.Time
	Took       time.Duration
	Outcome    Outcome
	Connected  bool // false if no connection was established
	// Problem is the problem type without "/problems/". If no node responded, it is "connection refused", "no
	// connection", "no answer", "no node" or "timeout". For a Wrong attempt it describes the violation. For an OK
	// attempt it is empty or "line-item-not-found".
	Problem    string
	Durability string // Cart-Durability of an acknowledged write, such as "peers=2" or "database"
}

// Totals count the clients' work so far.
type Totals struct {
	Operations   int64            // writes started
	Acknowledged int64            // writes acknowledged
	ByPeers      int64            // writes acknowledged by peers alone
	ByDatabase   int64            // writes acknowledged by the database
	Replays      int64            // acknowledged writes that an earlier attempt had already applied
	Failed       int64            // writes that were certainly not applied: given up, or removals that found no line
	Unknown      int64            // writes that were given up but may have been applied
	Reads        int64            // successful reads
	Created      int64            // carts created
	Attempts     int64            // HTTP requests of all kinds
	Refused      int64            // attempts with the outcome Refused
	Dropped      int64            // times that a client dropped its Cart-Context
	Sessions     int64            // see Verdict.Sessions
	Wrong        int64            // see Verdict.Wrong
	Unaccepted   int64            // the part of Wrong that no node accepted in time
	Retries      map[string]int64 // attempts with the outcome Refused or Unknown, by Attempt.Problem
}

// String summarizes the totals in one line.
func (t Totals) String() string {
	return fmt.Sprintf("%d writes, %d acknowledged (%d by peers, %d by the database, %d replayed), %d failed, "+
		"%d of unknown outcome, %d reads, %d contexts dropped, %d carts, %d attempts, retries: %v",
		t.Operations, t.Acknowledged, t.ByPeers, t.ByDatabase, t.Replays, t.Failed,
		t.Unknown, t.Reads, t.Dropped, t.Created, t.Attempts, t.Retries)
}

// Run is a set of running clients and their history. It is safe for concurrent use.
type Run struct {
	options    Options
	began      time.Time
	api        *cartclient.Client
	balancer   *Balancer
	operations atomic.Uint64   // last operation number issued
	running    context.Context // canceled to abort requests in flight
	end        context.CancelFunc
	stopping   context.Context // canceled to stop new operations from starting
	stop       context.CancelFunc
	clients    sync.WaitGroup
	polls      sync.WaitGroup
	replacing  sync.Mutex        // held while a client replaces a full cart
	followers  map[int]*follower // keyed by cart number
	following  sync.WaitGroup

	mu         sync.Mutex
	carts      []*cart // current carts, indexed by number
	all        []*cart // every cart ever created, including replaced ones
	totals     Totals
	violations []string
	risks      risks
}

// Start creates the carts and starts the clients, which run until Stop. Canceling ctx aborts the requests in flight,
// whose outcome is then unknown. Start fails if a cart cannot be created.
func Start(ctx context.Context, o Options) (*Run, error) {
	if len(o.Nodes) == 0 || o.Carts < 1 || o.Clients < 1 {
		return nil, errors.New("checker: at least one node, cart and client is required")
	}
	if o.CartWrites == 0 {
		o.CartWrites = DefaultCartWrites
	}
	if o.CartWrites < 1 || o.CartWrites > maxCartWrites {
		return nil, fmt.Errorf("checker: CartWrites must be between 1 and %d", maxCartWrites)
	}
	if o.Timeout == 0 {
		o.Timeout = DefaultTimeout
	}
	if o.Patience == 0 {
		o.Patience = DefaultPatience
	}
	r := &Run{options: o, began: time.Now(), api: newHTTPClient(o), carts: make([]*cart, o.Carts), followers: make(map[int]*follower)}
	r.totals.Retries = make(map[string]int64)
	r.balancer = NewBalancer(o.Nodes)
	r.balancer.Host = o.Header.Get("Host")
	r.balancer.every = cmp.Or(o.PollEvery, pollInterval)
	r.running, r.end = context.WithCancel(ctx)
	r.stopping, r.stop = context.WithCancel(r.running)
	if o.FollowReady {
		r.polls.Go(func() { r.balancer.Poll(r.running, r.api.HTTP) })
	} else {
		for i := range r.balancer.ready {
			r.balancer.ready[i].Store(true)
		}
	}
	founder := r.newClient(-1)
	for i := range o.Carts {
		c := founder.create(i)
		if c == nil {
			err := context.Cause(r.running)
			r.Stop()
			return nil, errors.Join(fmt.Errorf("checker: cannot create cart %d: %v", i, r.violations), err)
		}
		r.install(c)
	}
	r.follow()
	for i := range o.Clients {
		r.clients.Go(r.newClient(i).shop)
	}
	return r, nil
}

// Finish stops the clients and waits for their current operations. Event streams are still followed until Stop.
func (r *Run) Finish() {
	r.stop()
	r.clients.Wait()
}

// Stop finishes the clients, waits until every followed write has been seen or has timed out, and closes the
// connections. It may be called more than once.
func (r *Run) Stop() {
	r.Finish()
	r.following.Wait()
	r.end()
	r.polls.Wait()
	r.api.HTTP.CloseIdleConnections()
}

// Carts returns the path, /v1/carts/ID, of every cart created so far.
func (r *Run) Carts() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var paths []string
	for _, c := range r.all {
		paths = append(paths, c.path())
	}
	return paths
}

// cart returns the current cart with the given number.
func (r *Run) cart(number int) *cart {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.carts[number]
}

// install makes c the current cart for its number.
func (r *Run) install(c *cart) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.carts[c.number] = c
	r.all = append(r.all, c)
}

// Risk describes writes that may be lost because more components failed at once than cartd tolerates. It never covers a
// write that several regions acknowledged.
type Risk struct {
	From, To time.Time // covers writes that were in flight during this window
	Nodes    []int     // indexes of the acknowledging nodes in Options.Nodes; nil means all
	Database bool      // also covers writes that the database acknowledged, not only those held by peers
}

// AtRisk declares that the writes covered by k may be lost. The audit treats their outcome as unknown, and counts the
// missing ones as AtRiskLost. A write that a client saw outside every risk window is not at risk.
func (r *Run) AtRisk(k Risk) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.risks = append(r.risks, k)
}
