package crdt

// VV is a version vector. It holds the latest known event of each replica, sorted by replica id. Sequence numbers have
// no gaps, so a VV identifies a set of events exactly, without a dot cloud. A VV must not be modified once it is
// shared.
//
// Some entries may hold dates instead of events. Use [VV.Latest] to iterate over the replicas.
//
// See Parker et al., "Detection of Mutual Inconsistency in Distributed Systems" (1983).
type VV []Dot

// find returns the index of r in v, or its insertion point, and whether it was found. It switches from binary search to
// a linear scan for the last few entries, which is faster.
func (v VV) find(r ReplicaID) (int, bool) {
	i := 0
	for end := len(v); end-i > 8; {
		if mid := int(uint(i+end) >> 1); v[mid].Replica > r {
			end = mid
		} else {
			i = mid
		}
	}
	for i < len(v) && v[i].Replica < r {
		i++
	}
	return i, i < len(v) && v[i].Replica == r
}

// Get returns the number of r's events that v includes.
func (v VV) Get(r ReplicaID) uint64 {
	if i, ok := v.find(r); ok {
		return v[i].Seq
	}
	return 0
}

// cursor is the unread part of a version vector, for looking up replicas in ascending order. The long vectors of one
// cart are nearly identical, so the wanted replica is usually the next entry.
type cursor VV

// get is like [VV.Get], and advances the cursor past r.
func (c *cursor) get(r ReplicaID) (seq uint64) {
	v := VV(*c)
	i, found := 0, len(v) > 0 && v[0].Replica == r
	if !found {
		i, found = v.find(r)
	}
	if found {
		seq = v[i].Seq
		i++
	}
	*c = (*c)[i:]
	return seq
}

// Has reports whether v includes the event d. It is false if v has dropped d's replica, which a dot alone does not reveal.
func (v VV) Has(d Dot) bool { return v.Get(d.Replica) >= d.Seq }

// Descends reports whether v includes every event of o, that is, whether o ≤ v.
func (v VV) Descends(o VV) bool {
	if sameSlice(v, o) {
		return true
	}
	rest := cursor(v)
	for _, d := range o {
		if rest.get(d.Replica) < d.Seq && !v.dropped(d, o) {
			return false
		}
	}
	return true
}

// Join returns the union of the events in v and o. The result may be v or o itself.
func (v VV) Join(o VV) VV {
	switch {
	case v.Descends(o):
		return v
	case o.Descends(v):
		return o
	}
	_, z := uniteSpans(nil, make(VV, 0, len(v)+len(o)), nil, v.without(o), nil, o.without(v))
	return z
}

// Next returns the dot for r's next event.
func (v VV) Next(r ReplicaID) Dot { return Dot{r, v.Get(r) + 1} }

// With returns a copy of v in which d is the latest event of d.Replica.
func (v VV) With(d Dot) VV {
	i, known := v.find(d.Replica)
	z := append(append(make(VV, 0, len(v)+1), v[:i]...), d)
	if known {
		i++
	}
	return append(z, v[i:]...)
}

// span is the interval (base, end] of one replica's events that a delta covers. The delta depends on the events up to
// base.
type span struct {
	replica   ReplicaID
	base, end uint64
}

// nextSpan returns the span of the first replica in a delta's vectors, and the remainder of both vectors. Every replica
// in base must also be in end.
func nextSpan(base, end VV) (s span, restBase, restEnd VV) {
	s = span{replica: end[0].Replica, end: end[0].Seq}
	if len(base) > 0 && base[0].Replica == s.replica {
		s.base, base = base[0].Seq, base[1:]
	}
	return s, base, end[1:]
}

// unite merges two spans of one replica. Spans that touch or overlap become their union. If there is a gap, the result
// is the later span, so the earlier span's events become a dependency instead of content.
func (s span) unite(t span) span {
	u := span{s.replica, max(s.base, t.base), max(s.end, t.end)}
	if s.base <= t.end && t.base <= s.end {
		u.base = min(s.base, t.base)
	}
	return u
}

// uniteSpans merges the intervals (aBase, aEnd] and (bBase, bEnd] replica by replica, and appends the result to zBase
// and zEnd.
func uniteSpans(zBase, zEnd, aBase, aEnd, bBase, bEnd VV) (base, end VV) {
	for len(aEnd) > 0 || len(bEnd) > 0 {
		var s, t span
		switch {
		case len(bEnd) == 0, len(aEnd) > 0 && aEnd[0].Replica < bEnd[0].Replica:
			s, aBase, aEnd = nextSpan(aBase, aEnd)
		case len(aEnd) == 0 || bEnd[0].Replica < aEnd[0].Replica:
			s, bBase, bEnd = nextSpan(bBase, bEnd)
		default:
			s, aBase, aEnd = nextSpan(aBase, aEnd)
			t, bBase, bEnd = nextSpan(bBase, bEnd)
			s = s.unite(t)
		}
		if s.base > 0 {
			zBase = append(zBase, Dot{s.replica, s.base})
		}
		zEnd = append(zEnd, Dot{s.replica, s.end})
	}
	return zBase, zEnd
}
