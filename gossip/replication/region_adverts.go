package replication

import (
	"cmp"
	"slices"
	"time"

	"cartd/internal/base/pack"
)

// Limits on the contents of adverts.
const (
	maxRegions  = 64
	maxSites    = 1024 // roster entries per region, including processes that own no slots
	maxReplicas = 64   // owners per cart
)

// roster lists a region's sites and their processes. Other regions use it to compute which process owns each slot
// there.
type roster struct {
	replicas int // owners per cart
	sites    []rosterSite
}

// rosterSite is one entry of a roster.
type rosterSite struct {
	hash  uint64 // hash of the site's address; 0 for a process that owns no slots yet
	zone  string
	start uint64 // start id of the site's process; 0 if it has no live process
}

// advert is a message that describes a region. Every node sends its peers an advert for each remote region. A bridge
// also sends remote bridges an advert for its own region, and partial ones for third regions. An advert to peers about
// their own region carries only the sender's bulletin.
type advert struct {
	region string
	// losses changes whenever data may have been lost on the sender's links to the region.
	losses uint64
	// roster has no sites if the sender does not offer a route to the region.
	roster roster

	// The encoding omits the following three fields if they are zero and the bulletin is unknown.
	state  regionState
	behind bool   // the sender may be missing changes from the region
	wire   uint64 // highest wire version that all the region's members support; 0 if unknown

	bulletin bulletin // omitted if it is unknown
}

func (w *advert) item() item {
	b := pack.AppendString(nil, w.region)
	b = pack.AppendUint(b, uint64(w.roster.replicas))
	b = pack.AppendArray(b, len(w.roster.sites))
	for _, s := range w.roster.sites {
		b = pack.AppendUint(b, s.hash)
		b = pack.AppendString(b, s.zone)
		b = pack.AppendUint(b, s.start)
	}
	hasState := w.state != regionState{} || w.behind || w.wire != 0
	if hasState || w.bulletin.known {
		b = pack.AppendUint(b, w.state.epoch)
		b = pack.AppendBool(b, w.state.reached)
		b = w.state.filled.append(b)
		b = pack.AppendBool(b, w.behind)
		b = pack.AppendUint(b, w.wire)
	}
	if w.bulletin.known {
		b = appendBulletin(b, w.bulletin)
	}
	return item{kind: kindAdvert, m: w.losses, body: b}
}

const minRosterSite = 3 // minimum bytes in an encoded rosterSite

// decodeAdvert decodes and validates an item of kindAdvert. It rejects a roster that lists a process twice.
func decodeAdvert(it *item) (advert, error) {
	r := newReader(it.body)
	w := advert{region: r.Text(MaxPlace), losses: it.m}
	replicas := r.Uint()
	n := r.Array(minRosterSite)
	tooLarge := replicas > maxReplicas || n > maxSites
	noOwners := n > 0 && replicas == 0
	if tooLarge || noOwners {
		r.Failf("invalid roster: %d sites, %d replicas", n, replicas)
		return advert{}, r.Err()
	}
	w.roster = roster{replicas: int(replicas), sites: make([]rosterSite, n)}
	starts := make([]uint64, 0, n)
	for i := range w.roster.sites {
		s := rosterSite{hash: r.Uint(), zone: r.Text(MaxPlace), start: r.Uint()}
		w.roster.sites[i] = s
		if s.start != 0 {
			starts = append(starts, s.start)
		}
		if s.hash == 0 && s.start == 0 {
			r.Failf("roster site has neither an address nor a process")
		}
	}
	live := len(starts)
	slices.Sort(starts)
	if len(slices.Compact(starts)) < live {
		r.Failf("roster lists a process at two sites")
	}
	if len(r.Rest()) > 0 {
		w.state = regionState{epoch: r.Uint(), reached: r.Bool(), filled: r.slots()}
		w.behind = r.Bool()
		w.wire = r.Uint()
	}
	if len(r.Rest()) > 0 {
		w.bulletin = r.bulletin(w.region)
	}
	r.End()
	return w, r.Err()
}

func (r roster) equal(other roster) bool {
	return r.replicas == other.replicas && slices.Equal(r.sites, other.sites)
}

// disjoint reports whether both rosters list processes but have none in common.
func (r roster) disjoint(other roster) bool {
	occupied := func(s rosterSite) bool { return s.start != 0 }
	shared := func(s rosterSite) bool {
		return occupied(s) && slices.ContainsFunc(other.sites, func(o rosterSite) bool { return o.start == s.start })
	}
	bothOccupied := slices.ContainsFunc(r.sites, occupied) && slices.ContainsFunc(other.sites, occupied)
	return bothOccupied && !slices.ContainsFunc(r.sites, shared)
}

// rosterLocked builds the roster of this region from this node's view of its members.
func (c *Core) rosterLocked() roster {
	result := roster{replicas: c.o.Replicas}
	listed := make(map[uint64]bool, len(c.placement.sites))
	for _, s := range c.placement.sites {
		live := rosterSite{hash: s.hash, zone: s.zone}
		switch {
		case s.peer == nil:
			live.start = c.o.Self.Start
		case s.peer.available():
			live.start = s.peer.start
		}
		listed[live.start] = true
		result.sites = append(result.sites, live)
	}
	for _, p := range c.peers {
		live := p.available() && !p.leaving()
		if live && !listed[p.start] {
			result.sites = append(result.sites, rosterSite{zone: p.info.Zone, start: p.start})
		}
	}
	result.sites = result.sites[:min(len(result.sites), maxSites)]
	return result
}

// advertiseLocked sends adverts if they are due. Peers in this region get one for each remote region, and remote
// bridges also get one for this region.
func (c *Core) advertiseLocked(now time.Time) {
	for _, r := range c.regions {
		c.reviewFillLocked(r, now)
	}
	if now.Before(c.advertiseAt) {
		return
	}
	c.advertiseAt = now.Add(advertiseEvery)
	if c.bridge {
		w := advert{region: c.o.Self.Region, roster: c.rosterLocked(), wire: c.localWireLocked(), bulletin: c.regionBulletinLocked()}
		c.sendAdvertLocked(c.remoteBridges, &w)
	}
	for _, r := range c.regions {
		c.advertiseRegionLocked(r)
	}
	// Send the bulletin last, so that a peer that has received it also knows every region that this node knows.
	own := advert{region: c.o.Self.Region, bulletin: c.ownBulletinLocked()}
	c.sendAdvertLocked(c.peers, &own)
}

// advertiseRegionLocked sends an advert for r to the peers in this region and to the bridges of third regions. The
// advert offers a route only to peers, and only if this node has its own link to r.
func (c *Core) advertiseRegionLocked(r *region) {
	w := advert{region: r.name, losses: r.losses, state: r.regionState, behind: r.behind, wire: r.wire, bulletin: r.bulletin}
	if r.link() != nil {
		w.roster = r.routes[0].advert.roster
	}
	c.sendAdvertLocked(c.peers, &w)
	c.advertiseThirdRegionLocked(r)
}

// sendAdvertLocked sends w to each of the peers that is linked.
func (c *Core) sendAdvertLocked(peers []*peer, w *advert) {
	it := w.item()
	encoded := it.encode()

	for _, p := range peers {
		if p.up {
			c.offerLocked(p, entry{encoded: encoded}, time.Time{})
		}
	}
}

// handleAdvert processes an advert from p. A remote bridge may offer a route only to its own region.
func (c *Core) handleAdvert(p *peer, it *item) {
	w, _ := decodeAdvert(it) // validated when the frame was read
	isRoute := len(w.roster.sites) > 0
	c.mu.Lock()
	defer c.mu.Unlock()
	aboutOwnRegion := w.region == c.o.Self.Region
	isPeerBulletin := aboutOwnRegion && !p.remoteBridge && w.bulletin.known
	if isPeerBulletin {
		c.updateBulletinLocked(&p.bulletin, w.bulletin)
		return
	}
	routeToThirdRegion := isRoute && p.remoteBridge && w.region != p.info.Region
	var r *region
	if !aboutOwnRegion && !routeToThirdRegion {
		r = c.ensureRegionLocked(w.region)
	}
	switch {
	case r == nil:
		c.rejectedEnvelopes++
		return
	case !isRoute:
		c.dropRouteLocked(r, p)
	case p.up:
		c.addRouteLocked(r, route{via: p, advert: w})
	}
	r.wire = cmp.Or(r.wire, w.wire)
	if !r.bulletin.known {
		c.updateBulletinLocked(&r.bulletin, w.bulletin)
	}
	if p.remoteBridge {
		c.noteThirdRegionLocked(p, r, w.state.reached)
		c.mergeStateLocked(r, &regionState{epoch: w.state.epoch})
		return
	}
	c.mergeStateLocked(r, &w.state)
	r.setPeerBehind(p, w.behind)
}
