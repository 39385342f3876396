package node

import (
	"context"
	"time"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/sqlite"
	"cartd/gossip"
	"cartd/internal/base/program"
	"cartd/internal/ops/status"
)

// Status reads the node.
func (n *Node) Status() *status.Document {
	z := &status.Document{Version: program.ThisBuild().Short(), Time: time.Now(), Members: []status.Member{}, Links: []status.Link{}}
	z.Checks, z.Ready = n.allChecks()
	if !n.serving.Load() {
		return z
	}
	z.Streams, z.Customers, z.Checkout = n.streams.Load(), n.customers.status(), n.checkoutStatus()
	z.Files = make(map[string]status.File, len(n.files))
	for flag, w := range n.files {
		z.Files[flag] = w.Status()
	}
	carts := n.service.Stats()
	fillCarts(z, carts, n.service.Indexed())
	fillStore(z, n.store, n.storedIn)
	if z.Store != nil { // of a kind that it knows
		fillCommits(z, carts)
		if n.config.usesDataDir() {
			z.Store.Disk = diskOf(n.config.DataDir)
		}
	}
	if n.region != nil {
		region := n.region.Status()
		fillCluster(z, region, n.config.Cluster.Tolerate)
		for i, l := range region.Core.Links {
			z.Links[i].Covered = n.region.Core().Covered(l.Start)
		}
		fillLags(z, carts.Abroad)
		z.Wire = n.region.Wire()
		z.Abroad, z.WANSeeds = n.region.Core().Abroad(), len(n.config.Cluster.JoinWAN)
		z.AwaitsRegions, z.RecalledRegions = n.region.Core().AwaitsRegions(), n.region.Core().Recalled()
		z.Durability = n.durabilityStatus()
		z.Forwards.ForOthers = n.forwards.forOthers.Load()
		offset, bad := n.region.Core().ClockSkew()
		z.Clock = status.Clock{Offset: offset.Seconds(), Bad: bad}
		n.tracker.AddDurations(z)
	}
	return z
}

// durabilityStatus describes --durability, or returns nil if it names no regions.
func (n *Node) durabilityStatus() *status.Durability {
	configured := n.config.Durability
	if configured.Regions() == 0 {
		return nil
	}
	effective := n.service.EffectiveDurability(configured)
	regions := effective.Regions()
	if regions < 0 {
		regions = n.region.Core().Regions()
	}
	return &status.Durability{Configured: configured.String(), Effective: effective.String(), Regions: regions}
}

// track has the node look at its own status until ctx is done.
func (n *Node) track(ctx context.Context) {
	ticker := time.NewTicker(status.ObserveEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			n.tracker.Observe(n.Status())
		case <-ctx.Done():
			return
		}
	}
}

// byClockOf returns when something was by the clock as it is now, which may have been set since.
func byClockOf(z *status.Document, t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return z.Time.Add(t.Sub(z.Time))
}

// textOf returns what an error says, or "" for none.
func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func fillCarts(z *status.Document, s cart.Stats, indexed bool) {
	z.Carts = &status.Carts{
		Resident:        s.Resident,
		MemoryBytes:     s.Memory,
		Evicted:         s.Evicted,
		Unsaved:         s.Unsaved,
		OldestUnsaved:   s.OldestUnsaved.Seconds(),
		UnderReplicated: s.UnderReplicated,
		FlushPause:      s.FlushPause.Seconds(),
		Indexed:         indexed,
		Repeated:        s.Repeated,
		Retained:        status.Retained(s.Retained),

		AckedByPeers:    s.AckedByPeers,
		AckedByDatabase: s.AckedByDatabase,
		NotDurable:      s.NotDurable,
		Hedges:          s.Hedges,
		AskedAbroad:     s.AskedAbroad,
	}
	z.Refused.Payloads = map[string]int64{
		"malformed":   s.Refused.Malformed,
		"too-new":     s.Refused.TooNew,
		"over-memory": s.Refused.OverMemory,
		"expired":     s.Refused.Expired,
	}
}

func fillStore(z *status.Document, store cart.Store, at string) {
	switch store := store.(type) {
	case *postgres.Store:
		s := store.Stats()
		z.Store = &status.Store{
			Kind: "postgres", At: at, Reachable: s.Reachable, AwaySince: byClockOf(z, s.AwaySince), Outages: s.Outages,
			Commits: s.Commits, Changes: s.Changes, Conflicts: s.Conflicts, Fragments: s.Fragments,
			LastBatch: s.LastBatch, LastCommit: s.LastCommit.Seconds(), Damaged: s.Damaged, Newer: s.Newer,
			Connections: s.Writers.Used + s.Readers.Used, EmptiedSince: store.Landmarks().Emptied, Size: store.Size(),
			LastError: textOf(s.LastError), Unlisted: textOf(s.Unlisted),
		}
	case *sqlite.Store:
		s := store.Stats()
		z.Store = &status.Store{
			Kind: "sqlite", At: at, Reachable: true,
			Commits: s.Commits, Changes: s.Changes,
			LastBatch: s.LastBatch, LastCommit: s.LastCommit.Seconds(), Damaged: s.Damaged, Newer: s.Newer,
			Pending: s.Pending, Journal: s.JournalBytes, Size: store.Size(),
		}
	}
}

// fillCommits tells how the store takes what it is given.
func fillCommits(z *status.Document, s cart.Stats) {
	z.Store.Latencies = s.Commits
	z.Store.Recovering = s.Recovering
	z.Store.Damaged += s.Incomplete
	z.Store.StalledSince = s.StalledSince
	if s.StalledBy != nil {
		z.Store.StalledBy = s.StalledBy.Error()
	}
	z.Store.RefusedCarts = s.RefusedCarts
	if s.RefusedBy != nil {
		z.Store.RefusedBy = s.RefusedBy.Error()
	}
}

func fillCluster(z *status.Document, s gossip.NodeStatus, needed int) {
	self := memberStatusOf(s.Self)
	z.Node = &self
	for _, m := range s.Members {
		z.Members = append(z.Members, memberStatusOf(m))
	}
	connections := make(map[uint64]gossip.ConnectionStatus)
	for _, c := range s.Connections {
		c.Since = byClockOf(z, c.Since)
		connections[c.Start] = c
	}
	z.Needed, z.Outdated = needed, outdated(s)
	for _, l := range s.Core.Links {
		z.Links = append(z.Links, linkStatusOf(l, connections[l.Start]))
		if l.Up && !l.Draining {
			z.Linked++
		}
	}
	z.WANAddress, z.WANStrays = s.WANAddr, s.Strays
	z.WANSeedsStale, z.ForgottenRegions = s.StaleSeeds, s.Core.Forgotten
	for _, m := range s.WAN {
		z.WANMembers = append(z.WANMembers, memberStatusOf(m))
	}
	for _, r := range s.Core.Regions {
		region := status.Region{
			Region: r.Region, Reachable: r.Reachable, Since: byClockOf(z, r.Since), Via: r.Via, RoundTrip: r.RoundTrip.Seconds(),
			Sites: r.Sites, Processes: r.Processes, NeedSync: r.NeedSync, Repairing: r.Repairing, OwedStates: r.OwedStates,
			Crossings: r.Crossings, Repairs: r.Repairs, Unfilled: r.Unfilled, Divided: r.Divided, Bridges: []status.Link{},
		}
		region.Crossings.LastDropped = byClockOf(z, r.Crossings.LastDropped)
		for _, l := range r.Bridges {
			region.Bridges = append(region.Bridges, linkStatusOf(l, connections[l.Start]))
		}
		z.Regions = append(z.Regions, region)
	}
	z.Refused.Network, z.Refused.NetworkLast, z.Refused.Crossings = s.Refused, byClockOf(z, s.RefusedAt), s.Core.RefusedCrossings
	z.Counters = s.Core.Counters
	p := s.Core.Placement
	z.Slots = &status.Slots{Sites: p.Sites, Own: p.Own, Held: p.Held, UnderReplicated: p.Short, Gained: p.Gained, Lost: p.Lost}
	z.Forwards.Forwarded, z.Forwards.TakenOver, z.Forwards.Unheeded = p.Forwarded, p.TakenOver, p.Unheeded
}

// fillLags tells how old what arrived from other regions was.
func fillLags(z *status.Document, by map[string]cart.Lag) {
	for i := range z.Regions {
		r := &z.Regions[i]
		lag := by[r.Region]
		r.Lag, r.Lags = lag.Recent.Seconds(), lag.Latencies
	}
}

// outdated names who keeps what is new from being used.
func outdated(s gossip.NodeStatus) (names []string) {
	for _, name := range s.Core.Outdated {
		names = append(names, status.ShortName(name))
	}
	for _, r := range s.Core.Regions {
		if r.Wire >= gossip.MaxWire {
			continue
		}
		before := len(names)
		for _, m := range s.WAN {
			if m.Region == r.Region && m.MaxWire < gossip.MaxWire {
				names = append(names, status.ShortName(m.Name)+" in "+r.Region)
			}
		}
		if len(names) == before {
			names = append(names, "region "+r.Region)
		}
	}
	return names
}

func memberStatusOf(m gossip.Member) status.Member {
	return status.Member{
		Name:          m.Name,
		StartID:       status.StartID(m.Start),
		Region:        m.Region,
		Zone:          m.Zone,
		State:         status.StateName(m.State),
		GossipAddress: m.GossipAddr,
		LinkAddress:   m.LinkAddr,
		APIAddress:    m.APIAddr,
		WireMin:       m.MinWire,
		WireMax:       m.MaxWire,
		Keys:          status.Fingerprints(m.Keys),
		Bridge:        m.Bridge,
	}
}

func linkStatusOf(l gossip.LinkStatus, c gossip.ConnectionStatus) status.Link {
	z := status.Link{
		Peer:          l.Peer,
		StartID:       status.StartID(l.Start),
		Up:            l.Up,
		Draining:      l.Draining,
		Since:         c.Since,
		Key:           c.Key,
		Dialled:       c.Dialled,
		Failures:      c.Failures,
		LastError:     l.LastError,
		RoundTrip:     l.RoundTrip.Seconds(),
		BacklogItems:  l.BacklogItems,
		BacklogBytes:  l.BacklogBytes,
		Lag:           l.Lag.Seconds(),
		UnackedFrames: l.UnackedFrames,
		UnackedBytes:  l.UnackedBytes,
		OwedStates:    l.OwedStates,
		NeedsSync:     l.NeedsSync,
		Repairing:     l.Repairing,
		ClockOffset:   l.ClockOffset.Seconds(),
		Counters:      l.Counters,
	}
	if !l.Up && c.Error != "" {
		z.LastError = c.Error // why there is no link is the newer news
	}
	return z
}
