package clock

import (
	"errors"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

const day = 24 * time.Hour

// machine is a pair of clocks that a test moves by hand.
type machine struct {
	uptime, stepped time.Duration

	offset time.Duration // as the other nodes report it
	wrong  bool
	checks int
}

func (m *machine) wall() time.Time {
	return time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC).Add(m.uptime + m.stepped)
}

func (m *machine) clock() *Clock {
	return New(m.wall, func() time.Duration { return m.uptime }, func() (time.Duration, bool) {
		m.checks++
		return m.offset, m.wrong
	})
}

func TestElapsedIgnoresSteps(t *testing.T) {
	var m machine
	c := m.clock()
	start := c.Elapsed()
	m.uptime, m.stepped = time.Second, -40*day
	if got := time.Duration(c.Elapsed() - start); got != time.Second {
		t.Errorf("%v elapsed, want 1s", got)
	}
}

func TestSkewCheckIsCachedUntilAStep(t *testing.T) {
	var m machine
	c := m.clock()
	for i, step := range []struct {
		passes, steps time.Duration
		checks        int
	}{{0, 0, 1}, {skewCheckTTL / 2, 0, 1}, {0, time.Second, 2}, {skewCheckTTL, 0, 3}} {
		m.uptime, m.stepped = m.uptime+step.passes, m.stepped+step.steps
		c.Read()
		if m.checks != step.checks {
			t.Fatalf("step %d: %d skew checks, want %d", i, m.checks, step.checks)
		}
	}
}

func TestOutvotedClockIsCorrectedAndRejectsWrites(t *testing.T) {
	m := machine{offset: -time.Hour, wrong: true}
	c := m.clock()
	if got, want := c.Moment().Time, m.wall().Add(-time.Hour); !got.Equal(want) {
		t.Errorf("Moment is %v, want %v", got, want)
	}
	if err := c.CheckWritable(); !errors.Is(err, &rules.Error{Reason: rules.NotDurable}) {
		t.Errorf("CheckWritable returned %v, want not-durable", err)
	}
	if r, _ := c.Read(); r.Suspect(r.Lead) == nil {
		t.Error("an outvoted clock is not suspected")
	}
	m.offset, m.wrong = 0, false
	if err := c.CheckWritable(); err != nil {
		t.Errorf("CheckWritable returned %v right after the nodes agreed again", err)
	}
}

func TestTiedVoteOnlyDelaysExpiry(t *testing.T) {
	for offset, want := range map[time.Duration]time.Duration{-time.Hour: -time.Hour, -time.Second: 0, time.Hour: 0} {
		c := (&machine{offset: offset}).clock()
		if got, err := c.Moment().Doubt, c.CheckWritable(); got != want || err != nil {
			t.Errorf("offset %v: doubt is %v and CheckWritable returned %v, want %v and nil", offset, got, err, want)
		}
	}
}

func TestLargeForwardStepRecordsASlowPeriod(t *testing.T) {
	var m machine
	c := m.clock()
	lead := c.Lead()
	m.uptime, m.stepped = time.Hour, MaxStep
	if r, _ := c.Read(); r.Suspect(lead) != nil || len(r.Slow) != 0 {
		t.Errorf("a step of MaxStep gives %+v and %v", r, r.Suspect(lead))
	}
	written := crdt.TimestampAt(m.wall())
	m.stepped += 40 * day
	r, _ := c.Read()
	if r.Steps != 1 || len(r.Slow) != 1 || !r.Slow[0].Covers(written, 0) || r.Slow[0].Behind != 40*day || r.Suspect(lead) == nil {
		t.Errorf("a step of 40 days gives %+v and %v", r, r.Suspect(lead))
	}
	m.stepped -= 40 * day
	if r, _ := c.Read(); len(r.Slow) != 0 {
		t.Errorf("the periods %v remain after the step was undone", r.Slow)
	}
}

func TestSlowPeriodCoversTheWritesOfPeers(t *testing.T) {
	var m machine
	c := m.clock()
	beforeStart := m.wall().Add(-time.Minute)
	m.uptime = time.Hour
	afterCorrection := m.wall().Add(time.Minute)
	m.stepped = 40 * day
	for _, written := range []time.Time{beforeStart, afterCorrection} {
		lifetime := crdt.Lifetime{Updated: crdt.TimestampAt(written), Expires: crdt.TimestampAt(written.Add(rules.TimeToLive))}
		if c.Moment().Expired(lifetime) {
			t.Errorf("a cart that a peer wrote at %v has expired", written)
		}
	}
}
