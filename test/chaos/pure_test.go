package chaos

import (
	"testing"
	"time"

	"cartd/internal/cartload/checker"
)

var start = time.Date(2026, 11, 23, 12, 0, 0, 0, time.UTC)

func at(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }

// attempt returns an add at node that starts and ends at the given milliseconds.
func attempt(node, from, to int, outcome checker.Outcome) checker.Attempt {
	return checker.Attempt{Node: node, Kind: "add", Began: at(from), Took: at(to).Sub(at(from)), Outcome: outcome}
}

func TestAvailability(t *testing.T) {
	const good, bad = checker.OK, checker.Refused
	isExpected := func(a checker.Attempt) bool { return a.Problem == "forgiven" }
	expected := attempt(1, 100, 200, bad)
	expected.Problem = "forgiven"
	excused := [][]period{{{at(100), at(200)}, {at(300), time.Time{}}}, nil}
	for _, test := range []struct {
		name      string
		attempt   checker.Attempt
		good, all int
	}{
		{"before", attempt(0, 50, 99, bad), 0, 1},
		{"ends in an excused period", attempt(0, 50, 100, bad), 0, 0},
		{"begins in an excused period", attempt(0, 200, 250, bad), 0, 0},
		{"inside an excused period", attempt(0, 120, 130, good), 0, 0},
		{"spans an excused period", attempt(0, 50, 250, bad), 0, 0},
		{"between", attempt(0, 201, 299, good), 1, 1},
		{"excused period without an end", attempt(0, 1000, 1001, bad), 0, 0},
		{"another node", attempt(1, 100, 200, bad), 0, 1},
		{"expected failure", expected, 0, 0},
		{"no response", attempt(1, 100, 200, checker.Unknown), 0, 1},
		{"invalid response", attempt(1, 100, 200, checker.Wrong), 0, 1},
	} {
		if s := availability([]checker.Attempt{test.attempt}, excused, isExpected); s.succeeded != test.good || s.total != test.all {
			t.Errorf("%s: got %d of %d, want %d of %d", test.name, s.succeeded, s.total, test.good, test.all)
		}
	}
}

func TestSuccessRate(t *testing.T) {
	for _, test := range []struct {
		good, all int
		text      string
		enough    bool
	}{
		{0, 0, "no attempts", false},
		{1000, 1000, "100.000 %", true},
		{999, 1000, "99.900 %", true},
		{998, 999, "99.899 %", false},
		{99_999, 100_000, "99.999 %", true},
		{0, 7, "0.000 %", false},
	} {
		s := successRate{succeeded: test.good, total: test.all}
		if s.String() != test.text || s.atLeast(threeNines) != test.enough {
			t.Errorf("%d of %d: String() = %v, atLeast(threeNines) = %v", test.good, test.all, s, s.atLeast(threeNines))
		}
	}
	if (successRate{succeeded: 99_999, total: 100_000}).atLeast(100_000) {
		t.Error("99.999 % satisfies a target of 100 %")
	}
}

func TestLongestGap(t *testing.T) {
	const good, bad = checker.OK, checker.Refused
	read := attempt(0, 0, 500, good)
	read.Kind = "read"
	for _, test := range []struct {
		name     string
		attempts []checker.Attempt
		ms       int
	}{
		{"nothing acknowledged", []checker.Attempt{attempt(0, 0, 400, bad), read}, 1000},
		{"at the start", []checker.Attempt{attempt(0, 0, 700, good), attempt(0, 0, 900, good)}, 700},
		{"at the end", []checker.Attempt{attempt(0, 0, 100, good), attempt(0, 0, 300, good)}, 700},
		{"between, out of order", []checker.Attempt{attempt(0, 0, 800, good), attempt(0, 790, 795, good), attempt(0, 0, 200, good)}, 595},
		{"outside", []checker.Attempt{attempt(0, -10, -5, good), attempt(0, 900, 2000, good), attempt(0, 0, 400, good)}, 600},
	} {
		if gap := longestGap(test.attempts, at(0), at(1000)); gap != at(test.ms).Sub(start) {
			t.Errorf("%s: got %v, want %d ms", test.name, gap, test.ms)
		}
	}
}

func TestLongestTakeover(t *testing.T) {
	const good, bad = checker.OK, checker.Unknown
	of := func(cart int, got checker.Attempt) checker.Attempt {
		got.Cart = cart
		return got
	}
	for _, test := range []struct {
		name     string
		attempts []checker.Attempt
		ms       int
	}{
		{"no writes after the kill", []checker.Attempt{attempt(0, -100, -1, good)}, 0},
		{"in flight at the kill", []checker.Attempt{attempt(0, -50, 10, bad), attempt(1, 30, 70, good)}, 70},
		{"acknowledged by another node", []checker.Attempt{attempt(0, -50, 10, bad), attempt(1, -5, 20, good), attempt(1, 400, 700, good)}, 20},
		{"later", []checker.Attempt{attempt(1, 300, 340, good), attempt(1, 500, 900, good)}, 40},
		{"never", []checker.Attempt{attempt(1, 300, 340, bad)}, 700},
		{
			"the slowest of all carts",
			[]checker.Attempt{of(1, attempt(1, 0, 40, good)), of(2, attempt(1, 100, 110, bad)), of(2, attempt(1, 150, 190, good)), of(3, attempt(1, 0, 5, good))},
			90,
		},
	} {
		if got := longestTakeover(test.attempts, at(0), at(1000)); got != at(test.ms).Sub(start) {
			t.Errorf("%s: got %v, want %d ms", test.name, got, test.ms)
		}
	}
}

func TestTable(t *testing.T) {
	r := row{
		nemesis:      "kill",
		totals:       checker.Totals{Operations: 5, Acknowledged: 4, Refused: 3},
		verdict:      checker.Verdict{Lost: 6, AtRiskLost: 7, Resurfaced: 8, Doubled: 9, Sessions: 10},
		availability: successRate{succeeded: 1999, total: 2000},
		gap:          1234 * time.Millisecond,
		convergence:  time.Second,
		statesSent:   11,
	}
	const want = `| nemesis | operations | acknowledged | rejected | lost | at risk, lost | resurfaced | doubled | sessions | availability | longest gap | takeover | convergence | states sent |
|---|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|--:|
| kill | 5 | 4 | 3 | 6 | 7 | 8 | 9 | 10 | 99.950 % | 1.23 s | – | 1.00 s | 11 |
`
	if got := table([]row{r}); got != want {
		t.Errorf("\n%s", got)
	}
}
