package gossip

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"cartd/gossip/replication"
	"cartd/internal/base/retry"
)

// joinResult is the outcome of the last attempt to join an address.
type joinResult uint8

const (
	joinFailed joinResult = iota // or skipped, because a member is alive there
	joinSucceeded
	joinKeyRejected
	joinSilent // nothing responded, not even with a refusal
)

const (
	// silentAfter is how long a join may run before its address counts as silent. A refusal arrives sooner.
	silentAfter = 500 * time.Millisecond
	// retrySilentFor is how long after its start a process without members retries silent seeds at once.
	retrySilentFor = 10 * time.Second
)

// join resolves addr, which may yield several addresses, and joins each one that has no live member. If addr is a seed,
// it records the results.
func (m *members) join(ctx context.Context, addr string) {
	resolved, err := resolve(ctx, addr)
	if err != nil {
		m.o.Logger.Warn("gossip: cannot resolve a join address; will retry; if this persists, check DNS, --join and --join-wan",
			"addr", addr, "error", err)
	}
	isSeed := slices.Contains(m.o.Join, addr)
	if isSeed {
		m.beginSeed(addr)
	}

	// A name often lists dead addresses too, which must not delay the others.
	results := make([]joinResult, len(resolved))
	slots := make(chan struct{}, maxConcurrentJoins)
	var joins sync.WaitGroup
	for i, r := range resolved {
		slots <- struct{}{}
		joins.Go(func() {
			defer func() { <-slots }()
			results[i] = m.joinAt(r.String(), isSeed)
		})
	}
	joins.Wait()

	if isSeed {
		m.finishSeed(addr, resolved, results)
	}
}

// beginSeed records that the addresses of a seed are being joined.
func (m *members) beginSeed(seed string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, silent := m.silentFrom[seed]; !silent {
		m.silentFrom[seed] = time.Now().Add(silentAfter)
	}
}

// finishSeed records the result for each address of a seed. A new process that has no member yet retries a silent
// seed at once, because a new pod may get its network only after a few seconds.
func (m *members) finishSeed(seed string, resolved []netip.AddrPort, results []joinResult) {
	attempts := make(map[string]joinResult, len(resolved))
	for i, r := range resolved {
		attempts[r.String()] = results[i]
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.seeds[seed] = attempts
	if !slices.Contains(results, joinSilent) {
		delete(m.silentFrom, seed)
		return
	}

	m.silentFrom[seed] = time.Now()
	seeksFirstPeer := !m.o.wanPool && len(m.others) == 0 && time.Since(m.began) < retrySilentFor
	if seeksFirstPeer {
		m.rejoin.retry(seed)
	}
}

// HasSilentSeed reports whether an address from [Options.Join] has neither accepted nor refused the latest join. A node may be
// running there.
func (n *Node) HasSilentSeed() bool {
	m := n.members
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, from := range m.silentFrom {
		if !time.Now().Before(from) {
			return true
		}
	}
	return false
}

func (m *members) joinAt(addr string, isSeed bool) joinResult {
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
	case strings.Contains(err.Error(), errKeyRejected.Error()): // memberlist does not wrap errors, so only the text survives
		if isSeed {
			m.o.Logger.Warn("gossip: another node rejected this node's cluster key; "+
				"if it belongs to this installation, give both nodes the same keys; otherwise correct --join or --join-wan", "by", addr)
		} else {
			m.o.Logger.Warn("gossip: another node rejected this node's cluster key; "+
				"it has a former member's address and may belong to another installation, which must keep its own key", "by", addr)
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		m.rejoin.stopQuickRetries(addr) // this is no partition, and each retry would log the warning again
		return joinKeyRejected
	case m.admission != nil && strings.Contains(err.Error(), errDatabase.Error()):
		m.forgetLost(addr)
		if isSeed {
			m.admission.markSeeds(err)
		}
	}
	m.o.Logger.Debug("gossip: join failed; will retry", "addr", addr, "error", err)
	if isSilence(err) {
		return joinSilent
	}
	return joinFailed
}

// isSilence reports whether a join timed out, or found no host at its address. Only the error's text is available.
func isSilence(err error) bool {
	return slices.ContainsFunc([]error{os.ErrDeadlineExceeded, context.DeadlineExceeded, syscall.EHOSTUNREACH}, func(cause error) bool {
		return strings.Contains(err.Error(), cause.Error())
	})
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

// resolve returns the IP addresses and port for addr, which has the form host:port.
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

// RefusedBy returns the addresses from [Options.Join] at which an active node rejected this node's key. It returns nil
// if this node has an active member as a peer. A rejected node should not serve, because it would be cut off from its
// region.
func (n *Node) RefusedBy() (addrs []string) {
	m := n.members
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hasActiveMemberLocked() {
		return nil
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

// hasActiveMemberLocked reports whether any other member is active. m.mu must be held.
func (m *members) hasActiveMemberLocked() bool {
	for _, other := range m.others {
		if other.State == replication.Active {
			return true
		}
	}
	return false
}

// triedAllSeedsLocked reports whether each seed has been tried, or needs no join. m.mu must be held.
func (m *members) triedAllSeedsLocked() bool {
	untried := func(seed string) bool { return m.seeds[seed] == nil && m.rejoin.Missing(seed) }
	return !slices.ContainsFunc(m.o.Join, untried)
}

// staleSeeds reports whether every seed has been tried and none of them leads to a remote region.
func (m *members) staleSeeds() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.triedAllSeedsLocked() {
		return false
	}

	attempts := make(map[string]joinResult)
	for _, seed := range m.o.Join {
		attempts[seed] = joinFailed
		maps.Copy(attempts, m.seeds[seed])
	}
	for _, other := range m.others {
		if _, seed := attempts[other.GossipAddr]; seed && other.Region != m.self.Region {
			return false
		}
		delete(attempts, other.GossipAddr)
	}
	// An address that responds but is not a member's own may be a load balancer in front of members, so it is not
	// stale.
	return len(m.o.Join) > 0 && !slices.Contains(slices.Collect(maps.Values(attempts)), joinSucceeded)
}

// setExtraSeeds sets the addresses to join in addition to the configured seeds.
func (m *members) setExtraSeeds(addrs []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.rejoin.Name(addrs)
}

// rejoinUntil joins the addresses that are due, and repeats this process's last announcement, until ctx is done.
//
// A join can hang on a dead address, so the loop never waits for one. Each address has at most one join in flight. Regular
// rounds run maxConcurrentJoins joins at a time. Quick retries, of which there are at most maxLost, bypass that limit so that dead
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
			_, busy := inFlight.LoadOrStore(addr, true)
			switch {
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
		if m.takeReannouncementLocked(now) {
			joins.Go(m.announce)
		}
		m.mu.Unlock()
		if !retry.Sleep(ctx, 200*time.Millisecond) {
			return
		}
	}
}
