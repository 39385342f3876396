package checker

import (
	"fmt"
	"slices"
)

// judgement is what is wrong with a line: numbers of writes, the fewest that explain what is there.
type judgment struct {
	lost, resurfaced, doubled int
	atRiskLost                int   // which is not wrong
	missing, extra            int64 // units that were lost, and that were counted twice
	why                       string
}

// counter is a line that everybody adds to, and nobody takes anything off: for one client it never falls.
type counter struct {
	adds     []counted
	sum      int64 // of all units that were asked for
	maxShown int64 // the most units that somebody was shown,
	during   span  // for the last time then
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
	var certain, possible []int64 // units
	var cost []int                // of those possible: 1 where its absence is a loss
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
		return judgment{doubled: minWrites(append(certain, possible...), units-total), extra: units - total, why: fmt.Sprintf("%d too many: %s", units-total, why)}
	case units < acknowledgedUnits:
		return judgment{lost: minWrites(certain, acknowledgedUnits-units), missing: acknowledgedUnits - units, why: fmt.Sprintf("%d missing: %s", acknowledgedUnits-units, why)}
	case units < floor:
		return judgment{lost: 1, missing: floor - units, why: fmt.Sprintf("%d missing: %s, and a client saw %d", floor-units, why, l.maxShown)}
	}
	missing, ok := minExclusionCost(possible, cost, units-acknowledgedUnits)
	if !ok {
		return judgment{lost: 1, why: why + ", but no combination of these gives that quantity"}
	}
	return judgment{atRiskLost: missing}
}

// fewest returns how many of the units it takes at least to make a sum of that much, and 1 at least.
func minWrites(units []int64, sum int64) int {
	units = slices.Sorted(slices.Values(units))
	n := 0
	for sum > 0 && n < len(units) {
		n++
		sum -= units[len(units)-n]
	}
	return max(1, n)
}

// choose returns the least cost of leaving out some of units so that the others make the sum, and whether they
// can. It takes as many steps as there are units times the sum, both bounded by maxCartWrites.
func minExclusionCost(units []int64, cost []int, sum int64) (int, bool) {
	const impossible = -1
	best := make([]int, sum+1) // by sum, of the units so far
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
			if s >= n && best[s-n] != impossible && (without == impossible || best[s-n] < without) {
				without = best[s-n]
			}
			best[s] = without
		}
	}
	return best[sum], best[sum] != impossible
}

// once is a line that is added once. A client that has seen it may see it go, but not come back.
type once struct {
	added    *write
	units    int64
	removals []*write
	seen     span // when it was shown for the last time
	gone     span // when somebody who had seen it was shown the cart without it, for the last time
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

// removed reports whether a removal was acknowledged.
func (l *once) removed() bool {
	return slices.ContainsFunc(l.removals, func(w *write) bool { return w.outcome == acknowledged })
}

// missing compares that a removal found nothing to remove with what was asked for: in vain after another one only.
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

// register is a line that one client alone sets and removes, and leaves to itself after an outcome that it does not
// know. Each assignment is greater than those before, so nobody sees a smaller one after a greater one.
type register struct {
	assignments []assignment // 0 units are a removal
	last        int64        // that was assigned
	removed     int64        // what was the last one when it was removed for the last time
}

type assignment struct {
	write *write
	units int64
	seen  span // when its effect was shown for the last time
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
		// At least the first removal after that has happened, or one that came later.
		i := l.assignment(before.units)
		i += slices.IndexFunc(l.assignments[i:], func(a assignment) bool { return a.units == 0 })
		l.assignments[i].seen = during
		return observation{units: before.units, gone: true}, nil
	case units > l.last:
		return before, impossibility("%d units, but the largest quantity set was %d", units, l.last)
	case units < before.units || units == before.units && before.gone:
		return before, regression("quantity went back to %d after %s", units, before)
	}
	l.assignments[l.assignment(units)].seen = during
	return observation{units: units}, nil
}

// assignment returns the index of the assignment of so many units, or -1.
func (l *register) assignment(units int64) int {
	return slices.IndexFunc(l.assignments, func(a assignment) bool { return a.units == units })
}

func (l *register) judge(units int64, r risks) judgment {
	lost := 0 // acknowledged at risk, and undone if the units are those of an earlier one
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

// undone judges units that are there instead of those that assignment i has certainly made.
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
