package gossip

import (
	"bytes"
	"context"
	"io"
	"math"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"cartd/gossip/replication"
)

// recording holds the gossip traffic captured on a memoryNetwork.
type recording struct {
	mu      sync.Mutex
	packets []memoryPacket // the from field holds the destination
	streams []*recordedStream
}

// recordedStream is a connection that records the bytes in both directions.
type recordedStream struct {
	net.Conn
	to          netip.AddrPort
	sent, reply lockedBuffer
}

func (s *recordedStream) Write(b []byte) (int, error) {
	return io.MultiWriter(&s.sent, s.Conn).Write(b)
}

func (s *recordedStream) Read(b []byte) (int, error) { return io.TeeReader(s.Conn, &s.reply).Read(b) }

// recordedHost is a host whose gossip is recorded.
type recordedHost struct {
	*memoryHost
	tape *recording
}

func (h recordedHost) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := h.memoryHost.Dial(ctx, addr)
	if err != nil || strings.HasSuffix(addr, ":7947") {
		return conn, err
	}
	s := &recordedStream{Conn: conn, to: netip.MustParseAddrPort(addr)}
	h.tape.mu.Lock()
	defer h.tape.mu.Unlock()
	h.tape.streams = append(h.tape.streams, s)
	return s, nil
}

func (h recordedHost) ListenPacket(ctx context.Context, addr string) (PacketConn, error) {
	conn, err := h.memoryHost.ListenPacket(ctx, addr)
	return recordedPackets{conn, h.tape}, err
}

type recordedPackets struct {
	PacketConn
	tape *recording
}

func (p recordedPackets) WriteToUDPAddrPort(b []byte, to netip.AddrPort) (int, error) {
	p.tape.mu.Lock()
	defer p.tape.mu.Unlock()
	p.tape.packets = append(p.tape.packets, memoryPacket{bytes.Clone(b), to})
	return p.PacketConn.WriteToUDPAddrPort(b, to)
}

// snapshot returns a copy of the recording so far.
func (r *recording) snapshot() *recording {
	r.mu.Lock()
	defer r.mu.Unlock()
	return &recording{packets: slices.Clone(r.packets), streams: slices.Clone(r.streams)}
}

// replay resends every recorded message to its original port on the host to.
func (r *recording) replay(t *testing.T, from *memoryHost, to string) {
	t.Helper()
	at := func(was netip.AddrPort) netip.AddrPort {
		return netip.AddrPortFrom(netip.MustParseAddr(to), was.Port())
	}
	udp := &memoryPackets{host: from, addr: from.own("0.0.0.0:1")}
	for _, p := range r.packets {
		_, _ = udp.WriteToUDPAddrPort(p.b, at(p.from))
		synctest.Wait()
	}
	for _, s := range r.streams {
		conn, err := from.Dial(t.Context(), at(s.to).String())
		if err != nil {
			t.Fatal(err)
		}
		writeIgnoringError(conn, []byte(s.sent.String()))
		readUntilClosed(conn)
		conn.Close()
	}
}

// impersonate listens on host's gossip port and responds to each connection with the next reply that was recorded at
// that address.
func (r *recording) impersonate(t *testing.T, host *memoryHost) {
	t.Helper()
	listener, err := host.Listen(t.Context(), "0.0.0.0:7946")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	streams := slices.DeleteFunc(slices.Clone(r.streams), func(s *recordedStream) bool { return s.to.String() != listener.Addr().String() })
	turn := 0
	go acceptAll(t.Context(), listener, func(conn net.Conn) {
		writeIgnoringError(conn, []byte(streams[turn%len(streams)].reply.String()))
		readUntilClosed(conn)
		conn.Close()
		turn++
	})
}

// start starts a node that is in both pools, and records its gossip.
func (r *recording) start(t *testing.T, host *memoryHost, region, seed string) testNode {
	t.Helper()
	return start(t, Options{
		Network: recordedHost{host, r}, Member: replication.Member{Region: region},
		GossipListen: "0.0.0.0:7946", LinkListen: "0.0.0.0:7947", WANListen: "0.0.0.0:7948",
		Join: []string{seed + ":7946"}, JoinWAN: []string{hosts[0] + ":7948"},
	})
}

// Replayed gossip revives neither a node nor a region, whether or not the receiver saw them die.
func TestReplayDoesNotReviveMembers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		network, tape := newMemoryNetwork(), new(recording)
		var nodes []testNode
		for _, ip := range hosts {
			nodes = append(nodes, tape.start(t, network.host(ip), "eu", hosts[0]))
			synctest.Sleep(time.Second)
		}
		remote := tape.start(t, network.host("10.0.2.1"), "us", "10.0.2.1")
		awaitBridges(t, nodes, []testNode{remote})
		recorded := tape.snapshot()
		survivor := nodes[0]
		_, _, _ = nodes[1].Close(), nodes[2].Stop(t.Context()), remote.Close()
		synctest.Sleep(longPartition)
		successor := tape.start(t, network.host(hosts[2]), "eu", hosts[0])
		synctest.Sleep(5 * time.Second)

		recorded.impersonate(t, network.host(hosts[1]))
		recorded.replay(t, network.host("10.0.0.9"), hosts[0])
		recorded.replay(t, network.host("10.0.0.9"), hosts[2])
		if survivor.members.list.NumMembers() == 2 || successor.wan.pool.list.NumMembers() == 2 {
			t.Fatal("memberlist ignored the recording, so the test proves nothing")
		}
		for range 100 {
			synctest.Sleep(200 * time.Millisecond)
			for _, n := range []testNode{survivor, successor} {
				s := n.Status()
				if len(s.Members) != 1 || len(s.WAN) != 1 || s.Core.Placement.Sites != 2 || len(s.Core.Regions[0].Bridges) != 0 {
					t.Fatalf("%d other members, %d in all regions, %d sites, %+v", len(s.Members), len(s.WAN), s.Core.Placement.Sites, s.Core.Regions)
				}
			}
		}
	})
}

// Replayed claims that a live node is suspect, dead or draining have no effect.
func TestReplayHarmsNoLiveNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		network, tape := newMemoryNetwork(), new(recording)
		var nodes []testNode
		for _, ip := range hosts {
			nodes = append(nodes, tape.start(t, network.host(ip), "eu", hosts[0]))
		}
		synctest.Sleep(5 * time.Second)
		nodes[2].SetState(replication.Draining)
		network.cut(hosts[:2], hosts[2:])
		synctest.Sleep(20 * time.Second)
		recorded := tape.snapshot()
		network.heal(hosts, hosts)
		for _, n := range nodes {
			n.SetState(replication.Active)
		}
		synctest.Sleep(convergeTime)
		for _, ip := range hosts {
			recorded.replay(t, network.host("10.0.0.9"), ip)
			for _, n := range nodes {
				if s := n.Status(); !linked(nodes...) || s.Core.Placement.Sites != 3 {
					t.Fatalf("%+v", s.Members)
				}
			}
		}
	})
}

// A node with an unreachable link port is still a member, so that operators can see the problem in the status.
func TestMemberNeedsNoLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) })
		network := newMemoryNetwork()
		a := start(t, Options{Network: network.host(hosts[0]), Member: replication.Member{Start: 2}})
		a.listener.Close()
		b := start(t, Options{Network: network.host(hosts[1]), Member: replication.Member{Start: 1}, Join: []string{a.addr()}})
		synctest.Sleep(time.Second)
		for _, n := range []testNode{a, b} {
			if s := n.Status(); len(s.Members) != 1 || s.Connections[0].Up {
				t.Errorf("%+v, %+v", s.Members, s.Connections)
			}
		}
	})
}

// A node that only others can reach counts as away, and becomes a member as soon as it responds.
func TestCandidateThatAnswersLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		nodes := startMemory(t, network)
		network.cut(hosts[2:], []string{"10.0.0.4"})
		newcomer := start(t, Options{Network: network.host("10.0.0.4"), Join: []string{nodes[0].addr()}})
		synctest.Sleep(10 * time.Second)
		if _, away := newcomer.Uncovered(); away != 1 || len(newcomer.Status().Members) != 2 {
			t.Errorf("%d away, %+v", away, newcomer.Status().Members)
		}
		network.heal(hosts[2:], []string{"10.0.0.4"})
		synctest.Sleep(maxChallengeDelay + time.Second)
		if !linked(append(nodes, newcomer)...) {
			t.Error("the newcomer is not linked after the network healed")
		}
	})
}

// heldMerge delays the end of each join until it is closed.
type heldMerge chan struct{}

func (h heldMerge) NotifyMerge([]*memberlist.Node) error {
	<-h
	return nil
}

// A peer can link with a newcomer whose join has not returned the members yet. The newcomer must not take that peer for
// the whole region.
func TestLinkBeforeTheJoinEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := newMemoryNetwork()
		nodes := startMemory(t, network)
		held := make(heldMerge)
		newcomer := start(t, Options{
			Network: network.host("10.0.0.4"), Join: []string{nodes[0].addr()},
			Member: replication.Member{Start: math.MaxUint64, State: replication.Joining},
			tune:   func(c *memberlist.Config) { c.Merge = held },
		})
		synctest.Sleep(50 * time.Millisecond) // too short for gossip to tell the other nodes
		if peers, members := newcomer.Core().Peers(), len(newcomer.Status().Members); peers != 1 || members != 0 {
			t.Errorf("got %d peers and %d members, want 1 and 0", peers, members)
		}
		if _, away := newcomer.Uncovered(); away == 0 {
			t.Error("the newcomer waits for no other node")
		}
		close(held)
		synctest.Sleep(5 * time.Second)
		if linked, away := newcomer.Uncovered(); linked != 0 || away != 0 {
			t.Errorf("after the join, the newcomer waits for %d linked nodes and %d others", linked, away)
		}
	})
}
