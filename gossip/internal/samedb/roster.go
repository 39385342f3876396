package samedb

import (
	"cmp"
	"slices"
	"sync"
	"time"
)

const (
	// RetryEvery is the interval of comparisons with a process, unless the last one found the same database.
	RetryEvery = 3 * time.Second
	// recheckAfter replaces RetryEvery after a first one-way result. One-way results within this time count as one, because
	// two nodes often dial each other at once, and a single failover can affect both comparisons.
	recheckAfter = 500 * time.Millisecond
	// SampleEvery is the interval at which a node compares itself with one of its other peers. One is enough, because a node
	// whose URL now leads elsewhere differs from all of them.
	SampleEvery = 10 * time.Second
	// RefusalLasts is how long a refusal outlasts the last response of the process. It covers the restart of a seed.
	RefusalLasts = 30 * time.Second
	// admissionLasts is how long an admission outlasts the last link. It covers the time in which a partition heals by itself.
	admissionLasts = 24 * time.Hour
)

// Process identifies another node's process.
type Process struct {
	Start    uint64
	Name     string
	LinkAddr string
}

// Peer is the outcome of all comparisons with a process.
type Peer struct {
	Process
	Verdict  Verdict // Same or Different, whichever was found last; Unknown before that
	Standing Standing
	Admitted bool
	Seed     bool // a join of one of this node's seeds failed because of this process
	Responds bool // it completed the latest comparison
	Wrote    bool // it could write to its database in that comparison

	settled     bool      // the latest comparison found the same database
	oneWaySince time.Time // when the current run of one-way results began; zero if the latest result was another
	compared    time.Time
	seen        time.Time // when it last responded or was linked
}

// Withheld reports whether the process is neither admitted nor refused, because a one-way result awaits confirmation.
func (p Peer) Withheld() bool { return !p.Admitted && p.unconfirmed() }

// unconfirmed reports whether a repetition of the latest, one-way result would change the verdict.
func (p Peer) unconfirmed() bool { return !p.oneWaySince.IsZero() && p.Verdict != Different }

// admissible reports whether no result speaks against the process.
func (p Peer) admissible() bool { return p.oneWaySince.IsZero() && p.Verdict != Different }

// interval returns the minimum time between comparisons with the process.
func (p Peer) interval() time.Duration {
	if p.unconfirmed() {
		return recheckAfter
	}
	return RetryEvery
}

// apply updates the verdict with that of one comparison.
func (p *Peer) apply(verdict Verdict, now time.Time) {
	switch {
	case verdict != OneWay:
		p.Verdict = cmp.Or(verdict, p.Verdict)
		p.oneWaySince = time.Time{}
	case p.oneWaySince.IsZero():
		p.oneWaySince = now
	case now.Sub(p.oneWaySince) >= recheckAfter:
		p.Verdict = Different
	}
}

// Difference is a process that has another database.
type Difference struct {
	Name      string
	Member    bool // it was admitted before the difference was found
	Unrelated bool // it serves without this region, and this node's seeds do not lead to it
}

// Roster records which processes a node has admitted or refused. The zero value is empty. It is safe for concurrent use.
type Roster struct {
	mu      sync.Mutex
	peers   map[uint64]*Peer // by start id
	sampled time.Time
	err     error
}

// Get returns the record of a process, or false if no comparison with it has ended.
func (r *Roster) Get(start uint64) (Peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.peers[start]; p != nil {
		return *p, true
	}
	return Peer{}, false
}

// Record applies the result of a comparison. It returns the new record and the previous one.
func (r *Roster) Record(with Process, result Result, now time.Time) (after, before Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peerLocked(with, now)
	before = *p
	p.apply(result.Verdict, now)
	p.Standing = result.Standing
	p.Admitted = p.Admitted || p.admissible()
	p.Responds = true
	p.Wrote = result.PeerWrote
	p.settled = result.Verdict == Same
	p.compared, p.seen = now, now
	r.err = result.Err
	if before.Verdict == Same && p.Verdict == Different { // the other peers show which of the two nodes has moved
		for _, other := range r.peers {
			other.settled = false
		}
	}
	return *p, before
}

// RecordSilence records that a process did not complete a comparison. That is no reason to refuse it, nor to admit
// one that is refused or withheld.
func (r *Roster) RecordSilence(with Process, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	p := r.peerLocked(with, now)
	p.Admitted = p.Admitted || p.admissible()
	p.Responds = false
	p.Wrote = false
	p.settled = false
	p.compared = now
}

func (r *Roster) peerLocked(process Process, now time.Time) *Peer {
	if r.peers == nil {
		r.peers = make(map[uint64]*Peer)
	}
	if r.peers[process.Start] == nil {
		r.peers[process.Start] = &Peer{Process: process, seen: now}
	}
	return r.peers[process.Start]
}

// MarkSeeds sets [Peer.Seed] for the processes whose names match.
func (r *Roster) MarkSeeds(match func(name string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.peers {
		p.Seed = p.Seed || match(p.Name)
	}
}

// Due returns the processes to compare with now, and forgets those that are gone. Call it about once a second, with the
// start ids of the linked peers.
func (r *Roster) Due(linked []uint64, now time.Time) (due []Process) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var oldest *Peer
	for start, p := range r.peers {
		isLinked := slices.Contains(linked, start)
		if isLinked {
			p.seen = now
		}
		switch {
		case p.expired(now):
			delete(r.peers, start)
		case p.Admitted && !isLinked, now.Sub(p.compared) < p.interval():
		case !p.settled:
			due = append(due, p.Process)
		case oldest == nil || p.compared.Before(oldest.compared):
			oldest = p
		}
	}
	if oldest != nil && now.Sub(r.sampled) >= SampleEvery {
		r.sampled = now
		due = append(due, oldest.Process)
	}
	return due
}

func (p Peer) expired(now time.Time) bool {
	if p.Admitted {
		return now.Sub(p.seen) > admissionLasts
	}
	return now.Sub(p.seen) > RefusalLasts
}

// Members maps the start id of each other member of the region to whether it is active.
type Members map[uint64]bool

// Refuser returns the process that keeps this node, a newcomer, from serving.
//
// Only a node's own seeds can do so, and not if an active member has its database. Among nodes that start together, a
// majority with one database serves, so that one wrong node does not stop a region from starting.
func (r *Roster) Refuser(members Members) (by Peer, refused bool) {
	agreeing := 1
	var refusers []Peer
	for _, p := range r.sorted() {
		active, isMember := members[p.Start]
		switch {
		case p.Verdict == Same && active:
			return Peer{}, false
		case p.Verdict == Same && isMember:
			agreeing++
		case p.Seed && !p.Admitted && p.Standing != Excluded:
			refusers = append(refusers, p)
		}
	}
	if i := slices.IndexFunc(refusers, func(p Peer) bool { return p.Standing == Established }); i >= 0 {
		return refusers[i], true
	}
	if len(refusers) >= agreeing {
		return refusers[0], true
	}
	return Peer{}, false
}

// Different returns the members and the responding refused processes that have another database, sorted by name.
func (r *Roster) Different(members Members) (all []Difference) {
	for _, p := range r.sorted() {
		_, alive := members[p.Start]
		if !p.Admitted {
			alive = p.Responds
		}
		if alive && p.Verdict == Different {
			unrelated := !p.Admitted && !p.Seed && p.Standing == Established
			all = append(all, Difference{Name: p.Name, Member: p.Admitted, Unrelated: unrelated})
		}
	}
	return all
}

// Err returns the error of this node's database in the latest comparison.
func (r *Roster) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

func (r *Roster) sorted() (all []Peer) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, p := range r.peers {
		all = append(all, *p)
	}
	slices.SortFunc(all, func(a, b Peer) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
