//go:build release && linux

package bench

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/procfs"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// Round trips between regions. The first two regions are near each other, and the third is far from both.
const nearRoundTrip, farRoundTrip = 40 * time.Millisecond, 120 * time.Millisecond

// relayHost is the address that nodes advertise to other regions. They listen on 127.0.0.1, at the same ports.
const relayHost = "127.0.0.2"

// distantRegions is three regions of three nodes, with a delay on the links between regions. Membership gossip is not
// delayed, because no request waits for it.
type distantRegions struct {
	b       *testing.B
	program string
	regions []*distantRegion
	late    delayErrors

	mu       sync.Mutex
	regionOf map[int]*distantRegion // by the pid of a node
}

type distantRegion struct {
	*harness.Cluster
	name      string
	roundTrip time.Duration // between two regions, the larger of their values applies
	server    *pgtest.Server
	args      [3][]string // the flags of each node
	gossip    [3]string
}

// startDistantRegions starts the nodes with the extra flags in args, and waits until they are in sync.
func startDistantRegions(b *testing.B, program string, args ...string) *distantRegions {
	d := &distantRegions{b: b, program: program, regionOf: make(map[int]*distantRegion), regions: []*distantRegion{
		{name: "eu", roundTrip: nearRoundTrip}, {name: "us", roundTrip: nearRoundTrip}, {name: "asia", roundTrip: farRoundTrip},
	}}
	key := harness.NewKey(b)
	gossipRoute := harness.NewRoute(b)
	var seeds []string
	for _, r := range d.regions {
		r.server = pgtest.Start(b)
		r.Cluster = &harness.Cluster{T: b, URL: r.server.URL, Key: key}
		for i := range r.args {
			wan := harness.FreeAddress(b)
			gossipRoute.Lead(relayed(wan), wan)
			if i == 0 {
				seeds = append(seeds, relayed(wan))
			}
			link := harness.FreeAddress(b)
			d.relayLink(r, link)
			r.gossip[i] = harness.FreeAddress(b)
			own := []string{"--region", r.name, "--wan-listen", wan, "--link-listen", link, "--advertise-wan-host", relayHost}
			r.args[i] = slices.Concat(own, args)
		}
	}
	for k, r := range d.regions {
		others := slices.Delete(slices.Clone(seeds), k, k+1)
		for i := range r.args {
			r.args[i] = append(r.args[i], "--join-wan", strings.Join(others, ","))
		}
	}
	d.startAll()
	return d
}

func relayed(address string) string { return strings.Replace(address, "127.0.0.1", relayHost, 1) }

// relayLink delays the connections from other regions to the link port of a node in r.
func (d *distantRegions) relayLink(r *distantRegion, link string) {
	listener, err := net.Listen("tcp", relayed(link))
	harness.NoError(d.b, err)
	proxy := &delayProxy{tb: d.b, late: &d.late}
	proxy.relayWith(listener, "tcp", link, func(in net.Conn) (time.Duration, bool) {
		from := d.dialer(in)
		if from == nil {
			return 0, false // a node that is still starting dials again
		}
		return max(from.roundTrip, r.roundTrip) / 2, true
	})
}

// dialer returns the region of the node that opened an accepted connection, or nil. All nodes have the same source
// address, so it looks for the process that has the other socket.
func (d *distantRegions) dialer(in net.Conn) *distantRegion {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	//nolint:staticcheck // the replacement is faster with many sockets, and needs another module
	sockets, _ := fs.NetTCP() // without them, no process matches
	var target string
	for _, s := range sockets {
		local := fmt.Sprintf("%v:%d", s.LocalAddr, s.LocalPort)
		remote := fmt.Sprintf("%v:%d", s.RemAddr, s.RemPort)
		if local == in.RemoteAddr().String() && remote == in.LocalAddr().String() {
			target = fmt.Sprintf("socket:[%d]", s.Inode)
		}
	}
	if target == "" {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for pid, r := range d.regionOf {
		process, err := fs.Proc(pid)
		if err != nil {
			continue // the node was killed
		}
		if open, _ := process.FileDescriptorTargets(); slices.Contains(open, target) {
			return r
		}
	}
	return nil
}

// start starts the i-th node of r, which is new or has exited.
func (d *distantRegions) start(r *distantRegion, i int) {
	r.Args = r.args[i]
	n := r.LaunchProgram(d.program, r.gossip[i])
	if i == len(r.Nodes) {
		r.Nodes = append(r.Nodes, n)
	}
	r.Set(i, n)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.regionOf[n.Cmd.Process.Pid] = r
}

func (d *distantRegions) startAll() {
	for _, r := range d.regions {
		r.Nodes = nil
		for i := range r.args {
			d.start(r, i)
		}
	}
	d.awaitInSync()
}

// awaitInSync waits until all nodes are ready, have saved their changes, and have nothing to get from other regions.
func (d *distantRegions) awaitInSync() {
	isBehind := func(r status.Region) bool {
		isPulling := r.Pull != nil && !r.Pull.Current
		return isPulling || r.Unfilled > 0
	}
	for _, r := range d.regions {
		r.AwaitLinked()
		for _, n := range r.Nodes {
			harness.Await(d.b, "a node is in sync with the other regions", func() bool {
				doc := n.Status()
				return doc.Store.Reachable && n.Reaches(len(d.regions)-1) && !slices.ContainsFunc(doc.Regions, isBehind)
			})
		}
		awaitSaved(r.running())
	}
}

// restartAll empties the memory of all nodes. It kills them, so that they hand nothing over.
func (d *distantRegions) restartAll() {
	d.awaitInSync()
	for _, r := range d.regions {
		r.KillAll()
	}
	d.startAll()
}

// running returns the nodes that have not been killed.
func (r *distantRegion) running() (nodes []*harness.Process) {
	for _, n := range r.Nodes {
		if !n.Ended() {
			nodes = append(nodes, n.Process)
		}
	}
	return nodes
}

// apis returns the base URLs of the running nodes.
func (r *distantRegion) apis() (urls []string) {
	for _, n := range r.running() {
		urls = append(urls, n.API)
	}
	return urls
}

// messagesFrom returns the number of messages from another region that the nodes of r have received.
func (r *distantRegion) messagesFrom(other *distantRegion) (messages float64) {
	for _, n := range r.running() {
		for _, remote := range n.Status().Regions {
			if remote.Region == other.name {
				messages += float64(remote.Crossings.Received)
			}
		}
	}
	return messages
}

// roundTripsTo returns the round trips to another region that the bridges of r have measured, in milliseconds.
func (r *distantRegion) roundTripsTo(other *distantRegion) (ms []float64) {
	for _, n := range r.running() {
		for _, remote := range n.Status().Regions {
			if remote.Region == other.name && remote.RoundTrip > 0 {
				ms = append(ms, remote.RoundTrip*1000)
			}
		}
	}
	return ms
}
