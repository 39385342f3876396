package chaos

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/cartload/checker"
)

// period is a while during which a node was not one that has to answer. One without an end goes on.
type period struct{ from, to time.Time }

// overlaps reports whether some of the time from began to ended is in the period.
func (p period) overlaps(began, ended time.Time) bool {
	return !ended.Before(p.from) && (p.to.IsZero() || !began.After(p.to))
}

// account is what shoppers got, attempt by attempt.
type attemptLog struct {
	mu       sync.Mutex
	attempts []checker.Attempt
}

func (a *attemptLog) observe(attempt checker.Attempt) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.attempts = append(a.attempts, attempt)
}

// since returns the attempts that began at a time or later.
func (a *attemptLog) since(from time.Time) []checker.Attempt {
	a.mu.Lock()
	defer a.mu.Unlock()
	var recent []checker.Attempt
	for _, attempt := range a.attempts {
		if !attempt.Began.Before(from) {
			recent = append(recent, attempt)
		}
	}
	return recent
}

// share is how many of all attempts were answered as they should be.
type successRate struct {
	succeeded, total int
	failures         map[string]int // the others, by what they got
}

// availability returns the share of attempts that succeeded, of those that no period of their node overlaps, and whose
// failure is not forgiven.
func availability(attempts []checker.Attempt, excused [][]period, isExpected func(checker.Attempt) bool) successRate {
	s := successRate{failures: make(map[string]int)}
	for _, a := range attempts {
		ended := a.Began.Add(a.Took)
		if slices.ContainsFunc(excused[a.Node], func(p period) bool { return p.overlaps(a.Began, ended) }) {
			continue
		}
		if a.Outcome != checker.OK && isExpected(a) {
			continue
		}
		s.total++
		if a.Outcome == checker.OK {
			s.succeeded++
		} else {
			s.failures[fmt.Sprintf("%s at node %d: %s", a.Kind, a.Node+1, a.Problem)]++
		}
	}
	return s
}

// atLeast reports whether at least so many of 100,000 succeeded. Without attempts nothing is known, and it is not so.
func (s successRate) atLeast(of100000 int) bool {
	return s.total > 0 && s.succeeded*100_000 >= of100000*s.total
}

// most is 99.9 %, in parts of 100,000.
const threeNines = 99_900

func (s successRate) String() string {
	if s.total == 0 {
		return "no attempts"
	}
	return percent(s.succeeded*100_000/s.total) + " %"
}

// percent writes parts of 100,000 as percents.
func percent(of100000 int) string { return fmt.Sprintf("%d.%03d", of100000/1000, of100000%1000) }

func isWrite(a checker.Attempt) bool { return a.Kind != "read" }

// longestGap returns the longest time between two times, in which no write was acknowledged.
func longestGap(attempts []checker.Attempt, from, to time.Time) time.Duration {
	acknowledged := []time.Time{from, to}
	for _, a := range attempts {
		if at := a.Began.Add(a.Took); isWrite(a) && a.Outcome == checker.OK && at.After(from) && at.Before(to) {
			acknowledged = append(acknowledged, at)
		}
	}
	slices.SortFunc(acknowledged, time.Time.Compare)
	longest := time.Duration(0)
	for i, at := range acknowledged[1:] {
		longest = max(longest, at.Sub(acknowledged[i]))
	}
	return longest
}

// takeOver returns the longest time, over all carts, until the first write to a cart was acknowledged after a kill:
// since the kill where a write was on its way then, otherwise since the first one that was sent. A cart whose
// writes were not acknowledged counts until the end.
func longestTakeover(attempts []checker.Attempt, killed, end time.Time) time.Duration {
	firstWrite, acknowledged := make(map[int]time.Time), make(map[int]time.Time)
	for _, a := range attempts {
		ended := a.Began.Add(a.Took)
		if !isWrite(a) || ended.Before(killed) {
			continue
		}
		since := a.Began
		if since.Before(killed) {
			since = killed
		}
		if first, ok := firstWrite[a.Cart]; !ok || since.Before(first) {
			firstWrite[a.Cart] = since
		}
		if a.Outcome != checker.OK {
			continue
		}
		if first, ok := acknowledged[a.Cart]; !ok || ended.Before(first) {
			acknowledged[a.Cart] = ended
		}
	}
	longest := time.Duration(0)
	for cart, since := range firstWrite {
		until, ok := acknowledged[cart]
		if !ok {
			until = end
		}
		longest = max(longest, until.Sub(since))
	}
	return longest
}
