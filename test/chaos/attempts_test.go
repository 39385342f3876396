package chaos

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"cartd/internal/cartload/checker"
)

// period is a time span during which a node is excused from responding. A zero end means that it is still ongoing.
type period struct{ from, to time.Time }

// overlaps reports whether the interval from began to ended intersects p.
func (p period) overlaps(began, ended time.Time) bool {
	return !ended.Before(p.from) && (p.to.IsZero() || !began.After(p.to))
}

// attemptLog records the outcome of every request attempt that the shoppers make.
type attemptLog struct {
	mu       sync.Mutex
	attempts []checker.Attempt
}

func (a *attemptLog) observe(attempt checker.Attempt) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.attempts = append(a.attempts, attempt)
}

// since returns the attempts that began at or after from.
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

// successRate counts how many attempts succeeded.
type successRate struct {
	succeeded, total int
	failures         map[string]int // failed attempts, counted by kind, node and problem
}

// availability returns the success rate of attempts. It ignores attempts that overlap an excused period of their node,
// and failures for which isExpected returns true. excused is indexed by node.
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

// atLeast reports whether at least of100000 in 100,000 attempts succeeded. It returns false if there were no attempts.
func (s successRate) atLeast(of100000 int) bool {
	return s.total > 0 && s.succeeded*100_000 >= of100000*s.total
}

// threeNines is 99.9%, in parts per 100,000.
const threeNines = 99_900

func (s successRate) String() string {
	if s.total == 0 {
		return "no attempts"
	}
	return percent(s.succeeded*100_000/s.total) + " %"
}

// percent formats parts per 100,000 as a percentage.
func percent(of100000 int) string { return fmt.Sprintf("%d.%03d", of100000/1000, of100000%1000) }

func isWrite(a checker.Attempt) bool { return a.Kind != "read" }

// longestGap returns the longest interval between from and to in which no write was acknowledged.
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

// longestTakeover returns the longest time that any cart waited for its first acknowledged write after a kill. A cart's
// wait starts at the kill if a write was in flight then, and otherwise when its next write was sent. If no write was
// acknowledged, the wait lasts until end.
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
