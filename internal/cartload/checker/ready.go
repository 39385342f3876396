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
	// pollInterval is the default time between readiness polls of a node.
	pollInterval = 100 * time.Millisecond
	// pollTimeout limits a poll. A node that does not respond in time is not ready.
	pollTimeout = 500 * time.Millisecond
)

// Balancer chooses nodes as a load balancer would. It uses the nodes that were ready at the last poll, and prefers the
// requested region.
type Balancer struct {
	// Host is the Host header of the polls. If it is empty, each node's address is used. Set it before calling Poll.
	Host string

	nodes   []Node
	regions [][]int       // node indexes per region, with regions in order of first appearance
	ready   []atomic.Bool // indexed by node
	every   time.Duration // time between polls
}

// NewBalancer returns a balancer in which no node is ready yet.
func NewBalancer(nodes []Node) *Balancer {
	return &Balancer{nodes: nodes, regions: regions(nodes), ready: make([]atomic.Bool, len(nodes)), every: pollInterval}
}

// Poll polls the readiness of all nodes until ctx ends.
func (b *Balancer) Poll(ctx context.Context, client *http.Client) {
	var polls sync.WaitGroup
	for i := range b.nodes {
		polls.Go(func() { b.poll(ctx, client, i) })
	}
	polls.Wait()
}

func (b *Balancer) poll(ctx context.Context, client *http.Client, i int) {
	ticker := time.NewTicker(b.every)
	defer ticker.Stop()
	for {
		b.ready[i].Store(b.isReady(ctx, client, b.nodes[i]))
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Regions returns the region names. A region's index in the result is its number.
func (b *Balancer) Regions() []string {
	names := make([]string, len(b.regions))
	for i, nodes := range b.regions {
		names[i] = b.nodes[nodes[0]].Region
	}
	return names
}

// Ready reports whether a node was ready at the last poll.
func (b *Balancer) Ready(node int) bool { return b.ready[node].Load() }

// Pick returns a random ready node, or -1 if there is none. It avoids the node last unless that is the only candidate.
// It uses other regions only if the given region has no ready node. A region of -1 means all regions.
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

func (b *Balancer) isReady(ctx context.Context, client *http.Client, node Node) bool {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, node.API()+"/readyz", nil)
	if err != nil {
		return false
	}
	q.Host = b.Host

	response, err := client.Do(q)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// regions groups node indexes by region, with regions in order of first appearance.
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
