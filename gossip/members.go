package gossip

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"cartd/gossip/replication"

	"github.com/hashicorp/memberlist"
)

const (
	maxConcurrentJoins = 16
	broadcastTimeout   = time.Second     // how long a node waits until it has told somebody that it changed, or leaves
	reannounceAfter    = 2 * time.Second // after it has told: memberlist loses an update when others of its size come at a bad moment

	// wanPushPull is how often a node compares what it knows of all regions with another one, for who is a bridge is to be
	// known soon where both tellings were lost.
	wanPushPull = 15 * time.Second
)

// members are the processes of a pool, the region or all regions, as memberlist knows them.
type members struct {
	o          Options // those of the pool
	rejections *rejections
	changed    chan struct{} // receives when this process or others may have changed
	gate       *gate
	ring       *memberlist.Keyring

	transport *transport // nil before open

	mu           sync.Mutex
	self         replication.Member
	others       map[string]replication.Member // those alive, by name
	candidates   map[string]*candidate         // those said to be, by name: see members_challenge.go
	rejoin       *Rejoin
	seeds        map[string]map[string]joinResult // of each that was tried, by the addresses that it stands for
	list         *memberlist.Memberlist           // nil before start and after stop
	reannounceAt time.Time                        // when this process is to tell of itself again; zero if it is not
	stopped      bool                             // it leaves, or has left

	challenges   sync.WaitGroup
	broadcasting chan struct{} // has one while this process tells of itself
}

func newMembers(o Options, rejected *rejections) (*members, error) {
	gate, err := newGate(o.Keys, o.Label)
	if err != nil {
		return nil, err
	}
	secrets := o.Keys.gossipSecrets()
	ring, err := memberlist.NewKeyring(secrets, secrets[0])
	return &members{
		o:            o,
		rejections:   rejected,
		changed:      make(chan struct{}, 1),
		broadcasting: make(chan struct{}, 1),
		gate:         gate,
		ring:         ring,
		self:         o.Member,
		others:       make(map[string]replication.Member),
		candidates:   make(map[string]*candidate),
		seeds:        make(map[string]map[string]joinResult),
	}, err
}

// open opens the gossip port, behind the gate, and returns the address that others reach it at.
func (m *members) open(ctx context.Context) (addr netip.AddrPort, err error) {
	if m.transport, err = openTransport(ctx, m.o, m.gate, m.rejections, m.state); err != nil {
		return addr, err
	}
	return m.transport.address, nil
}

// state returns that of this process.
func (m *members) state() replication.MemberState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.self.State
}

// port names the gossip port, as ListenError does.
func (m *members) port() string {
	if m.o.wanPool {
		return "wan"
	}
	return "gossip"
}

// place says where this process is, and what it is called.
func (m *members) setAddrs(link, gossip netip.AddrPort, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.self.LinkAddr, m.self.GossipAddr, m.self.Name = link.String(), gossip.String(), name
	return checkMember(m.self)
}

// placeWAN says where this process is in the pool of all regions.
func (m *members) setWANAddr(gossip netip.AddrPort) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.self.WANAddr = netip.AddrPortFrom(gossip.Addr().Unmap().WithZone(""), gossip.Port()).String()
	return checkMember(m.self)
}

// start starts memberlist on the gossip port.
func (m *members) start() error {
	c := memberlist.DefaultLANConfig()
	if m.o.wanPool {
		c = memberlist.DefaultWANConfig()
		c.PushPullInterval = wanPushPull
	}
	c.Name = m.self.Name
	c.Transport = m.transport
	c.Label = m.o.Label
	c.Keyring = m.ring
	c.GossipVerifyIncoming = true
	c.GossipVerifyOutgoing = true
	c.EnableCompression = false
	c.Logger = log.New(gossipLog{m.o.Logger}, "", 0)
	c.Delegate, c.Events, c.Alive, c.Conflict = m, m, m, m
	if m.o.tune != nil {
		m.o.tune(c)
	}
	m.rejoin = NewRejoin(m.self.GossipAddr, m.o.Join, rand.New(rand.NewPCG(m.self.Start, 0)))
	list, err := memberlist.Create(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = list
	return err
}

// leave tells the others that this process goes, and returns when one of them knows, or after a second.
func (m *members) leave(ctx context.Context) error {
	timeout := broadcastTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline))
	}
	m.broadcasting <- struct{}{}
	defer func() { <-m.broadcasting }()
	m.mu.Lock()
	list := m.list
	m.stopped = true
	m.mu.Unlock()
	if list == nil || timeout <= 0 {
		return ctx.Err()
	}
	return list.Leave(timeout)
}

// stop stops memberlist and closes the gossip port.
func (m *members) stop() error {
	m.mu.Lock()
	list := m.list
	m.list, m.stopped = nil, true
	clear(m.others)
	clear(m.candidates)
	m.mu.Unlock()
	defer m.challenges.Wait()
	switch {
	case list != nil:
		return list.Shutdown() // which closes the port
	case m.transport != nil:
		return m.transport.Shutdown()
	}
	return nil
}

// setState changes the state of this process and returns when another one knows, or after a second.
func (m *members) setState(state replication.MemberState) {
	m.updateSelf(func(self *replication.Member) { self.State = state })
}

// tell changes what this process tells of itself and returns when another one knows, or after a second.
func (m *members) updateSelf(change func(self *replication.Member)) {
	m.mu.Lock()
	change(&m.self)
	m.reannounceAt = time.Now().Add(reannounceAfter)
	m.mu.Unlock()
	m.signal()
	m.announce()
}

// announce tells of this process and returns when another one knows, or after a second.
func (m *members) announce() {
	m.broadcasting <- struct{}{}
	defer func() { <-m.broadcasting }()
	m.mu.Lock()
	list, stopped := m.list, m.stopped
	m.mu.Unlock()
	if list == nil || stopped {
		return
	}
	if err := list.UpdateNode(broadcastTimeout); err != nil {
		m.o.Logger.Debug("gossip: state change not broadcast yet; the next push/pull will carry it", "error", err) // the next push/pull tells
	}
}

// all returns this process and the others, sorted by name.
func (m *members) all() (self replication.Member, others []replication.Member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.others {
		others = append(others, o)
	}
	slices.SortFunc(others, func(a, b replication.Member) int { return bytes.Compare([]byte(a.Name), []byte(b.Name)) })
	return m.self, others
}

// find returns what is known of a process that has introduced itself on a link, and is alive therefore, or errConflict.
func (m *members) find(other replication.Member) (replication.Member, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.conflictLocked(other); err != nil {
		return replication.Member{}, err
	}
	m.promoteLocked(other.Name)
	known, found := m.others[other.Name]
	switch {
	case !found:
		return other, nil
	case known.Region != other.Region:
		return replication.Member{}, fmt.Errorf("%w: %s claims both region %q and region %q", errConflict, other.Name, known.Region, other.Region)
	}
	return known, nil
}

// byStart returns the other process of a start id, if it is said to be alive.
func (m *members) byStart(start uint64) (replication.Member, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for o := range m.eachAnnouncedLocked {
		if o.Start == start {
			return o, true
		}
	}
	return replication.Member{}, false
}

// conflict returns errConflict if another process has the start id. The mutex is held.
func (m *members) conflictLocked(other replication.Member) error {
	taken := ""
	if m.self.Start == other.Start {
		taken = m.self.Name
	}
	for o := range m.eachAnnouncedLocked {
		if o.Start == other.Start {
			taken = o.Name
		}
	}
	if taken == "" || taken == other.Name {
		return nil
	}
	return fmt.Errorf("%w: %s and %s", errConflict, taken, other.Name)
}

var errConflict = errors.New("two processes have the same start id (was a running machine cloned? restart one of them)")

func (m *members) signal() { poke(m.changed) }
