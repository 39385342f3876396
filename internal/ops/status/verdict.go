package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/cart/store"
	"cartd/gossip/replication"
)

// Level rates how well a node meets its guarantees: that it accepts writes, and loses none that it has acknowledged.
type Level int

// The levels, from best to worst.
const (
	OK      Level = iota // no problem needs attention
	AtRisk               // writes are accepted and safe, but the next failure may change that
	Failing              // writes are rejected
)

func (l Level) String() string {
	switch l {
	case OK:
		return "ok"
	case AtRisk:
		return "at risk"
	}
	return "failing"
}

// These thresholds turn a measurement into a finding, so that operators learn of a problem early.
const (
	slowBacklog    = 10 * time.Second // age of the oldest unsaved write; above the time in which a busy second owner takes over
	slowPeer       = 3 * time.Second  // age of the oldest change that a peer has not acknowledged
	maxClockOffset = 5 * time.Second  // a node becomes unready only at a minute
	slowRegion     = 5 * time.Second  // age of the changes that arrive from a remote region
	CatchUp        = time.Minute      // after a region becomes reachable, lag is normal for this long
	transientLimit = 10 * time.Second // a condition that lasts longer is unlikely to end by itself
)

// Finding is something that an operator should know about a node. A finding of level [OK] needs no immediate action.
type Finding struct {
	Level Level
	About string // category, such as "holders" or "database"
	Says  string
	Why   string // optional cause, which may differ between nodes with the same finding
}

func (f *Finding) String() string {
	if f.Why == "" {
		return f.Says
	}
	return f.Says + ": " + f.Why
}

// Judge returns the findings in one node's status, worst first.
func Judge(doc *Document) []Finding {
	var all findings
	all.serving(doc)
	all.overload(doc)
	all.databases(doc)
	all.tooOld(doc)
	all.secondPrimaries(doc)
	all.lostZones(doc)
	if doc.Store != nil && doc.Carts != nil {
		all.holders(doc)
		all.store(doc)
		all.standby(doc)
		all.memory(doc)
		all.backlog(doc)
	}
	all.blockingRegions(doc) // these two precede their causes, which can fill the screen
	all.awaitedLedgers(doc)
	all.links(doc)
	all.slots(doc)
	all.zones(doc)
	all.pools(doc)
	all.departures(doc)
	all.discovery(doc)
	all.durability(doc)
	all.regions(doc)
	all.filling(doc)
	all.pulls(doc)
	all.audit(doc)
	all.clock(doc)
	all.rejections(doc)
	all.untrustedProxy(doc)
	all.sharedAddress(doc)
	all.files(doc)
	all.customers(doc)
	all.pricing(doc)
	all.checkout(doc)
	all.upgrade(doc)
	all.schema(doc)
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Level, a.Level) })
	return all
}

type findings []Finding

func (all *findings) add(l Level, about, format string, args ...any) {
	*all = append(*all, Finding{Level: l, About: about, Says: fmt.Sprintf(format, args...)})
}

// shared reports whether the store is a database that the region's nodes share. A commit to a local store acknowledges
// a write only on a standalone node.
func (doc *Document) shared() bool { return doc.Store != nil && doc.Store.Kind == "postgres" }

// hasMember reports whether any other live member matches.
func (doc *Document) hasMember(match func(Member) bool) bool {
	return slices.ContainsFunc(doc.Members, match)
}

// leadsToMember reports whether l's peer still counts as a live member.
func (doc *Document) leadsToMember(l Link) bool {
	return doc.hasMember(func(m Member) bool { return m.StartID == l.StartID })
}

// replaced reports whether l is down and a new process has taken over its peer's address.
func (doc *Document) replaced(l Link) bool {
	return !l.Up && doc.hasMember(func(m Member) bool { return m.StartID != l.StartID && ShortName(m.Name) == ShortName(l.Peer) })
}

func (doc *Document) storeName() string {
	if doc.Store != nil && doc.Store.Kind != "postgres" {
		return "disk"
	}
	return "database"
}

// storeWritable reports whether the store is reachable and accepts commits.
func (doc *Document) storeWritable() bool {
	return doc.Store.Reachable && doc.Store.StalledSince.IsZero()
}

// quorumDescription describes what holds a write that any of the nodes has acknowledged, such as "2 nodes or the database".
func quorumDescription(up []Reading) string {
	doc := up[0].Status
	nodes := fmt.Sprintf("%d nodes", 1+doc.Needed)
	if allRequireZones(up) {
		nodes += " in 2 zones"
	}
	switch {
	case doc.Node == nil && doc.shared():
		return "the database"
	case doc.Node == nil:
		return "this node's disk"
	case doc.shared():
		return nodes + " or the database"
	}
	return nodes
}

// age formats the time from since until the status was taken.
func (doc *Document) age(since time.Time) string { return InWords(doc.since(since)) }

// since returns the time from t until the status was taken, or 0 if t is later.
func (doc *Document) since(t time.Time) time.Duration { return max(0, doc.Time.Sub(t)) }

func (all *findings) serving(doc *Document) {
	for _, check := range []string{"serving", "joining", "login", "zone"} {
		if message, found := doc.Checks[check]; found && message != "ok" {
			all.add(AtRisk, check, "the node is not ready: %s", message)
		}
	}
}

// holders checks whether enough peers, the database or remote regions are available to hold a write.
func (all *findings) holders(doc *Document) {
	if doc.Node == nil {
		return
	}
	database := doc.shared() && doc.storeWritable()
	switch {
	case doc.Linked >= doc.Needed:
	case database:
		all.add(AtRisk, "holders", "%d peers linked, %d needed; only the database holds writes", doc.Linked, doc.Needed)
	case doc.Abroad >= doc.Needed:
		all.add(AtRisk, "holders", "%d peers linked, %d needed, and no database; only remote regions hold writes", doc.Linked, doc.Needed)
	default:
		all.add(Failing, "holders", "%d peers linked, %d needed, and no database; writes cannot be made durable", doc.Linked, doc.Needed)
	}
}

// store checks the health of the database or the local file.
func (all *findings) store(doc *Document) {
	s := doc.Store
	name := doc.storeName()
	l := AtRisk
	if max(doc.Linked, doc.Abroad) < doc.Needed || doc.Node == nil {
		l = Failing
	}
	switch {
	case !s.Reachable:
		all.add(l, name, "unreachable for %s: %s", doc.age(s.AwaySince), s.LastError)
	case !s.StalledSince.IsZero():
		all.add(l, name, "commits failing for %s: %s", doc.age(s.StalledSince), trimUnavailable(s.StalledBy))
	case s.DiskError != "":
		all.add(Failing, name, "checkouts cannot be saved: %s", s.DiskError)
	case s.Recovering:
		all.add(AtRisk, name, "available again; resaving changes that it may have lost")
	}
	if !s.EmptiedSince.IsZero() {
		all.add(AtRisk, name, "was emptied %s ago; carts that are on no node get 503 until you run cartd restore "+
			"or cartd database accept", doc.age(s.EmptiedSince))
	}
	if s.Mixed {
		all.add(AtRisk, "mixed", "a standalone node shares the database with a running region, and may serve stale carts; "+
			"give it the region's cluster settings, or stop it")
	}
	if s.RefusedCarts > 0 {
		all.add(AtRisk, "rejected", "carts that the %s rejects while it accepts the others: %d; %s", name, s.RefusedCarts, s.RefusedBy)
	}
	if s.Damaged > 0 {
		all.add(AtRisk, "damaged", "stored carts that fail their checksum: %d; they get 503 unless a node has them in memory", s.Damaged)
	}
	if s.Unlisted != "" && doc.storeWritable() {
		all.add(OK, "lists", "%s", s.Unlisted)
	}
	if n := doc.Carts.Retained.Dropped; n > 0 {
		all.add(OK, "retained", "failover buffer full; saved carts dropped before --database-lag had passed: %d", n)
	}
	if n := doc.Carts.Retained.Unretained; n > 0 {
		all.add(OK, "retained", "carts pulled from other regions that do not fit into the failover buffer: %d; "+
			"after a failover within --database-lag they must be pulled again", n)
	}
	if s.Newer > 0 { // OK, so that it does not block the rolling restart that fixes it
		all.add(OK, "newer", "stored carts written by a later release: %d; they are kept, and get 503 until this node is upgraded", s.Newer)
	}
}

// trimUnavailable removes everything up to and including the generic store.ErrUnavailable text from a store's error message.
func trimUnavailable(message string) string {
	if _, detail, found := strings.Cut(message, store.ErrUnavailable.Error()+": "); found {
		return detail
	}
	return message
}

// backlog checks the age and replication of unsaved changes.
func (all *findings) backlog(doc *Document) {
	c := doc.Carts
	if c.UnderReplicated > 0 {
		all.add(AtRisk, "backlog", "carts with unsaved writes that fewer than %d live nodes are known to hold: %d",
			1+doc.Needed, c.UnderReplicated)
	}
	if oldest := seconds(c.OldestUnsaved); c.Unsaved > 0 && oldest > slowBacklog {
		all.add(AtRisk, "backlog", "carts with unsaved writes: %d, the oldest for %s", c.Unsaved, InWords(oldest))
	}
}

// memory reports a full node. While the store keeps up, a burst of writes fills a small budget only for a moment.
func (all *findings) memory(doc *Document) {
	c := doc.Carts
	overdue := c.UnderReplicated > 0 || seconds(c.OldestUnsaved) > slowBacklog
	switch {
	case !c.MemoryFull:
	case overdue && !doc.storeWritable():
		all.add(Failing, "memory", "memory is full, so writes get 503; keep the nodes running, and bring the %s back", doc.storeName())
	case overdue || !doc.storeWritable():
		all.add(AtRisk, "memory", "memory is full, so no cart is loaded or created; keep the nodes running, and check the %s and the peers",
			doc.storeName())
	}
}

// links checks whether peers are connected and keep up. A peer that has left is only informational, because the holders
// check covers its effect.
func (all *findings) links(doc *Document) {
	for _, l := range doc.Links {
		hasAllThatCanBeSent := l.Covered && doc.shared() && !doc.storeWritable() // during a database outage
		switch lag := seconds(l.Lag); {
		case doc.replaced(l):
		case !l.Up && doc.leadsToMember(l):
			all.add(AtRisk, "link", "connection to %s is down: %s", ShortName(l.Peer), l.LastError)
		case !l.Up && l.Draining: // it was stopped
		case !l.Up:
			all.add(OK, "lost", "%s is gone: %s", ShortName(l.Peer), l.LastError)
		case l.NeedsSync && !hasAllThatCanBeSent:
			all.add(AtRisk, "link", "%s may be missing changes; repair is in progress", ShortName(l.Peer))
		case lag > slowPeer:
			all.add(AtRisk, "link", "%s lags by %s; unacknowledged changes: %d", ShortName(l.Peer), InWords(lag), l.BacklogItems)
		}
	}
}

func (all *findings) slots(doc *Document) {
	// With too few peers, the holders finding covers all slots.
	if doc.Slots != nil && doc.Slots.UnderReplicated > 0 && doc.Linked >= doc.Needed {
		all.add(AtRisk, "slots", "with fewer than %d live owners: %d; their writes go to other nodes or the database",
			doc.Needed+1, doc.Slots.UnderReplicated)
	}
}

// discovery checks whether regions can find each other. Stale seeds are OK, so that they do not block the rolling
// restart that fixes them.
func (all *findings) discovery(doc *Document) {
	if doc.WANSeedsStale && doc.Abroad > 0 {
		all.add(OK, "seeds", "no remote node responds at the --join-wan addresses; update them, or the regions may not reconnect after all nodes restart")
	}
	switch {
	case doc.RanAlone: // OK, so that it does not block the rolling restart that sets --join-wan
		all.add(OK, "regions", "no node of another region responds at the --join-wan addresses yet; this region ran alone before, and keeps selling")
	case len(doc.Regions)+len(doc.ForgottenRegions) == 0 && doc.WANSeeds > 0:
		all.add(AtRisk, "regions", "no remote region is known: no node of another region responds at the --join-wan addresses")
	}
	if len(doc.WANStrays) > 0 {
		all.add(AtRisk, "regions", "nodes that claim region %s but are not its members, such as %s: %d; "+
			"the region is partitioned, or two regions share a name", doc.Node.Region, ShortName(doc.WANStrays[0]), len(doc.WANStrays))
	}
	for _, r := range doc.Regions {
		if r.Divided {
			all.add(AtRisk, "region", "two groups of nodes claim region %s; the region is partitioned, or two regions share a name", r.Region)
		}
	}
}

// filling reports the progress of the first comparison with each remote region.
func (all *findings) filling(doc *Document) {
	for _, r := range doc.Regions {
		switch progress := FillProgress(replication.Filling{Region: r.Region, Compared: replication.Slots - r.Unfilled}); {
		case r.Unfilled == 0:
		case r.Reachable:
			all.add(OK, "filling", "%s; missing carts are fetched from that region", progress)
		default:
			all.add(AtRisk, "filling", "%s; missing carts get 503 while that region is unreachable", progress)
		}
	}
}

// regions checks the reachability, clock and lag of each remote region.
func (all *findings) regions(doc *Document) {
	for i := range doc.Regions {
		r := &doc.Regions[i]
		if !r.Reachable {
			message := fmt.Sprintf("%s unreachable for %s; writes are not replicated there", r.Region, doc.age(r.Since))
			*all = append(*all, Finding{AtRisk, "region", message, doc.linkFailure(r)})
			continue
		}
		if doc.Node.Bridge && r.Linked() == 0 {
			all.add(AtRisk, "region", "%s is reachable only through %s: %s", r.Region, ShortName(r.Via), doc.linkFailure(r))
		}
		if !slices.ContainsFunc(doc.WANMembers, func(m Member) bool { return m.Region == r.Region }) && doc.WANAddress != "" {
			all.add(AtRisk, "region", "%s is linked, but no gossip from its nodes arrives at the --wan-listen port; "+
				"a new bridge would not be discovered", r.Region)
		}
		if bridge, ahead := doc.ClockAbroad(r); seconds(ahead).Abs() > maxClockOffset {
			side := "ahead of"
			if ahead < 0 {
				side = "behind"
			}
			all.add(AtRisk, "clock", "the clock of %s in %s is %s %s this region's; concurrent writes may be ordered wrongly",
				ShortName(bridge), r.Region, InWords(seconds(ahead).Abs()), side)
		}
		if duration := seconds(r.NeedSyncFor); r.NeedSync > 0 && duration > transientLimit {
			all.add(AtRisk, "sync", "%s out of sync for %s; either region may be missing the other's writes", r.Region, InWords(duration))
		}
		if doc.since(r.Since) < CatchUp {
			continue
		}
		if lag := seconds(r.Lag); lag > slowRegion {
			all.add(AtRisk, "lag", "changes from %s arrive up to %s late", r.Region, InWords(lag))
		}
		if x := r.Crossings; x.Dropped > 0 && doc.since(x.LastDropped) < time.Minute {
			all.add(AtRisk, "dropped", "items dropped between this region and %s, most recently %s ago: %d; repair resends them",
				r.Region, doc.age(x.LastDropped), x.Dropped)
		}
	}
}

// linkFailure explains why this node has no link to the remote region r.
func (doc *Document) linkFailure(r *Region) string {
	switch {
	case !doc.Node.Bridge:
		return "no bridge of this region has a link to it"
	case len(r.Bridges) == 0:
		return "none of its nodes is a bridge"
	}
	return r.Bridges[len(r.Bridges)-1].LastError
}

// upgrade reports features that are disabled until other nodes or regions are upgraded or reached. Outdated nodes are
// OK, so that they do not block the rolling restart that upgrades them.
func (all *findings) upgrade(doc *Document) {
	if len(doc.Outdated) > 0 {
		all.add(OK, "upgrade", "new features are disabled until these are upgraded: %s", strings.Join(doc.Outdated, ", "))
	}
	remedy := "if one is permanently lost, " + doc.forgetAdvice(doc.RecalledRegions...)
	switch recalled := strings.Join(doc.RecalledRegions, ", "); {
	case doc.AwaitsRegions:
		all.add(AtRisk, "waiting", "unknown carts get 503, and customers and checkout are disabled until a remote region is reached or found in the %s; "+
			"if no other region will come back, %s", doc.storeName(), doc.afterLedgerCheck("restart without --join-wan"))
	case recalled == "":
	case doc.Ready && doc.Wire < replication.MinWire && len(doc.Outdated) == 0:
		all.add(AtRisk, "waiting", "new features are disabled because these regions were not fully upgraded when last seen: %s; %s",
			recalled, remedy)
	default:
		all.add(OK, "recalled", "regions not seen since startup: %s; using their last known versions, customer keys and ledgers; %s", recalled, remedy)
	}
}

func (all *findings) files(doc *Document) {
	for _, flag := range slices.Sorted(maps.Keys(doc.Files)) {
		switch f := doc.Files[flag]; {
		case f.GoodAtStart && f.Fallback != nil: // the file may be truncated, and a restart would replace the saved copy with it
			all.add(AtRisk, "file", "--%s: %s; keeping the previous contents until a restart", flag, f.Summary())
		case f.GoodAtStart: // OK, because applying the file may need a rolling restart
			all.add(OK, "file", "--%s: %s; keeping the previous contents", flag, f.Summary())
		case f.PartlyTaken:
			all.add(AtRisk, "file", "--%s: %s; using only the valid lines, and a restart would fail", flag, f.Summary())
		case f.LastError == "":
		case f.Fallback != nil && f.Fallback.InUse:
			all.add(AtRisk, "file", "--%s: %s; started with the last accepted products, saved %s ago", flag, f.Summary(), doc.age(f.Fallback.Modified))
		case f.Fallback != nil:
			all.add(AtRisk, "file", "--%s: %s; keeping the last accepted products, also after a restart", flag, f.Summary())
		default:
			all.add(AtRisk, "file", "--%s: %s; keeping the previous contents, and a restart would fail", flag, f.Summary())
		}
	}
}

func (all *findings) clock(doc *Document) {
	switch offset := seconds(doc.Clock.Offset); {
	case doc.Clock.Bad:
		l := AtRisk
		if doc.Linked == 0 { // no peer can make changes for this node
			l = Failing
		}
		all.add(l, "clock", "differs from most other nodes by %s (limit: 1 minute); the node is not ready and rejects writes",
			InWords(offset.Abs()))
	case offset.Abs() > maxClockOffset:
		all.add(AtRisk, "clock", "differs from the other nodes by %s; above 1 minute the node becomes unready", InWords(offset.Abs()))
	}
}

func (all *findings) rejections(doc *Document) {
	if text := formatCounts(doc.Refused.Network); text != "" {
		all.add(OK, "rejected", "traffic at the peer ports, most recently %s ago: %s", doc.age(doc.Refused.NetworkLast), text)
	}
	longest := time.Duration(0)
	for _, duration := range doc.Refused.PayloadsFor {
		longest = max(longest, seconds(duration))
	}
	switch text := formatCounts(doc.Refused.Payloads); {
	case longest > transientLimit:
		all.add(AtRisk, "rejected", "changes from other nodes, for %s: %s; only those nodes hold them", InWords(longest), text)
	case text != "":
		all.add(OK, "rejected", "changes from other nodes: %s", text)
	}
	if n := doc.Refused.Crossings; n > 0 {
		all.add(OK, "rejected", "cross-region items from an unauthorized sender or about an unknown region: %d", n)
	}
}

// formatCounts lists the nonzero counts, sorted by reason.
func formatCounts[N uint64 | int64](counts map[string]N) string {
	var text []string
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		if n := counts[reason]; n > 0 {
			text = append(text, fmt.Sprintf("%s %d", reason, n))
		}
	}
	return strings.Join(text, ", ")
}

// durability checks whether enough regions are reachable for --durability.
func (all *findings) durability(doc *Document) {
	d := doc.Durability
	if d == nil {
		return
	}
	reached := 1
	lost := slices.Clone(doc.RecalledRegions)
	for _, r := range doc.Regions {
		if r.Reachable {
			reached++
		} else {
			lost = append(lost, r.Region)
		}
	}
	switch {
	case reached < d.Regions && doc.Ready: // a starting node has no routes yet
		remedy := "connect another region, or restart with a lower --durability"
		if len(lost) > 0 {
			remedy = fmt.Sprintf("if %s is permanently lost, %s", strings.Join(lost, " or "), doc.forgetAdvice(lost...))
		}
		all.add(Failing, "durability", "--durability %s needs %d regions, and this node reaches %d; %s", d.Configured, d.Regions, reached, remedy)
	case d.Effective != d.Configured: // the operator chose this, so it must not block a rolling restart
		all.add(OK, "durability", "--durability %s falls back to %s because a region is forgotten; requests that ask for more get 503",
			d.Configured, d.Effective)
	}
}

func nameOrPlaceholder(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return "NAME"
}

// SharedAddress is the client address whose limits many shoppers most recently seemed to share.
type SharedAddress struct {
	Address string    `json:"address"`
	Seen    time.Time `json:"seen"`
}

// sharedAddress is OK, because any client can cause it, and so that it does not block the rolling restart that fixes it.
func (all *findings) sharedAddress(doc *Document) {
	if s := doc.SharedAddress; s != nil {
		all.add(OK, "clients", "many shoppers seemed to share the limits of %s, %s ago; if it is your proxy, see --trusted-proxy",
			s.Address, doc.age(s.Seen))
	}
}
