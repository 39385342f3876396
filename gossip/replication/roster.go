package replication

import (
	"slices"

	"cartd/internal/pack"
)

// Bounds of what is told of regions.
const (
	maxRegions  = 64
	maxSites    = 1024 // of a region, those of processes that own nothing included
	maxReplicas = 64   // owners of a cart
)

// roster is what a region tells the others of itself: where its processes run, so that everybody finds out who owns
// what there.
type roster struct {
	replicas int // owners of a cart
	sites    []seat
}

// seat is a site in a roster.
type seat struct {
	hash  uint64 // of its address; 0 of a process that owns nothing yet
	zone  string
	start uint64 // of the process there; 0 if there is none just now
}

// word is what a process tells of a region: of all others to its peers, and as a bridge of its own region to bridges of
// others.
type word struct {
	region string
	// losses changes when something may have been lost on the way to the region.
	losses uint64
	// roster has no sites where the region cannot be reached this way.
	roster roster

	// From wireStanding on:
	standing standing
	behind   bool   // the process may lack something of the region
	wire     uint64 // the greatest version that all its members know; 0 where that is not known
}

// wireStanding is the version of the frames from which on words tell of the standing of regions.
const wireStanding = 2

func (w *word) item() item {
	b := pack.AppendString(nil, w.region)
	b = pack.AppendUint(b, uint64(w.roster.replicas))
	b = pack.AppendArray(b, len(w.roster.sites))
	for _, s := range w.roster.sites {
		b = pack.AppendUint(b, s.hash)
		b = pack.AppendString(b, s.zone)
		b = pack.AppendUint(b, s.start)
	}
	if s := &w.standing; *s != (standing{}) || w.behind || w.wire != 0 {
		b = pack.AppendBool(pack.AppendUint(b, s.turn), s.reached)
		b = pack.AppendUint(pack.AppendBool(s.filled.append(b), w.behind), w.wire)
	}
	return item{kind: kindRegion, m: w.losses, body: b}
}

const minSeat = 3 // bytes of an encoded one

// decodeWord reads what an item tells of a region. No process is in a roster twice.
func decodeWord(it *item) (word, error) {
	r := newReader(it.body)
	w := word{region: r.Text(MaxPlace), losses: it.m}
	replicas := r.Uint()
	n := r.Array(minSeat)
	if replicas > maxReplicas || n > maxSites || n > 0 && replicas == 0 {
		r.Failf("a roster of %d sites, %d of them for each cart", n, replicas)
		return word{}, r.Err()
	}
	w.roster = roster{replicas: int(replicas), sites: make([]seat, n)}
	starts := make([]uint64, 0, n)
	for i := range w.roster.sites {
		s := seat{hash: r.Uint(), zone: r.Text(MaxPlace), start: r.Uint()}
		w.roster.sites[i] = s
		if s.start != 0 {
			starts = append(starts, s.start)
		}
		if s.hash == 0 && s.start == 0 {
			r.Failf("a site that is none")
		}
	}
	live := len(starts)
	slices.Sort(starts)
	if len(slices.Compact(starts)) < live {
		r.Failf("a process at two sites")
	}
	if len(r.Rest()) > 0 {
		w.standing = standing{turn: r.Uint(), reached: r.Bool(), filled: r.slots()}
		w.behind, w.wire = r.Bool(), r.Uint()
	}
	r.End()
	return w, r.Err()
}

func (r roster) equal(other roster) bool {
	return r.replicas == other.replicas && slices.Equal(r.sites, other.sites)
}

// apart reports whether two rosters have processes, and none in common.
func (r roster) apart(other roster) bool {
	taken := func(s seat) bool { return s.start != 0 }
	shared := func(s seat) bool {
		return taken(s) && slices.ContainsFunc(other.sites, func(o seat) bool { return o.start == s.start })
	}
	return slices.ContainsFunc(r.sites, taken) && slices.ContainsFunc(other.sites, taken) && !slices.ContainsFunc(r.sites, shared)
}

// roster returns that of this node's region, as this node knows it. The mutex is held.
func (c *Core) roster() roster {
	z := roster{replicas: c.o.Replicas}
	listed := make(map[uint64]bool, len(c.placement.sites))
	for _, s := range c.placement.sites {
		live := seat{hash: s.hash, zone: s.zone}
		switch {
		case s.peer == nil:
			live.start = c.o.Self.Start
		case s.peer.stays():
			live.start = s.peer.start
		}
		listed[live.start] = true
		z.sites = append(z.sites, live)
	}
	for _, p := range c.peers {
		if p.stays() && !p.leaves() && !listed[p.start] {
			z.sites = append(z.sites, seat{zone: p.who.Zone, start: p.start})
		}
	}
	z.sites = z.sites[:min(len(z.sites), maxSites)]
	return z
}
