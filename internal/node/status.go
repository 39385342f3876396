package node

import (
	"context"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"cartd/cart"
	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/base/program"
	"cartd/internal/ops/status"
)

// Status returns a snapshot of the node's state, as served at /debug/cluster.
func (n *Node) Status() *status.Document {
	doc := &status.Document{Version: program.ThisBuild().Short(), Time: time.Now(), Members: []status.Member{}, Links: []status.Link{}}
	doc.Checks, doc.Ready = n.allChecks()
	if !n.serving.Load() {
		return doc
	}
	doc.Streams, doc.Customers, doc.Checkout = n.streams.Load(), n.customers.status(), n.checkoutStatus()
	doc.Pricing = n.pricingStatus(doc)
	doc.Overload = n.overloadStatus(doc)
	doc.Pools = n.poolStatus(doc)
	doc.SecondPrimaries = n.secondPrimaries()
	doc.AwaitingMigration = n.awaitingMigration()
	doc.SharedAddress = n.sharedAddress.status(doc)
	doc.UntrustedProxy = n.untrustedProxy.status(doc)
	doc.Files = make(map[string]status.File, len(n.files))
	for flag, w := range n.files {
		doc.Files[flag] = w.Status()
	}
	carts := n.service.Stats()
	fillCarts(doc, carts, n.service.Indexed())
	doc.Audit = auditStatus(n.service.Audit())
	n.fillStore(doc)
	if doc.Store != nil { // nil if a hook has wrapped the store
		fillCommits(doc, carts)
		doc.Store.Standby = n.standbyStatus()
		if own := n.customers.own; own != nil && own.mayBeLost() {
			doc.Store.Recovering = true
		}
		if n.config.usesDataDir() {
			doc.Store.Disk = diskUsage(n.config.DataDir)
			doc.Store.DiskError = errorText(n.ledgerDiskErr())
		}
	}
	if n.region != nil {
		region := n.region.Status()
		fillCluster(doc, region, n.config.Cluster.Tolerate)
		for i, l := range region.Core.Links {
			doc.Links[i].Covered = n.region.Core().Covered(l.Start)
		}
		fillDatabases(doc, n.region.Databases())
		fillLags(doc, carts.Abroad)
		fillPulls(doc, n.service.PullStatus())
		doc.ChangeLog = n.changeLogStatus()
		doc.Wire = n.region.Wire()
		doc.Abroad, doc.WANSeeds = n.region.Core().Abroad(), len(n.config.Cluster.JoinWAN)
		doc.AwaitsRegions, doc.RecalledRegions = n.region.Core().AwaitsRegions(), n.region.Core().Recalled()
		otherRegions := len(doc.Regions) + len(doc.RecalledRegions) + len(doc.ForgottenRegions)
		doc.RanAlone = doc.WANSeeds > 0 && otherRegions == 0 && !doc.AwaitsRegions
		doc.Durability = n.durabilityStatus()
		doc.Zones = &status.Zones{Required: n.config.Durability.NeedsZones(), Replicas: n.config.Cluster.Replicas}
		if n.hasLocalStores() {
			doc.Departures = n.reviewHandovers(doc)
		}
		doc.Forwards.ForOthers = n.forwards.received.Load()
		offset, bad := n.region.Core().ClockSkew()
		doc.Clock = status.Clock{Offset: offset.Seconds(), Bad: bad}
		n.tracker.AddDurations(doc)
	}
	return doc
}

// standbyStatus returns nil unless this node is in a cluster and uses PostgreSQL.
func (n *Node) standbyStatus() *status.Standby {
	if n.database == nil || n.region == nil {
		return nil
	}
	address, listed, err := n.database.Standby()
	return &status.Standby{Listed: listed, Address: address, WhyNot: errorText(err)}
}

// durabilityStatus returns the configured and the effective --durability, or nil if that setting does not involve
// regions.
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

// track periodically passes the node's status to the tracker, which reports how long a condition has lasted, and to
// the count of lost nodes. It returns when ctx is done.
func (n *Node) track(ctx context.Context) {
	ticker := time.NewTicker(status.ObserveEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			doc := n.Status()
			n.tracker.Observe(doc)
			n.losses.Observe(doc)
		case <-ctx.Done():
			return
		}
	}
}

// adjustToClock converts t to the wall clock as of doc.Time, using the monotonic time between the two. This keeps the
// age of t correct if the wall clock was set in between.
func adjustToClock(doc *status.Document, t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return doc.Time.Add(t.Sub(doc.Time))
}

// errorText returns the message of err, or "" if err is nil.
func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func fillCarts(doc *status.Document, s cart.Stats, indexed bool) {
	doc.Carts = &status.Carts{
		Resident:        s.Resident,
		MemoryBytes:     s.Memory,
		MemoryFull:      s.MemoryFull,
		Evicted:         s.Evicted,
		Unsaved:         s.Unsaved,
		OldestUnsaved:   s.OldestUnsaved.Seconds(),
		UnderReplicated: s.UnderReplicated,
		FlushPause:      s.FlushPause.Seconds(),
		Indexed:         indexed,
		Repeated:        s.Repeated,
		PendingReviews:  s.PendingReviews,
		Retained:        status.Retained(s.Retained),
		Searches:        status.Searches(s.Searches),

		AckedByPeers:    s.AckedByPeers,
		AckedByDatabase: s.AckedByDatabase,
		NotDurable:      s.NotDurable,
		Hedges:          s.Hedges,
		AskedAbroad:     s.AskedAbroad,
	}
	doc.Refused.Payloads = map[string]int64{
		"malformed":   s.Refused.Malformed,
		"too-new":     s.Refused.TooNew,
		"over-memory": s.Refused.OverMemory,
		"expired":     s.Refused.Expired,
	}
}

func (n *Node) fillStore(doc *status.Document) {
	if db := n.database; db != nil {
		s := db.Stats()
		doc.Store = &status.Store{
			Kind: "postgres", At: n.storeLocation, Reachable: s.Reachable, AwaySince: adjustToClock(doc, s.AwaySince), Outages: s.Outages,
			Commits: s.Commits, Changes: s.Changes, Conflicts: s.Conflicts, Fragments: s.Fragments,
			LastBatch: s.LastBatch, LastCommit: s.LastCommit.Seconds(), Damaged: s.Damaged, Newer: s.Newer,
			Connections: s.Writers.Used + s.Readers.Used, EmptiedSince: db.Landmarks().Emptied, Size: db.Size(),
			LastError: errorText(s.LastError), Unlisted: errorText(s.Unlisted),
		}
		return
	}

	s := n.localStore.Stats()
	doc.Store = &status.Store{
		Kind: "sqlite", At: n.storeLocation, Reachable: true,
		Commits: s.Commits, Changes: s.Changes,
		LastBatch: s.LastBatch, LastCommit: s.LastCommit.Seconds(), Damaged: s.Damaged, Newer: s.Newer,
		Pending: s.Pending, Journal: s.JournalBytes, Size: n.localStore.Size(),
	}
}

// fillCommits adds the cart service's view of the store to doc.Store: commit latencies, stalls, recovery and
// quarantined carts.
func fillCommits(doc *status.Document, s cart.Stats) {
	doc.Store.Latencies = s.Commits
	doc.Store.Recovering = s.Recovering
	doc.Store.Mixed = s.MixedStore
	doc.Store.Damaged += s.Incomplete
	doc.Store.StalledSince = s.StalledSince
	doc.Store.StalledBy = errorText(s.StalledBy)
	doc.Store.RefusedCarts = s.RefusedCarts
	doc.Store.RefusedBy = errorText(s.RefusedBy)

	// A commit to SQLite has no timeout, so it never reports a disk that hangs.
	hangs := doc.Store.Kind == "sqlite" && s.StalledBy == nil && s.OldestUnsaved > hungDiskAfter
	if hangs {
		doc.Store.StalledSince = doc.Time.Add(-s.OldestUnsaved)
		doc.Store.StalledBy = "writes to the disk do not finish; check the disk of --data-dir, and the kernel's log"
	}
}

// hungDiskAfter is how long a change must have waited for a local store. Its request has failed long before.
const hungDiskAfter = 10 * time.Second

func fillCluster(doc *status.Document, s gossip.NodeStatus, needed int) {
	self := memberStatus(s.Self)
	doc.Node = &self
	for _, m := range s.Members {
		doc.Members = append(doc.Members, memberStatus(m))
	}
	connections := make(map[uint64]gossip.ConnectionStatus)
	for _, c := range s.Connections {
		c.Since = adjustToClock(doc, c.Since)
		connections[c.Start] = c
	}
	doc.Needed, doc.Outdated = needed, outdated(s)
	for _, l := range s.Core.Links {
		doc.Links = append(doc.Links, linkStatus(l, connections[l.Start]))
		if l.Up && !l.Draining {
			doc.Linked++
		}
	}
	doc.WANAddress, doc.WANStrays = s.WANAddr, s.Strays
	doc.WANSeedsStale, doc.ForgottenRegions = s.StaleSeeds, s.Core.Forgotten
	for _, m := range s.WAN {
		doc.WANMembers = append(doc.WANMembers, memberStatus(m))
	}
	for _, r := range s.Core.Regions {
		region := status.Region{
			Region: r.Region, Reachable: r.Reachable, Since: adjustToClock(doc, r.Since), Via: r.Via, RoundTrip: r.RoundTrip.Seconds(),
			Sites: r.Sites, Processes: r.Processes, NeedSync: r.NeedSync, Repairing: r.Repairing, OwedStates: r.OwedStates,
			Crossings: r.Crossings, Repairs: r.Repairs, Unfilled: r.Unfilled, Divided: r.Divided, Bridges: []status.Link{},
		}
		region.Crossings.LastDropped = adjustToClock(doc, r.Crossings.LastDropped)
		for _, l := range r.Bridges {
			region.Bridges = append(region.Bridges, linkStatus(l, connections[l.Start]))
		}
		doc.Regions = append(doc.Regions, region)
	}
	doc.Refused.Network, doc.Refused.NetworkLast, doc.Refused.Crossings = s.Refused, adjustToClock(doc, s.RefusedAt), s.Core.RefusedCrossings
	doc.Counters = s.Core.Counters
	p := s.Core.Placement
	doc.Slots = &status.Slots{Sites: p.Sites, Own: p.Own, Held: p.Held, UnderReplicated: p.Short, Gained: p.Gained, Lost: p.Lost}
	doc.Forwards.Forwarded, doc.Forwards.TakenOver, doc.Forwards.Unheeded = p.Forwarded, p.TakenOver, p.Unheeded
}

// fillLags adds the replication lag of each remote region, which is the age of its changes on arrival.
func fillLags(doc *status.Document, by map[string]cart.Lag) {
	for i := range doc.Regions {
		r := &doc.Regions[i]
		lag := by[r.Region]
		r.Lag, r.Lags = lag.Recent.Seconds(), lag.Latencies
	}
}

// outdated returns the names of the nodes that run an older wire version, and so keep new features disabled. It names a
// whole remote region if none of that region's outdated nodes is known.
func outdated(s gossip.NodeStatus) (names []string) {
	for _, name := range s.Core.Outdated {
		names = append(names, status.ShortName(name))
	}
	for _, r := range s.Core.Regions {
		if r.Wire >= replication.MaxWire {
			continue
		}
		before := len(names)
		for _, m := range s.WAN {
			if m.Region == r.Region && m.MaxWire < replication.MaxWire {
				names = append(names, status.ShortName(m.Name)+" in "+r.Region)
			}
		}
		if len(names) == before {
			names = append(names, "region "+r.Region)
		}
	}
	return names
}

func memberStatus(m replication.Member) status.Member {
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

func linkStatus(l replication.LinkStatus, c gossip.ConnectionStatus) status.Link {
	link := status.Link{
		Peer:          l.Peer,
		StartID:       status.StartID(l.Start),
		Zone:          l.Zone,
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
		link.LastError = c.Error // the connection error is more recent than the link's last error
	}
	return link
}

// changeLogStatus says whether this node of a cluster uses the change log.
func (n *Node) changeLogStatus() *status.ChangeLog {
	switch {
	case n.service.UsesLog():
		return &status.ChangeLog{Used: true}
	case n.config.DatabaseURL == "":
		return &status.ChangeLog{WhyNot: "SQLite stores have no change log"}
	case n.config.FullIndex:
		return &status.ChangeLog{WhyNot: "--full-index is set"}
	}
	return &status.ChangeLog{WhyNot: "another node uses SQLite or --full-index, or ran an older release when last seen"}
}

// fillPulls adds the coordinator's progress with each remote region.
func fillPulls(doc *status.Document, pulls []cart.PullStatus) {
	for _, p := range pulls {
		if i := slices.IndexFunc(doc.Regions, func(r status.Region) bool { return r.Region == p.Region }); i >= 0 {
			doc.Regions[i].Pull = &status.Pull{
				Current: p.Current, Last: adjustToClock(doc, p.LastPull), FullPass: p.FullPass, Slots: p.PassSlots,
				Carts: p.Carts, Rejected: p.Rejected, Error: errorText(p.Err),
			}
		}
	}
}

// sharingShownFor is how long status reports a shared address after it was last seen.
const sharingShownFor = time.Hour

// sharedAddress remembers the address whose limits many shoppers most recently seemed to share.
type sharedAddress struct {
	last atomic.Pointer[status.SharedAddress]
}

func (s *sharedAddress) record(address netip.Addr) {
	s.last.Store(&status.SharedAddress{Address: address.String(), Seen: time.Now()})
}

// status returns the address for doc, or nil if none was seen recently.
func (s *sharedAddress) status(doc *status.Document) *status.SharedAddress {
	last := s.last.Load()
	if last == nil || doc.Time.Sub(last.Seen) > sharingShownFor {
		return nil
	}
	return &status.SharedAddress{Address: last.Address, Seen: adjustToClock(doc, last.Seen)}
}
