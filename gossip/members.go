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
	broadcastTimeout   = time.Second // how long to wait for the broadcast of an update or a departure

	// memberlist can drop an update that races with another of the same size, so each update is repeated for the
	// members that get no state over a link.
	reannouncements = 3
	reannounceAfter = 2 * time.Second // the delay of the first repetition, and the mean interval of the others

	// wanPushPull is the interval of full state exchanges in the WAN pool. It is short so that a bridge change spreads
	// soon even if both of its announcements were lost.
	wanPushPull = 15 * time.Second
)

// members tracks the processes in one memberlist pool: either the region's pool or the WAN pool.
type members struct {
	o          Options // options of this pool
	rejections *rejections
	changed    chan struct{} // signaled when this process or another member may have changed
	gate       *gate
	ring       *memberlist.Keyring
	admission  *admission // nil in the WAN pool, and without a shared database

	transport *transport // nil before open

	mu           sync.Mutex
	self         replication.Member
	others       map[string]replication.Member // live members, by name
	candidates   map[string]*candidate         // announced but not yet verified, by name
	rivals       map[string]rival              // by region name
	rejoin       *Rejoin
	began        time.Time                        // when rejoin was created
	seeds        map[string]map[string]joinResult // last join results, by seed and then by resolved address
	silentFrom   map[string]time.Time             // by seed, while it is being joined or is silent: from when it counts as silent
	list         *memberlist.Memberlist           // nil before start and after stop
	reannounceAt time.Time                        // when to repeat the last announcement
	repeatsLeft  int                              // how often it remains to be repeated
	stopped      bool                             // this process is leaving or has left

	challenges   sync.WaitGroup
	broadcasting chan struct{} // semaphore, held while this process broadcasts an update or its departure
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
		rivals:       make(map[string]rival),
		seeds:        make(map[string]map[string]joinResult),
		silentFrom:   make(map[string]time.Time),
	}, err
}

// open opens the gossip port and returns the address to advertise for it.
func (m *members) open(ctx context.Context) (addr netip.AddrPort, err error) {
	m.transport, err = openTransport(ctx, m.o, m.gate, m.rejections, m.state)
	if err != nil {
		return addr, err
	}
	return m.transport.address, nil
}

// state returns the member state of this process.
func (m *members) state() replication.MemberState {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.self.State
}

// port returns the name of the pool's gossip port for [ListenError].
func (m *members) port() string {
	if m.o.wanPool {
		return "wan"
	}
	return "gossip"
}

// setAddrs sets the link address, gossip address and name of this process, and validates its metadata.
func (m *members) setAddrs(link, gossip netip.AddrPort, name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.self.LinkAddr = link.String()
	m.self.GossipAddr = gossip.String()
	m.self.Name = name
	return checkMember(m.self)
}

// setWANAddr sets the address of this process in the WAN pool, and validates its metadata.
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
	c.Delegate, c.Events, c.Alive, c.Conflict, c.Merge = m, m, m, m, m
	if m.o.tune != nil {
		m.o.tune(c)
	}
	m.began = time.Now()
	m.rejoin = NewRejoin(m.self.GossipAddr, m.o.Join, rand.New(rand.NewPCG(m.self.Start, 0)))
	list, err := memberlist.Create(c)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = list
	return err
}

// leave announces that this process is leaving. It waits until the message has been broadcast, for at most a second.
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
	m.list = nil
	m.stopped = true
	clear(m.others)
	clear(m.candidates)
	m.mu.Unlock()
	defer m.challenges.Wait()
	switch {
	case list != nil:
		return list.Shutdown() // also closes the port
	case m.transport != nil:
		return m.transport.Shutdown()
	}
	return nil
}

// setState changes the member state of this process and waits up to a second for the broadcast.
func (m *members) setState(state replication.MemberState) {
	m.updateSelf(func(self *replication.Member) { self.State = state })
}

// setPeerState replaces the state that gossip has given for a member.
func (m *members) setPeerState(name string, state replication.MemberState) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if other, known := m.others[name]; known {
		other.State = state
		m.others[name] = other
		m.signal()
	}
}

// updateSelf applies change to the metadata of this process and waits up to a second for the broadcast. The
// announcement is repeated in the following seconds.
func (m *members) updateSelf(change func(self *replication.Member)) {
	m.mu.Lock()
	change(&m.self)
	m.reannounceAt = time.Now().Add(reannounceAfter)
	m.repeatsLeft = reannouncements
	m.mu.Unlock()
	m.signal()
	m.announce()
}

// takeReannouncementLocked reports whether the last announcement must be repeated now, and schedules the next repetition.
// The interval is random, or the updates of two nodes that changed together would race every time. m.mu must be held.
func (m *members) takeReannouncementLocked(now time.Time) bool {
	if m.repeatsLeft == 0 || now.Before(m.reannounceAt) {
		return false
	}
	m.repeatsLeft--
	m.reannounceAt = now.Add(reannounceAfter/2 + rand.N(reannounceAfter))
	return true
}

// announce broadcasts the metadata of this process and waits up to a second for the broadcast to finish.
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
		m.o.Logger.Debug("gossip: state change not broadcast yet; the next push/pull will carry it", "error", err)
	}
}

// all returns this process, and the other members sorted by name.
func (m *members) all() (self replication.Member, others []replication.Member) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, o := range m.others {
		others = append(others, o)
	}
	slices.SortFunc(others, func(a, b replication.Member) int { return bytes.Compare([]byte(a.Name), []byte(b.Name)) })
	return m.self, others
}

// find returns the pool's record of a process that has sent a hello, or other itself if there is no record. The hello
// proves that the process is alive, so a candidate is promoted to a member. find returns errConflict if the hello
// contradicts a known member, and errDatabase if the process has been refused.
func (m *members) find(other replication.Member) (replication.Member, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.conflictLocked(other); err != nil {
		return replication.Member{}, err
	}
	if m.admission != nil {
		if err := m.admission.checkRefused(other.Start); err != nil {
			return replication.Member{}, err
		}
	}
	m.promoteLocked(other.Name)
	known, found := m.others[other.Name]
	switch {
	case !found:
		return other, nil
	case known.Region != other.Region:
		return replication.Member{}, fmt.Errorf("%w: %s claims both region %q and region %q",
			errConflict, other.Name, known.Region, other.Region)
	}
	return known, nil
}

// byStart returns the member or candidate with the given start id.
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

// conflictLocked returns errConflict if a process with a different name has the same start id as other. m.mu must be
// held.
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
