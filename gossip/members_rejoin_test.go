package gossip

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

func testRejoin(seeds ...string) *Rejoin {
	return NewRejoin("10.0.0.1:7946", seeds, rand.New(rand.NewPCG(1, 2)))
}

var day = time.Date(2026, 5, 4, 3, 2, 1, 0, time.UTC)

func TestRejoinSeeds(t *testing.T) {
	r := testRejoin("10.0.0.1:7946", "10.0.0.2:7946", "10.0.0.3:7946", "cartd.example:7946")
	if got, want := r.Due(day), []string{"10.0.0.2:7946", "10.0.0.3:7946", "cartd.example:7946"}; !slices.Equal(got, want) {
		t.Errorf("first round: got %v", got)
	}
	r.Alive("10.0.0.2:7946")
	if got := r.Due(day.Add(time.Millisecond)); got != nil {
		t.Errorf("right after a round: got %v, want none", got)
	}
	if got, want := r.Due(day.Add(time.Minute)), []string{"10.0.0.3:7946", "cartd.example:7946"}; !slices.Equal(got, want) {
		t.Errorf("one alive: %v", got)
	}
	r.Lost("10.0.0.2:7946", day.Add(time.Hour))
	if got, want := r.Due(day.Add(time.Hour)), []string{"10.0.0.2:7946", "10.0.0.3:7946", "cartd.example:7946"}; !slices.Equal(got, want) {
		t.Errorf("lost again: %v", got)
	}
}

// rounds polls r for the duration d and returns the offsets at which any address was due.
func rounds(r *Rejoin, from time.Time, d time.Duration) (at []time.Duration) {
	for after := time.Duration(0); after < d; after += 10 * time.Millisecond {
		if r.Due(from.Add(after)) != nil {
			at = append(at, after)
		}
	}
	return at
}

func TestRejoinRounds(t *testing.T) {
	r := testRejoin("10.0.0.2:7946")
	at := rounds(r, day, time.Minute)
	if len(at) < 6 || at[1] > 1200*time.Millisecond || at[2]-at[1] > 2300*time.Millisecond {
		t.Errorf("without members: got rounds at %v, want intervals that double from 1s", at)
	}
	r.Alive("10.0.0.3:7946")
	at = rounds(r, day.Add(time.Hour), 10*time.Minute)
	intervals := make(map[time.Duration]bool)
	for i := 1; i < len(at); i++ {
		d := at[i] - at[i-1]
		intervals[d] = true
		if d < 13*time.Second || d > 17*time.Second {
			t.Errorf("got %v between two rounds, want about 15s", d)
		}
	}
	if len(at) < 36 || len(intervals) < 10 {
		t.Errorf("got %d rounds in 10 minutes with %d distinct intervals, want at least 36 and 10", len(at), len(intervals))
	}
}

func TestRejoinQuickRetries(t *testing.T) {
	const addr, deadSeed = "10.0.0.2:7946", "10.0.0.9:7946"
	r := testRejoin(deadSeed)
	r.Alive(addr)
	r.Due(day)
	r.Lost(addr, day)
	var quick []time.Duration // attempts outside the regular rounds, which include the seed
	var last time.Duration
	regular := 0
	for elapsed := time.Duration(0); elapsed < 10*time.Minute; elapsed += 10 * time.Millisecond {
		switch due := r.Due(day.Add(elapsed)); {
		case due == nil:
			continue
		case slices.Equal(due, []string{addr}):
			quick = append(quick, elapsed)
		case slices.Equal(due, []string{deadSeed, addr}):
			regular++
		default:
			t.Fatalf("after %v: got %v", elapsed, due)
		}
		if gap := elapsed - last; gap > 17*time.Second || last < time.Minute && gap > 1110*time.Millisecond {
			t.Errorf("no attempt between %v and %v", last, elapsed)
		}
		last = elapsed
	}
	if n := len(quick); n < 58 || n > 70 || quick[0] != 0 || quick[n-1] < 72*time.Second || quick[n-1] > 77*time.Second {
		t.Errorf("got quick retries at %v, want one per second for a minute, then 2, 4 and 8 s apart", quick)
	}
	if regular < 36 || regular > 44 {
		t.Errorf("got %d regular rounds in 10 minutes, want about 40", regular)
	}

	now := day.Add(time.Hour)
	r.Due(now)
	r.Alive(addr)
	r.Lost(addr, now)
	expect(t, "due after a second loss", r.Due(now), []string{addr})
	r.stopQuickRetries(addr)
	expect(t, "due without quick retries", r.Due(now.Add(5*time.Second)), nil)
	expect(t, "due in the next round", r.Due(now.Add(time.Minute)), []string{deadSeed, addr})
}

func TestRejoinForgetsAfterADay(t *testing.T) {
	r := testRejoin()
	r.Alive("10.0.0.2:7946")
	r.Lost("10.0.0.2:7946", day)
	if got := r.Due(day.Add(lostFor - time.Second)); !slices.Equal(got, []string{"10.0.0.2:7946"}) {
		t.Errorf("within a day: %v", got)
	}
	if got := r.Due(day.Add(lostFor + time.Minute)); got != nil {
		t.Errorf("after a day: %v", got)
	}
}

func TestRejoinIsBounded(t *testing.T) {
	r := testRejoin()
	for i := range 3 * maxLost {
		addr := fmt.Sprintf("10.0.1.%d:7946", i)
		r.Alive(addr)
		r.Lost(addr, day.Add(time.Duration(i)*time.Second))
	}
	got := r.Due(day.Add(time.Hour))
	if len(got) != maxLost || got[0] != "10.0.1.191:7946" || got[maxLost-1] != "10.0.1.128:7946" {
		t.Errorf("%d: %v", len(got), got)
	}
}

// Named seeds apply until the next call of Name. A process without members joins a new seed immediately.
func TestRejoinNamedSeeds(t *testing.T) {
	r := testRejoin("10.0.0.2:7946")
	r.Due(day)
	rounds(r, day, time.Minute)
	r.Name([]string{"10.0.0.2:7946", "10.0.0.3:7946"})
	now := day.Add(time.Minute)
	if got, want := r.Due(now), []string{"10.0.0.2:7946", "10.0.0.3:7946"}; !slices.Equal(got, want) {
		t.Errorf("after naming a new seed: got %v, want both seeds", got)
	}
	r.Name([]string{"10.0.0.3:7946"})
	if got := r.Due(now); got != nil {
		t.Errorf("after naming a known seed: got %v, want none", got)
	}
	r.Alive("10.0.0.2:7946")
	r.Alive("10.0.0.3:7946")
	r.Lost("10.0.0.3:7946", now)
	r.Name([]string{"10.0.0.3:7946", "10.0.0.4:7946"})
	if got, want := r.Due(now), []string{"10.0.0.3:7946"}; !slices.Equal(got, want) {
		t.Errorf("with a live member, before the next round: got %v, want only the lost address %v", got, want)
	}
	if got, want := r.Due(now.Add(time.Minute)), []string{"10.0.0.3:7946", "10.0.0.4:7946"}; !slices.Equal(got, want) {
		t.Errorf("next round: got %v, want the missing seeds", got)
	}
	r.Name(nil)
	if got, want := r.Due(now.Add(time.Hour)), []string{"10.0.0.3:7946"}; !slices.Equal(got, want) { // still due as a lost address
		t.Errorf("without named seeds: got %v, want the lost address", got)
	}
}

// A process that restarts at the same address becomes a member before its predecessor is declared dead.
func TestRejoinReplacement(t *testing.T) {
	r := testRejoin()
	r.Alive("10.0.0.2:7946")
	r.Alive("10.0.0.2:7946")
	r.Lost("10.0.0.2:7946", day)
	if r.Missing("10.0.0.2:7946") || r.Due(day) != nil {
		t.Error("the address is missing although a member is alive there")
	}
	r.Lost("10.0.0.2:7946", day)
	if !r.Missing("10.0.0.2:7946") {
		t.Error("the address is not missing after its last member was lost")
	}
	if got := r.Due(day.Add(time.Minute)); !slices.Equal(got, []string{"10.0.0.2:7946"}) {
		t.Errorf("%v", got)
	}
	r.Alive("10.0.0.2:7946")
	r.Left("10.0.0.2:7946")
	if !r.Missing("10.0.0.2:7946") || r.Due(day.Add(time.Hour)) != nil {
		t.Error("an address is due although its member left")
	}
	if r.Missing("10.0.0.1:7946") {
		t.Error("the process's own address is missing")
	}
}
