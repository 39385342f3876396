package harness

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/cart/rules"
	"cartd/internal/base/retry"
	"cartd/internal/testutil"
)

const (
	shortCartLines = 5
	// topUpLines is the size of the edits that use up the last of the memory.
	topUpLines = 25
	// fillersPerNode is the number of concurrent requests that fill a node.
	fillersPerNode = 3
	// fillerTimeout exceeds the nodes' own timeouts by far, so that a busy machine does not hide their responses.
	fillerTimeout = 30 * time.Second
)

// Filler fills the memory of nodes that have no database, and keeps writing afterwards. Every line has its own SKU, so
// that [Filler.Audit] can check each write. The nodes must run with --dev, and each must own all carts of its region.
type Filler struct {
	// DescribesLines gives each line a title and an image URL, as in a real shop. Set it before the first write.
	DescribesLines bool

	t          testing.TB
	client     *http.Client
	skus       atomic.Int64 // the number of the last SKU
	reportOnce sync.Once    // an unexpected response tends to repeat thousands of times

	short, long []*filledCart // the active carts, which Prepare creates

	mu     sync.Mutex
	random *rand.Rand
	carts  []*filledCart // all carts whose creation was acknowledged
}

// filledCart is the history of one cart.
type filledCart struct {
	path string

	mu    sync.Mutex
	lines map[string]bool // the SKUs that the cart may have, and whether each was acknowledged
}

// NewFiller returns a filler without carts.
func NewFiller(t testing.TB) *Filler {
	t.Helper()
	client := &http.Client{Timeout: fillerTimeout, Transport: &http.Transport{MaxIdleConnsPerHost: 1000, DisableCompression: true}}
	t.Cleanup(client.CloseIdleConnections)
	return &Filler{t: t, client: client, random: testutil.Rand(t)}
}

// Prepare creates the active carts, to which [Writers] add: n short ones, and n with longLines lines.
func (f *Filler) Prepare(ctx context.Context, nodes []string, n, longLines int) error {
	f.short = make([]*filledCart, n)
	f.long = make([]*filledCart, n)

	return forEachIndex(n, func(i int) (err error) {
		node := nodes[i%len(nodes)]
		f.short[i], err = f.build(ctx, node, shortCartLines)
		if err != nil {
			return err
		}
		f.long[i], err = f.build(ctx, node, longLines)
		return err
	})
}

// Import creates n inactive carts of the largest size that one request allows. It retries until ctx is done.
func (f *Filler) Import(ctx context.Context, nodes []string, n int) error {
	return forEachIndex(n, func(i int) error {
		_, err := f.build(ctx, nodes[i%len(nodes)], rules.MaxOperations)
		return err
	})
}

// build creates a cart of any length. It retries until ctx is done.
func (f *Filler) build(ctx context.Context, node string, lines int) (*filledCart, error) {
	cart, outcome := f.create(ctx, node, min(lines, rules.MaxOperations), unlimitedAttempts)
	for left := lines - rules.MaxOperations; left > 0 && outcome == Acknowledged; left -= rules.MaxOperations {
		outcome = f.add(ctx, node, cart, min(left, rules.MaxOperations), unlimitedAttempts)
	}

	if outcome != Acknowledged {
		return nil, fmt.Errorf("cannot create a cart of %d lines at %s: %s", lines, node, outcome)
	}
	return cart, nil
}

// WriteEverywhere creates a cart at every node, and adds to every active cart there. It retries until ctx is done.
func (f *Filler) WriteEverywhere(ctx context.Context, nodes []string) error {
	for _, node := range nodes {
		if _, err := f.build(ctx, node, shortCartLines); err != nil {
			return err
		}
	}

	active := slices.Concat(f.short, f.long)
	return forEachIndex(len(active), func(i int) error {
		for _, node := range nodes {
			if outcome := f.add(ctx, node, active[i], 1, unlimitedAttempts); outcome != Acknowledged {
				return fmt.Errorf("cannot add to %s%s: %s", node, active[i].path, outcome)
			}
		}
		return nil
	})
}

// Fill writes until every node refuses both creations and edits.
func (f *Filler) Fill(ctx context.Context, nodes []string) error {
	return f.fill(ctx, nodes, func(node string) Outcome {
		lines := []int{shortCartLines, rules.MaxOperations}[f.intN(2)]
		_, outcome := f.create(ctx, node, lines, 1)
		return outcome
	})
}

// FillWithReadCarts is like [Filler.Fill], with short carts that are then read at every node, as behind a load balancer.
func (f *Filler) FillWithReadCarts(ctx context.Context, nodes []string) error {
	return f.fill(ctx, nodes, func(node string) Outcome {
		cart, outcome := f.create(ctx, node, shortCartLines, 1)
		if outcome != Acknowledged {
			return outcome
		}

		for _, reader := range nodes {
			_, _ = f.send(ctx, "GET", reader+cart.path, "", http.Header{}) // a full node refuses, and the audit reads again
		}
		return outcome
	})
}

func (f *Filler) fill(ctx context.Context, nodes []string, create func(node string) Outcome) error {
	// Unsaved changes keep the active carts from being evicted.
	if err := f.WriteEverywhere(ctx, nodes); err != nil {
		return err
	}

	if err := writeUntil(ctx, nodes, create, OverCapacity); err != nil {
		return err
	}

	// Nodes accept edits for longer than creations. These edits spare the active carts, so that the short ones stay short.
	inactive := f.allCarts()[len(f.short)+len(f.long):]
	topUp := func(node string) Outcome { return f.add(ctx, node, f.pick(inactive), topUpLines, 1) }
	return writeUntil(ctx, nodes, topUp, MemoryFull, NotDurable)
}

// writeUntil calls write in several loops for each node. A loop ends with one of the wanted outcomes.
func writeUntil(ctx context.Context, nodes []string, write func(node string) Outcome, want ...Outcome) error {
	return forEachIndex(fillersPerNode*len(nodes), func(i int) error {
		node := nodes[i%len(nodes)]
		for {
			outcome := write(node)
			if slices.Contains(want, outcome) {
				return nil
			}
			if outcome != Acknowledged && !retry.Sleep(ctx, 10*time.Millisecond) {
				return fmt.Errorf("%s responded with none of %q: %w", node, want, context.Cause(ctx))
			}
		}
	})
}

// Size returns the number of carts, and of their acknowledged lines.
func (f *Filler) Size() (carts, lines int) {
	all := f.allCarts()
	for _, cart := range all {
		cart.mu.Lock()
		for _, acknowledged := range cart.lines {
			if acknowledged {
				lines++
			}
		}
		cart.mu.Unlock()
	}
	return len(all), lines
}

func (f *Filler) allCarts() []*filledCart {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.carts)
}

func (f *Filler) pick(carts []*filledCart) *filledCart { return carts[f.intN(len(carts))] }

func (f *Filler) intN(n int) int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.random.IntN(n)
}

// forEachIndex calls do concurrently for 0 to n-1, and returns the first error.
func forEachIndex(n int, do func(i int) error) error {
	var group errgroup.Group
	group.SetLimit(crowdWorkers)
	for i := range n {
		group.Go(func() error { return do(i) })
	}
	return group.Wait()
}
