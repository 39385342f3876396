package flush

import (
	"testing"
	"time"

	"cartd/cart/rules"
)

const epoch = int64(24 * time.Hour)

// testQueue is a Queue with a manual clock. A cart's rank is the first byte of its id, and a change is the time at which it
// becomes durable.
type testQueue struct {
	*Queue[int64]
	now int64
}

func newTestQueue() *testQueue {
	q := &testQueue{now: epoch}
	q.Queue = NewQueue[int64](func(id [16]byte) int { return int(id[0]) }, func() int64 { return q.now })
	return q
}

// takeRanks advances the clock, and returns the ranks of the carts in a round at that time.
func (q *testQueue) takeRanks(after time.Duration) (ranks string) {
	q.now += int64(after)
	defer q.Inspected()
	for _, e := range q.TakeRound(q.now) {
		ranks += string('0' + e.ID[0])
	}
	return ranks
}

func TestPauseFollowsLateRounds(t *testing.T) {
	q := newTestQueue()
	for _, step := range []struct{ after, roundAge, want time.Duration }{
		{RoundEvery, RoundEvery, RoundEvery},
		{RoundEvery, time.Second / 2, 2 * time.Second},
		{RoundEvery, 0, 2*time.Second - RoundEvery/2},
		{2 * time.Second, 300 * time.Millisecond, 1200 * time.Millisecond},
		{RoundEvery, time.Minute, MaxPause},
		{2 * MaxPause, 0, RoundEvery},
	} {
		q.now += int64(step.after)
		q.AdaptPause(q.now, step.roundAge)
		if got := q.Pause(); got != step.want {
			t.Errorf("with a round of %v: got a pause of %v, want %v", step.roundAge, got, step.want)
		}
	}
}

// The pause also applies to carts that were queued before it grew.
func TestPauseDelaysFurtherOwners(t *testing.T) {
	q := newTestQueue()
	for rank := range byte(3) {
		q.Add(rules.ID{rank}, q.now)
	}
	q.AdaptPause(q.now, time.Second/2)
	const takeover = 4*time.Second + RoundEvery

	for _, step := range []struct {
		after time.Duration
		want  string
	}{{0, "0"}, {takeover - 1, ""}, {1, "1"}, {takeover, "2"}} {
		if got := q.takeRanks(step.after); got != step.want {
			t.Errorf("after %v: the round has the ranks %q, want %q", time.Duration(q.now-epoch), got, step.want)
		}
	}
}

// Memory pressure expedites the flushes again and again.
func TestRepeatedExpeditePostponesNothing(t *testing.T) {
	q := newTestQueue()
	q.Add(rules.ID{1}, q.now)
	q.Expedite()
	if got := q.takeRanks(LossStagger - 1); got != "" {
		t.Errorf("the round has the ranks %q before LossStagger has passed", got)
	}

	q.Expedite()
	if !q.RoundDue(q.now + 1) {
		t.Error("no round is due after LossStagger")
	}
}

// run plays the loop for a second, in which a change arrives every millisecond. It returns the number of wake-ups, and the age of
// each change at its hedge.
func (q *testQueue) run(durableAfter func(n int) time.Duration) (wakeUps int, hedges []time.Duration) {
	created := make(map[int64]int64)
	steps := Steps[int64]{
		Check: func(durableAt int64) bool { return q.now < durableAt },
		Hedge: func(durableAt int64) bool {
			if q.now < durableAt {
				hedges = append(hedges, time.Duration(q.now-created[durableAt]))
			}
			return false
		},
	}

	sleep, wake := q.SleepTime()
	wakeAt := q.now + int64(sleep)
	for n := range 1000 {
		durableAt := q.now + int64(durableAfter(n))
		created[durableAt] = q.now
		q.Watch(durableAt)
		q.now += int64(time.Millisecond)

		select {
		case <-wake:
		default:
			if q.now < wakeAt {
				continue
			}
		}
		wakeUps++
		q.Escalate(q.now, steps)
		sleep, wake = q.SleepTime()
		wakeAt = q.now + int64(sleep)
	}
	return wakeUps, hedges
}

func TestDurableChangesShareAWakeUp(t *testing.T) {
	wakeUps, hedges := newTestQueue().run(func(int) time.Duration { return time.Millisecond })
	if want := int(time.Second/HedgeAfter) + 1; wakeUps > want || len(hedges) > 0 {
		t.Errorf("got %d wake-ups and %d hedges, want at most %d and none", wakeUps, len(hedges), want)
	}
}

func TestHedgesAreOnTime(t *testing.T) {
	for _, every := range []int{1, 7, 100} {
		wakeUps, hedges := newTestQueue().run(func(n int) time.Duration {
			if n%every == 0 {
				return time.Hour
			}
			return time.Millisecond
		})

		if want := 970 / every; len(hedges) < want {
			t.Errorf("one in %d changes pending: got %d hedges, want at least %d", every, len(hedges), want)
		}
		for _, age := range hedges {
			if age < HedgeAfter || age > HedgeAfter+Tick {
				t.Fatalf("one in %d changes pending: a hedge came after %v, want %v", every, age, HedgeAfter)
			}
		}
		if limit := int(time.Second / Tick); wakeUps > limit {
			t.Errorf("one in %d changes pending: got %d wake-ups, want at most %d", every, wakeUps, limit)
		}
	}
}

// After a slow commit, each cart that has changed meanwhile is queued when it is already overdue.
func TestOverdueCartsShareARound(t *testing.T) {
	q := newTestQueue()
	q.takeRanks(0)
	q.Add(rules.ID{0}, q.now-int64(time.Second))
	if q.RoundDue(q.now) || !q.RoundDue(q.now+int64(Tick)) {
		t.Errorf("the round is due after %v, want %v", time.Duration(q.roundAt-q.now), Tick)
	}
}

func TestEarlyRound(t *testing.T) {
	q := newTestQueue()
	old, recent, ofPeer := rules.ID{0, 1}, rules.ID{0, 2}, rules.ID{1}
	q.Add(old, q.now-int64(earlyAge))
	q.Add(recent, q.now-int64(earlyAge)+1)
	q.Add(ofPeer, q.now-int64(RoundEvery))

	at, ok := q.EarlyRound(q.now)
	if round := q.TakeRound(at); !ok || len(round) != 1 || round[0].ID != old {
		t.Errorf("got the round %v (%t), want only the old cart", round, ok)
	}
	if _, ok := q.EarlyRound(q.now + int64(earlyEvery) - 1); ok {
		t.Error("another early round follows at once")
	}

	q.AdaptPause(q.now, time.Second/2)
	if _, ok := q.EarlyRound(q.now + int64(RoundEvery)); ok {
		t.Error("there is an early round although rounds are late")
	}
}
