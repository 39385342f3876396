package checker

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// pollInterval is how often a node is asked whether it is ready.
	pollInterval = 100 * time.Millisecond
	// pollTimeout is how long its answer is awaited; without one it is not ready.
	pollTimeout = 500 * time.Millisecond
)

// Balancer chooses nodes as a load balancer would: those that said at the last poll that they are ready, of the region
// that is asked for as long as it has any.
type Balancer struct {
	nodes   []Node
	regions [][]int       // the nodes of each, in the order in which they are first named
	ready   []atomic.Bool // by node
}

// NewBalancer returns a balancer that takes no node for ready yet.
func NewBalancer(nodes []Node) *Balancer {
	return &Balancer{nodes: nodes, regions: regions(nodes), ready: make([]atomic.Bool, len(nodes))}
}

// Poll asks all nodes whether they are ready, again and again, until ctx ends.
func (b *Balancer) Poll(ctx context.Context, client *http.Client) {
	var polls sync.WaitGroup
	for i := range b.nodes {
		polls.Go(func() { b.poll(ctx, client, i) })
	}
	polls.Wait()
}

func (b *Balancer) poll(ctx context.Context, client *http.Client, i int) {
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		b.ready[i].Store(isReady(ctx, client, b.nodes[i]))
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Regions returns the names of the regions. By their places here they are numbered.
func (b *Balancer) Regions() []string {
	names := make([]string, len(b.regions))
	for i, nodes := range b.regions {
		names[i] = b.nodes[nodes[0]].Region
	}
	return names
}

// Ready reports whether a node was ready at the last poll.
func (b *Balancer) Ready(node int) bool { return b.ready[node].Load() }

// Pick draws a node that is ready and, unless it is the only one there, not the one that was asked last. Those of other
// regions are drawn from only where the region has none; a region of -1 is all. It returns -1 where none is ready.
func (b *Balancer) Pick(region, last int, random *rand.Rand) int {
	if region >= 0 {
		if node := b.draw(b.regions[region], last, random); node >= 0 {
			return node
		}
	}
	return b.draw(slices.Concat(b.regions...), last, random)
}

func (b *Balancer) draw(nodes []int, last int, random *rand.Rand) int {
	up := slices.DeleteFunc(slices.Clone(nodes), func(i int) bool { return !b.ready[i].Load() })
	if len(up) > 1 {
		up = slices.DeleteFunc(up, func(i int) bool { return i == last })
	}
	if len(up) == 0 {
		return -1
	}
	return up[random.IntN(len(up))]
}

func isReady(ctx context.Context, client *http.Client, node Node) bool {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, node.API()+"/readyz", nil)
	if err != nil {
		return false
	}
	response, err := client.Do(q)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// regions returns the nodes of each region, in the order in which they are first named.
func regions(nodes []Node) (all [][]int) {
	numbers := make(map[string]int)
	for i, n := range nodes {
		number, known := numbers[n.Region]
		if !known {
			number = len(all)
			numbers[n.Region] = number
			all = append(all, nil)
		}
		all[number] = append(all[number], i)
	}
	return all
}
