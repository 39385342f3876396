package replication

import (
	"cmp"
	"hash/fnv"
	"slices"
	"time"

	"cartd/internal/base/slots"
)

// replaceAfter is how long a site keeps its slots after its process disappears without draining. A process that
// restarts within this time finds its slots unchanged.
const replaceAfter = 30 * time.Second

// site is a gossip address that can own slots. A process that restarts at the same address inherits its predecessor's
// slots.
type site struct {
	addr  string
	zone  string
	hash  uint64 // hashAddr(addr)
	score uint64 // score for the slot that rank is currently sorting by
	peer  *peer  // the process at the site; nil for this process, or for a remote site that has none
}

func newSite(m Member, p *peer) site {
	return site{addr: m.GossipAddr, zone: m.Zone, hash: hashAddr(m.GossipAddr), peer: p}
}

// hashAddr hashes a gossip address. The result is mixed, so that similar addresses get unrelated hashes.
func hashAddr(addr string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(addr)) // hash writes never fail
	return mix(h.Sum64())
}

// rank sorts sites by their preference for a slot, using rendezvous hashing. Adding or removing a site therefore moves
// only the slots that it wins or loses, and every node computes the same order.
//
// The best site of each zone comes before all other sites, so that the owners span as many zones as possible. A site
// without a zone counts as its own zone.
//
// See Thaler and Ravishankar, A Name-Based Mapping Scheme for Rendezvous, 1996.
func rank(slot int, sites []site) {
	for i := range sites {
		sites[i].score = mix(sites[i].hash ^ mix(uint64(slot)))
	}
	slices.SortFunc(sites, func(a, b site) int {
		return cmp.Or(cmp.Compare(b.score, a.score), cmp.Compare(a.addr, b.addr))
	})
	var others []site
	n := 0
	for i, s := range sites {
		if s.zone != "" && slices.ContainsFunc(sites[:n], func(t site) bool { return t.zone == s.zone }) {
			others = append(others, sites[i])
			continue
		}
		sites[n] = s
		n++
	}
	copy(sites[n:], others)
}

// mix is the finalizer of splitmix64, by Steele, Lea and Flood. It is a bijection in which each input bit affects about
// half of the output bits.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// placement records which sites own each slot, and this node's position among the live owners.
type placement struct {
	sites   []site    // sorted by address
	copies  int       // number of owners per slot
	owners  []uint16  // for each slot, copies indices into sites, in rank order
	expires time.Time // earliest time at which a lost site gives up its slots; zero if none is lost

	own   slotSet       // slots that this node owns
	lead  slotSet       // slots of which this node is the first live owner
	ranks [Slots]uint16 // this node's rank among each slot's live owners; their number if it is not an owner
	homes []uint16      // the slots in lead, as a list
	short int           // number of slots with too few live owners for a write quorum
}

// of returns the owners of a slot in rank order, as indices into at.sites.
func (at *placement) of(slot int) []uint16 { return at.owners[slot*at.copies : (slot+1)*at.copies] }

// choose computes the owners of every slot: the first replicas sites (gossip addresses of nodes) in the order that rank
// gives for the slot, or all sites if there are fewer.
func (at *placement) choose(replicas int) {
	at.copies = min(replicas, len(at.sites))
	at.owners = slices.Grow(at.owners[:0], Slots*at.copies)[:Slots*at.copies]
	zoneOf, zones := zonesOf(at.sites)
	best := make([]int, zones) // index of the highest-scoring site in each zone
	s := make(scores, len(at.sites))
	for slot := range Slots {
		seed := mix(uint64(slot))
		for i := range best {
			best[i] = -1
		}
		for i := range s {
			s[i] = mix(at.sites[i].hash ^ seed)
			if f := zoneOf[i]; best[f] < 0 || s.beats(i, best[f]) {
				best[f] = i
			}
		}
		owners, n := at.of(slot), 0
		for _, i := range best {
			n = s.insert(owners, n, i)
		}
		if n == len(owners) {
			continue
		}
		others, n := owners[n:], 0
		for i := range s {
			if best[zoneOf[i]] != i {
				n = s.insert(others, n, i)
			}
		}
	}
}

// scores holds each site's rendezvous hashing score for one slot, indexed like placement.sites.
type scores []uint64

func (s scores) beats(i, j int) bool {
	if s[i] != s[j] {
		return s[i] > s[j]
	}
	return i < j
}

// insert adds the site index candidate to best[:n], which is sorted by descending score, and returns the new length. If
// best is full, the lowest-scoring site is dropped, which may be the candidate.
func (s scores) insert(best []uint16, n, candidate int) int {
	if n < len(best) {
		n++
	} else if !s.beats(candidate, int(best[n-1])) {
		return n
	}
	i := n - 1
	for ; i > 0 && s.beats(candidate, int(best[i-1])); i-- {
		best[i] = best[i-1]
	}
	best[i] = uint16(candidate)
	return n
}

// zonesOf numbers the zones from 0, and returns each site's zone number and the number of zones. A site without a zone
// counts as its own zone.
func zonesOf(sites []site) (zoneOf []int, zones int) {
	zoneOf = make([]int, len(sites))
	numbers := make(map[string]int)
	for i, s := range sites {
		number, known := numbers[s.zone]
		if !known || s.zone == "" {
			number = zones
			numbers[s.zone] = number
			zones++
		}
		zoneOf[i] = number
	}
	return zoneOf, zones
}

// presence ranks the evidence that a peer is alive. A greater value is stronger evidence.
type presence int

const (
	absent       presence = iota // gone for at least replaceAfter
	recentlyLost                 // gone for less than replaceAfter
	memberOnly                   // a member without a link
	linkUp                       // linked
)

func (p *peer) presence(now time.Time) presence {
	switch {
	case p.up:
		return linkUp
	case p.member:
		return memberOnly
	case now.Sub(p.left) < replaceAfter:
		return recentlyLost
	}
	return absent
}

// leaving reports whether the peer has announced that it is draining, in a frame or through gossip.
func (p *peer) leaving() bool { return p.draining || p.info.State == Draining }

// currentSitesLocked returns the sites that should own slots now, sorted by address. expires is the earliest time at
// which a lost site must be removed, or zero if none is lost.
func (c *Core) currentSitesLocked() (sites []site, expires time.Time) {
	now := c.o.Now()
	if !c.draining {
		sites = append(sites, newSite(c.o.Self, nil))
	}
	peers := slices.DeleteFunc(slices.Clone(c.peers), func(p *peer) bool {
		return p.info.GossipAddr == "" || p.info.GossipAddr == c.o.Self.GossipAddr || c.isStrayLocked(p)
	})
	slices.SortStableFunc(peers, func(a, b *peer) int {
		return cmp.Or(
			cmp.Compare(a.info.GossipAddr, b.info.GossipAddr),
			cmp.Compare(flag(b.up), flag(a.up)),
			b.heard.Compare(a.heard),
			cmp.Compare(b.presence(now), a.presence(now)),
		)
	})
	for len(peers) > 0 {
		n := 1
		for n < len(peers) && peers[n].info.GossipAddr == peers[0].info.GossipAddr {
			n++
		}
		// Several processes at one address may still be members. The most recent one represents the site, so if it is
		// draining, its predecessors do not keep the site alive.
		here := peers[:n]
		peers = peers[n:]
		if here[0].leaving() || here[0].bypassed {
			continue
		}
		here = slices.DeleteFunc(here, func(p *peer) bool { return p.presence(now) == absent })
		active := slices.IndexFunc(here, func(p *peer) bool { return p.info.State == Active && !p.leaving() })
		if active < 0 || here[0].bypassed { // here[0] may now be the successor of an absent process
			continue
		}
		sites = append(sites, newSite(here[0].info, here[0]))
		if p := here[active]; p.presence(now) == recentlyLost {
			if out := p.left.Add(replaceAfter); expires.IsZero() || out.Before(expires) {
				expires = out
			}
		}
	}
	slices.SortFunc(sites, func(a, b site) int { return cmp.Compare(a.addr, b.addr) })
	return sites, expires
}

// updatePlacementLocked recomputes the slots that this node and its peers own. Call it whenever a process joins, leaves
// or changes state.
func (c *Core) updatePlacementLocked() {
	at := &c.placement
	sites, expires := c.currentSitesLocked()
	same := slices.EqualFunc(at.sites, sites, func(a, b site) bool { return a.addr == b.addr && a.zone == b.zone })
	at.sites, at.expires = sites, expires
	if !same {
		at.choose(c.o.Replicas)
	}
	for _, p := range c.peers {
		p.owns = slotSet{}
	}
	var own slotSet
	at.lead = slotSet{}
	at.homes = at.homes[:0]
	at.short = 0
	for slot := range Slots {
		place, live := -1, 0
		for _, i := range at.of(slot) {
			p := at.sites[i].peer
			if p == nil {
				own.add(slot)
				place = live
				live++
				continue
			}
			p.owns.add(slot)
			if p.available() {
				live++
			}
		}
		if place == 0 {
			at.homes = append(at.homes, uint16(slot))
			at.lead.add(slot)
		}
		if live <= c.o.Tolerate {
			at.short++
		}
		if place < 0 {
			place = live
		}
		at.ranks[slot] = uint16(place)
	}
	if bypassed := c.bypassLostSitesLocked(); bypassed {
		c.updatePlacementLocked()
		return
	}
	c.setOwnedLocked(own)
	c.claimLocked(c.neededClaimLocked())
	c.reviewZonesLocked(c.o.Now())
	c.advertiseAt = c.o.Now()
}

// Home returns a random slot of which this node is the first live owner, or -1 if there is none.
func (c *Core) Home() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	homes := c.placement.homes
	if len(homes) == 0 {
		return -1
	}
	return int(homes[c.o.Rand.IntN(len(homes))])
}

// Rank returns this node's position among the live owners of a cart, starting at 0. If this node is not an owner, Rank
// returns the number of live owners.
func (c *Core) Rank(id [16]byte) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int(c.placement.ranks[slots.Of(id)])
}

// sparesLocked returns the available peers that do not own a slot, in rendezvous hashing order for that slot.
func (c *Core) sparesLocked(slot int) []site {
	var spares []site
	for _, p := range c.peers {
		if p.available() && !p.owns.has(slot) {
			spares = append(spares, newSite(p.info, p))
		}
	}
	rank(slot, spares)
	return spares
}

// ownsSlot reports whether this node owns the slot.
func (c *Core) ownsSlot(slot int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.placement.own.has(slot)
}
