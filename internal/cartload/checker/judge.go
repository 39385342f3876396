package checker

import (
	"fmt"
	"slices"
)

// judgment counts the violations on one line. The counts are the fewest writes that explain the final quantity.
type judgment struct {
	lost, resurfaced, doubled int
	atRiskLost                int   // not a violation
	missing, extra            int64 // units lost, and units applied twice
	why                       string
}

// counter is the history of a grow-only line that all clients add to. No client may see its quantity decrease.
type counter struct {
	adds     []counted
	sum      int64 // total units requested
	maxShown int64 // largest quantity that any client has seen
	during   span  // when maxShown was last seen
}

type counted struct {
	write *write
	units int64
}

func (l *counter) asked(w *write, c change) {
	l.adds = append(l.adds, counted{w, c.Units})
	l.sum += c.Units
}

func (l *counter) shown(before observation, units int64, during span) (observation, *violation) {
	switch {
	case units > l.sum:
		return before, impossibility("%d units, but only %d were requested in total", units, l.sum)
	case units < before.units:
		return before, regression("quantity fell to %d from %d", units, before.units)
	case units >= l.maxShown:
		l.maxShown, l.during = units, during
	}
	return observation{units: units}, nil
}

func (l *counter) judge(units int64, r risks) judgment {
	var acknowledgedUnits, total int64
	var certain, possible []int64 // units of the adds that were certainly or possibly applied
	var cost []int                // for each possible add: 1 if its absence is an at-risk loss, else 0
	for _, a := range l.adds {
		switch f := r.fate(a.write); f {
		case applied:
			certain = append(certain, a.units)
			acknowledgedUnits += a.units
			total += a.units
		case appliedAtRisk, maybeApplied:
			possible = append(possible, a.units)
			cost = append(cost, int(f-maybeApplied))
			total += a.units
		}
	}
	floor := acknowledgedUnits
	if r.proven(maybeApplied, l.during) == applied {
		floor = max(floor, l.maxShown)
	}
	why := fmt.Sprintf("%d units are present, %d were acknowledged", units, acknowledgedUnits)
	if len(possible) > 0 {
		why += fmt.Sprintf(", and any of %v may have been added", possible)
	}
	switch {
	case units == total:
		return judgment{}
	case units > total:
		return judgment{
			doubled: minWrites(append(certain, possible...), units-total),
			extra:   units - total,
			why:     fmt.Sprintf("%d too many: %s", units-total, why),
		}
	case units < acknowledgedUnits:
		return judgment{
			lost:    minWrites(certain, acknowledgedUnits-units),
			missing: acknowledgedUnits - units,
			why:     fmt.Sprintf("%d missing: %s", acknowledgedUnits-units, why),
		}
	case units < floor:
		return judgment{lost: 1, missing: floor - units, why: fmt.Sprintf("%d missing: %s, and a client saw %d", floor-units, why, l.maxShown)}
	}
	missing, ok := minExclusionCost(possible, cost, units-acknowledgedUnits)
	if !ok {
		return judgment{lost: 1, why: why + ", but no combination of these gives that quantity"}
	}
	return judgment{atRiskLost: missing}
}

// minWrites returns the smallest number of elements of units that add up to at least sum. The result is at least 1.
func minWrites(units []int64, sum int64) int {
	units = slices.Sorted(slices.Values(units))
	n := 0
	for sum > 0 && n < len(units) {
		n++
		sum -= units[len(units)-n]
	}
	return max(1, n)
}

// minExclusionCost finds a subset of units that adds up to sum, and minimizes the total cost of the elements left out.
// It returns that cost and whether such a subset exists. It takes O(len(units) × sum) steps; maxCartWrites bounds both
// factors.
func minExclusionCost(units []int64, cost []int, sum int64) (int, bool) {
	const impossible = -1
	best := make([]int, sum+1) // lowest cost for each sum, using the elements processed so far
	for i := range best {
		best[i] = impossible
	}
	best[0] = 0
	for i, n := range units {
		for s := sum; s >= 0; s-- {
			without := best[s]
			if without != impossible {
				without += cost[i]
			}
			with := impossible
			if s >= n {
				with = best[s-n]
			}
			best[s] = without
			cheaper := without == impossible || with < without
			if with != impossible && cheaper {
				best[s] = with
			}
		}
	}
	return best[sum], best[sum] != impossible
}

// once is the history of a line that is added exactly once. A client that has seen the line may see it disappear, but
// never reappear.
type once struct {
	added    *write
	units    int64
	removals []*write
	seen     span // when a client last saw the line
	gone     span // when a client that had seen the line last saw the cart without it
}

func (l *once) asked(w *write, c change) {
	if c.Type == remove {
		l.removals = append(l.removals, w)
		return
	}
	l.added, l.units = w, c.Units
}

func (l *once) shown(before observation, units int64, during span) (observation, *violation) {
	switch {
	case units == 0 && before.units == 0:
		return before, nil
	case units == 0 && len(l.removals) == 0:
		return before, regression("its %d units disappeared, but no client removed them", l.units)
	case units == 0:
		l.gone = during
		return observation{units: l.units, gone: true}, nil
	case units != l.units:
		return before, impossibility("%d units, but the line's only add was for %d", units, l.units)
	case before.gone:
		return before, regression("the line reappeared after it was removed")
	}
	l.seen = during
	return observation{units: units}, nil
}

// removed reports whether any removal was acknowledged.
func (l *once) removed() bool {
	return slices.ContainsFunc(l.removals, func(w *write) bool { return w.outcome == acknowledged })
}

// missing checks a removal w that found no line. That is valid only if another removal was requested.
func (l *once) missing(w *write, during span) *violation {
	if !slices.ContainsFunc(l.removals, func(other *write) bool { return other != w }) {
		return regression("line not found although the client had seen it and no other client removed it")
	}
	l.gone = during
	return nil
}

func (l *once) judge(units int64, r risks) judgment {
	added, removed := r.proven(r.fate(l.added), l.seen), notApplied
	for _, w := range l.removals {
		removed = max(removed, r.fate(w))
	}
	removed = r.proven(removed, l.gone)
	switch {
	case units == 0 && removed > notApplied:
		return judgment{}
	case units == 0 && added == applied:
		return judgment{lost: 1, missing: l.units, why: fmt.Sprintf("%d units are missing, but no client removed them", l.units)}
	case units == 0 && added == appliedAtRisk:
		return judgment{atRiskLost: 1}
	case units == 0:
		return judgment{}
	case units > l.units:
		return judgment{doubled: 1, extra: units - l.units, why: fmt.Sprintf("%d units, but the line's only add was for %d", units, l.units)}
	case units < l.units:
		return judgment{lost: 1, missing: l.units - units, why: fmt.Sprintf("only %d of the %d units of a single add", units, l.units)}
	case removed == applied:
		return judgment{resurfaced: 1, why: fmt.Sprintf("%d removed units reappeared", units)}
	case added == notApplied:
		return judgment{doubled: 1, extra: units, why: fmt.Sprintf("%d units from an add that was rejected", units)}
	case removed == appliedAtRisk:
		return judgment{atRiskLost: 1}
	}
	return judgment{}
}

// register is the history of a line that only one client sets and removes. The client abandons the line after a write
// with an unknown outcome. Each assignment is larger than the previous one, so no client may see a smaller value after
// a larger one.
type register struct {
	assignments []assignment // in order; 0 units means a removal
	last        int64        // most recent quantity set
	removed     int64        // value of last at the most recent removal
}

type assignment struct {
	write *write
	units int64
	seen  span // when a client last saw its effect
}

func (l *register) asked(w *write, c change) {
	l.assignments = append(l.assignments, assignment{write: w, units: c.Units})
	if c.Type == remove {
		l.removed = l.last
	} else {
		l.last = c.Units
	}
}

func (l *register) shown(before observation, units int64, during span) (observation, *violation) {
	switch {
	case units == 0 && before.units == 0:
		return before, nil
	case units == 0 && l.removed < before.units:
		return before, regression("its %d units disappeared, but no client removed them", before.units)
	case units == 0:
		// The first removal after that assignment, or a later one, must have been applied.
		i := l.assignment(before.units)
		i += slices.IndexFunc(l.assignments[i:], func(a assignment) bool { return a.units == 0 })
		l.assignments[i].seen = during
		return observation{units: before.units, gone: true}, nil
	case units > l.last:
		return before, impossibility("%d units, but the largest quantity set was %d", units, l.last)
	case units < before.units, units == before.units && before.gone:
		return before, regression("quantity went back to %d after %s", units, before)
	}
	l.assignments[l.assignment(units)].seen = during
	return observation{units: units}, nil
}

// assignment returns the index of the assignment with the given quantity, or -1.
func (l *register) assignment(units int64) int {
	return slices.IndexFunc(l.assignments, func(a assignment) bool { return a.units == units })
}

func (l *register) judge(units int64, r risks) judgment {
	lost := 0 // at-risk assignments that were lost if an earlier assignment matches units
	for i, a := range slices.Backward(l.assignments) {
		f := r.proven(r.fate(a.write), a.seen)
		switch {
		case f == notApplied:
			continue
		case a.units == units:
			return judgment{atRiskLost: lost}
		case f == appliedAtRisk:
			lost++
		case f == applied:
			return l.undone(i, units)
		}
	}
	if units == 0 {
		return judgment{atRiskLost: lost}
	}
	return judgment{doubled: 1, why: fmt.Sprintf("%d units, which no write can have set", units)}
}

// undone classifies a final quantity that differs from assignment i, which was certainly applied.
func (l *register) undone(i int, units int64) judgment {
	a := l.assignments[i]
	earlier := func(e assignment) bool { return e.units == units }
	switch {
	case units > 0 && !slices.ContainsFunc(l.assignments[:i], earlier):
		return judgment{doubled: 1, why: fmt.Sprintf("%d units, which no write can have set; the last quantity set was %d", units, a.units)}
	case a.units == 0:
		return judgment{resurfaced: 1, why: fmt.Sprintf("%d removed units reappeared", units)}
	default:
		return judgment{lost: 1, missing: a.units - units, why: fmt.Sprintf("%d units, but the last quantity set was %d", units, a.units)}
	}
}
