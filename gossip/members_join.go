package gossip

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
)

// attempt is how the last join at an address went.
type joinResult uint8

const (
	joinFailed joinResult = iota // or not made, since a process there was known
	joinSucceeded
	joinKeyRejected
)

// join joins what stands behind an address, which may be a name of many, but for those that are alive.
func (m *members) join(ctx context.Context, addr string) {
	resolved, err := resolve(ctx, addr)
	if err != nil {
		m.o.Logger.Warn("gossip: cannot resolve a join address; will retry", "addr", addr, "error", err)
	}
	attempts := make(map[string]joinResult, len(resolved))
	for _, r := range resolved {
		attempts[r.String()] = m.joinAt(r.String())
	}
	if slices.Contains(m.o.Join, addr) {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.seeds[addr] = attempts
	}
}

func (m *members) joinAt(addr string) joinResult {
	m.mu.Lock()
	missing, list := m.rejoin.Missing(addr), m.list
	m.mu.Unlock()
	if !missing || list == nil {
		return joinFailed
	}
	_, err := list.Join([]string{addr})
	if err == nil && m.isStillDead(addr) {
		// memberlist ignores a node that it has declared dead until the node refutes that. The node learned of its death from
		// the first push/pull, but only after it had sent its reply. A second one fetches the refutation.
		_, err = list.Join([]string{addr})
	}
	switch {
	case err == nil:
		return joinSucceeded
	case strings.Contains(err.Error(), errKeyRejected.Error()): // memberlist keeps the text alone
		m.o.Logger.Warn("gossip: another node rejected this node's cluster key; give all nodes the same keys", "by", addr)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.rejoin.stopQuickRetries(addr) // this is no partition, and each retry would log the warning again
		return joinKeyRejected
	}
	m.o.Logger.Debug("gossip: join failed; will retry", "addr", addr, "error", err)
	return joinFailed
}

// isStillDead reports whether addr was lost recently and memberlist has not announced a process there since.
func (m *members) isStillDead(addr string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for other := range m.eachAnnouncedLocked {
		if other.GossipAddr == addr {
			return false
		}
	}
	return m.rejoin.hasQuickRetries(addr)
}

// resolve returns the addresses of host:port.
func resolve(ctx context.Context, addr string) (resolved []netip.AddrPort, err error) {
	if a, err := netip.ParseAddrPort(addr); err == nil {
		return []netip.AddrPort{a}, nil
	}
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	for _, ip := range ips {
		resolved = append(resolved, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
	}
	return resolved, err
}

// RefusedBy returns where active nodes of [Options.Join] refuse the key of this one, unless it has met an active one that
// takes it. Such a node would serve apart from its region.
func (n *Node) RefusedBy() (addrs []string) {
	m := n.members
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, other := range m.others {
		if other.State == replication.Active {
			return nil
		}
	}
	for _, attempts := range m.seeds {
		for addr, a := range attempts {
			if a == joinKeyRejected && m.rejoin.Missing(addr) {
				addrs = append(addrs, addr)
			}
		}
	}
	slices.Sort(addrs)
	return slices.Compact(addrs)
}

// staleSeeds reports whether all seeds were tried, and none leads to another region.
func (m *members) staleSeeds() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	attempts := make(map[string]joinResult)
	for _, seed := range m.o.Join {
		if m.seeds[seed] == nil && m.rejoin.Missing(seed) {
			return false
		}
		attempts[seed] = joinFailed
		maps.Copy(attempts, m.seeds[seed])
	}
	for _, other := range m.others {
		if _, seed := attempts[other.GossipAddr]; seed && other.Region != m.self.Region {
			return false
		}
		delete(attempts, other.GossipAddr)
	}
	// Who answers and is no member stands before some, as a load balancer does.
	return len(m.o.Join) > 0 && !slices.Contains(slices.Collect(maps.Values(attempts)), joinSucceeded)
}

// joinToo makes the addresses those to join beside those of the options.
func (m *members) setExtraSeeds(addrs []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rejoin.Name(addrs)
}

// rejoinUntil joins the addresses that are due, and repeats this process's last announcement, until ctx is done.
//
// A join can hang on a dead address, so the loop never waits for one. Each address has at most one join in flight. Regular
// rounds run joinsAtOnce joins at a time. Quick retries, of which there are at most maxLost, bypass that limit so that dead
// seeds cannot delay them.
func (m *members) rejoinUntil(ctx context.Context) {
	var joins sync.WaitGroup
	defer joins.Wait()
	slots := make(chan struct{}, maxConcurrentJoins)
	var inFlight sync.Map // by address
	join := func(addr string) {
		defer inFlight.Delete(addr)
		m.join(ctx, addr)
	}
	joinInOrder := func(addrs []string) {
		for _, addr := range addrs {
			select {
			case slots <- struct{}{}:
			case <-ctx.Done():
				return
			}
			joins.Go(func() {
				defer func() { <-slots }()
				join(addr)
			})
		}
	}
	for {
		m.mu.Lock()
		now := time.Now()
		var round []string
		for _, addr := range m.rejoin.Due(now) {
			switch _, busy := inFlight.LoadOrStore(addr, true); {
			case busy:
			case m.rejoin.hasQuickRetries(addr):
				joins.Go(func() { join(addr) })
			default:
				round = append(round, addr)
			}
		}
		if len(round) > 0 {
			joins.Go(func() { joinInOrder(round) })
		}
		if !m.reannounceAt.IsZero() && !now.Before(m.reannounceAt) {
			m.reannounceAt = time.Time{}
			joins.Go(m.announce)
		}
		m.mu.Unlock()
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return
		}
	}
}
