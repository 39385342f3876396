package demo

import (
	"runtime/metrics"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/demo/load"
)

// State is a snapshot of the demo for the page.
type State struct {
	Seed    uint64        `json:"seed"`
	Uptime  float64       `json:"uptime_seconds"`
	Regions []RegionState `json:"regions"`
	Nodes   []NodeState   `json:"nodes"`
	Links   []LinkState   `json:"links"` // both directions between any two regions, and between any two nodes of a region
	Stores  []StoreState  `json:"stores"`
	Load    load.State    `json:"load"`
	Shop    ShopState     `json:"shop"`
	Process ProcessState  `json:"process"`
}

// ProcessState describes the Go process that runs the whole demo.
type ProcessState struct {
	Goroutines uint64 `json:"goroutines"`
	LiveHeap   uint64 `json:"live_heap_bytes"` // live heap after the last garbage collection
}

func processState() ProcessState {
	m := []metrics.Sample{{Name: "/sched/goroutines:goroutines"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(m)
	return ProcessState{Goroutines: m[0].Value.Uint64(), LiveHeap: m[1].Value.Uint64()}
}

// RegionState describes a region.
type RegionState struct {
	Name   string   `json:"name"`
	Title  string   `json:"title"`
	Place  string   `json:"place"` // the title as used within a sentence
	Letter string   `json:"letter"`
	Nodes  []string `json:"nodes"`
	Cuts   []Cut    `json:"cuts"` // oldest first
}

// NodeState describes a node.
type NodeState struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	State  Life   `json:"state"`
	Ready  bool   `json:"ready"`
	Bridge bool   `json:"bridge"`
	Carts  int64  `json:"carts"`
	Memory int64  `json:"memory_bytes"` // memory used by carts
}

// LinkState describes one direction of the link between two regions or two nodes.
type LinkState struct {
	From      string  `json:"from"`
	To        string  `json:"to"`
	Cut       bool    `json:"cut"`
	Flap      bool    `json:"flap"`
	Loss      float64 `json:"loss"`
	Delay     float64 `json:"delay_ms"`      // configured one-way delay
	RoundTrip float64 `json:"round_trip_ms"` // as measured by the nodes; 0 while they have no link
	Messages  float64 `json:"messages_per_second"`
	Bytes     float64 `json:"bytes_per_second"`
	Backlog   int     `json:"backlog_bytes"` // bytes not yet sent or not yet acknowledged
}

// state returns a snapshot of the demo.
func (c *Cluster) state() *State {
	s := &State{
		Seed:    c.options.Seed,
		Uptime:  time.Since(c.began).Seconds(),
		Load:    c.load.State(),
		Shop:    *c.shop.state.Load(),
		Process: processState(),
	}
	seen := make(map[*machine]gossip.NodeStatus)
	unsaved := make(map[*machine]int)
	for _, n := range c.nodes {
		life, process := n.status()
		ns := NodeState{Name: n.name, Region: n.region, State: life}
		if process != nil {
			status := process.Region().Status()
			carts := process.Service().Stats()
			seen[n] = status
			unsaved[n] = carts.Unsaved
			ns.Ready, ns.Bridge = life == Running && process.Ready(), status.Self.Bridge
			ns.Carts, ns.Memory = carts.Resident, carts.Memory
		}
		s.Nodes = append(s.Nodes, ns)
	}
	s.Stores = c.storeStates(unsaved)
	for _, r := range c.options.Regions {
		here := c.nodesOf(r.Name)
		rs := RegionState{Name: r.Name, Title: r.Title, Place: r.Place, Letter: r.Letter, Cuts: c.cuts.of(r.Name)}
		for _, n := range here {
			rs.Nodes = append(rs.Nodes, n.name)
		}
		s.Regions = append(s.Regions, rs)
		for _, to := range c.options.Regions {
			if to != r {
				l := c.link(r.Name, to.Name, here, c.nodesOf(to.Name))
				for _, n := range here {
					l.toRegion(seen[n].Core.Regions)
				}
				s.Links = append(s.Links, l)
			}
		}
		for _, from := range here {
			for _, to := range here {
				if from != to {
					l := c.link(from.name, to.name, []*machine{from}, []*machine{to})
					l.toNode(seen[from].Core.Links, seen[to].Self.Start)
					s.Links = append(s.Links, l)
				}
			}
		}
	}
	return s
}

// link summarizes the links from the nodes in here to those in there. The result is cut, or flapping, only if all these
// links are.
func (c *Cluster) link(from, to string, here, there []*machine) LinkState {
	l := LinkState{From: from, To: to, Cut: true, Flap: true}
	for _, a := range here {
		for _, b := range there {
			is, _ := c.network.Look(a.name, b.name)
			l.Cut = l.Cut && is.Cut
			l.Flap = l.Flap && is.Flap
			l.Loss = max(l.Loss, is.Loss)
			l.Delay = max(l.Delay, milliseconds(is.Delay))
			rate := c.pulse.rate([2]string{a.name, b.name})
			l.Messages += rate.messages
			l.Bytes += rate.bytes
		}
	}
	return l
}

// toRegion adds the round-trip time and backlog that one node reports for the destination region.
func (l *LinkState) toRegion(regions []replication.RegionStatus) {
	for _, r := range regions {
		if r.Region != l.To {
			continue
		}
		trip := milliseconds(r.RoundTrip)
		fastest := l.RoundTrip == 0 || trip < l.RoundTrip
		if trip > 0 && fastest {
			l.RoundTrip = trip
		}
		for _, b := range r.Bridges {
			l.Backlog += b.BacklogBytes
		}
	}
}

// toNode sets the round-trip time and backlog that a node reports for its link to the peer with the given start id.
func (l *LinkState) toNode(links []replication.LinkStatus, start uint64) {
	for _, p := range links {
		if p.Start == start && p.Up {
			l.RoundTrip, l.Backlog = milliseconds(p.RoundTrip), p.BacklogBytes
		}
	}
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
