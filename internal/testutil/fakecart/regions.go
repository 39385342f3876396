package fakecart

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// Regions is a [Server] with two in-memory nodes per region, named like eu-1 and eu-2. A write reaches the other regions after a
// lag. To keep long simulations fast, Regions supports only adds, and its carts show a total but no lines.
//
// The server's mutex guards the exported fields.
type Regions struct {
	Server

	Nodes              map[string]*Node // by name, which is also the host name
	Severed            string           // the region that is cut off from the others, or empty
	LoseNext           bool             // loses the next add on its way to one other region
	DoubleNext         bool             // applies the next add twice
	DropEraseResponses bool             // erases carts, but closes the connection instead of responding

	names    []string
	lag      time.Duration
	dialers  map[string]dialFunc
	inFlight sync.WaitGroup
}

// NewRegions serves the named regions until the test ends.
func NewRegions(tb testing.TB, lag time.Duration, names ...string) *Regions {
	r := &Regions{Nodes: make(map[string]*Node), names: names, lag: lag, dialers: make(map[string]dialFunc)}
	r.regions = r
	for _, region := range names {
		for i := range 2 {
			name, n := fmt.Sprintf("%s-%d", region, i+1), &Node{index: len(r.Nodes), region: region}
			r.Nodes[name], r.dialers[name] = n, serveInMemory(tb, r.handler(n))
		}
	}
	tb.Cleanup(r.inFlight.Wait)
	return r
}

// Dial connects to the node that addr names, unless that node is down.
func (r *Regions) Dial(ctx context.Context, network, addr string) (net.Conn, error) {
	name, _, _ := strings.Cut(addr, ":")
	if r.Nodes[name].Down.Load() {
		return nil, errors.New("connection refused")
	}
	return r.dialers[name](ctx, network, addr)
}

// Heal ends the partition and delivers the units that each region missed.
func (r *Regions) Heal() {
	r.Lock()
	defer r.Unlock()
	r.Severed = ""
	for _, c := range r.Carts {
		for region, units := range c.missed {
			c.units[region] += units
		}
		clear(c.missed)
	}
}

// addLocked adds units to c at once in one region, and after the lag in the others.
func (r *Regions) addLocked(c *Cart, from string, units int) {
	if r.DoubleNext {
		r.DoubleNext = false
		units *= 2
	}
	c.units[from] += units
	for _, to := range r.names {
		if to == from {
			continue
		}
		if r.LoseNext {
			r.LoseNext = false
			continue
		}
		r.inFlight.Go(func() {
			time.Sleep(r.lag)
			r.Lock()
			defer r.Unlock()
			if from == r.Severed || to == r.Severed {
				c.missed[to] += units
			} else {
				c.units[to] += units
			}
		})
	}
}

// regionalContext returns a context that encodes the total that a region shows.
func (c *Cart) regionalContext(region string) string {
	return c.ID + "@" + strconv.Itoa(c.units[region])
}

func (c *Cart) hasRegionalContext(region, context string) bool {
	seen, err := strconv.Atoi(strings.TrimPrefix(context, c.ID+"@"))
	return err == nil && seen <= c.units[region]
}
