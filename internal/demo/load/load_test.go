package load

import (
	"context"
	"math"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m)
}

// run plays a scenario against three fake regions on a fake clock, and then checks the verdict of an audit.
func run(t *testing.T, play func(t *testing.T, w *world, l *Load), verdict func(Verdict) bool) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "eu", "us", "ap")
		l := w.start(50)
		defer l.Stop()
		play(t, w, l)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if v := l.Audit(ctx); v.Acknowledged == 0 || !verdict(v) {
			t.Error(v)
		}
	})
}

func allFound(v Verdict) bool { return v.Acknowledged == v.Found && v.Unseen == 0 }

// In a long run, all acknowledged units are found and retired carts do not accumulate.
func TestLong(t *testing.T) {
	testutil.SkipUnderRace(t)
	run(t, func(t *testing.T, w *world, l *Load) {
		// Without reads, the same number of adds takes less time.
		rate, reads := 200.0, testutil.Size(0, 0.5)
		if err := l.Change(Change{Rate: &rate, Reads: &reads}); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(testutil.Size(36*time.Second, time.Minute))
		s := l.State()
		if s.Acknowledged != s.Found || s.Acknowledged < 9000 || s.Errors > 0 || s.Carts < shoppers-10 {
			t.Errorf("%+v", s)
		}
		if s.RequestsPerSecond < 150 || s.RequestsPerSecond > 250 {
			t.Errorf("%v requests per second, want about 200", s.RequestsPerSecond)
		}
		if s.ConvergedP50 < 19 || s.ConvergedP99 > 30 {
			t.Errorf("converged in %v to %v ms, want %v", s.ConvergedP50, s.ConvergedP99, lag)
		}
		w.change(func() {
			if w.Created < 70 || len(w.Carts) > shoppers+10 || len(l.retired) > 10 {
				t.Errorf("%d of %d carts remain, %d retired carts are waiting", len(w.Carts), w.Created, len(l.retired))
			}
		})
	}, allFound)
}

func TestChange(t *testing.T) {
	run(t, func(t *testing.T, _ *world, l *Load) {
		synctest.Sleep(10 * time.Second)
		none, all, many := 0.0, 1.0, 300.0
		for _, c := range []struct {
			change      Change
			least, most float64 // requests per second
		}{{Change{Rate: &none}, 0, 0}, {Change{Rate: &many, Reads: &all}, 250, 350}} {
			if err := l.Change(c.change); err != nil {
				t.Fatal(err)
			}
			synctest.Sleep(10 * time.Second)
			if s := l.State(); s.RequestsPerSecond < c.least || s.RequestsPerSecond > c.most {
				t.Errorf("%+v", s)
			}
		}
		before := l.State()
		synctest.Sleep(testutil.Size(compareEvery+time.Second, 20*time.Second))
		if s := l.State(); s.Acknowledged > before.Acknowledged+100 {
			t.Errorf("acknowledged units rose to %d from %d although shoppers only read", s.Acknowledged, before.Acknowledged)
		}
		for _, bad := range []float64{-1, math.NaN(), maxRate + 1} {
			if l.Change(Change{Rate: &bad}) == nil || l.Change(Change{Rate: &none, Reads: &bad}) == nil {
				t.Errorf("%v was accepted, want an error", bad)
			}
		}
		if s := l.State(); s.Rate != many || s.Reads != all {
			t.Errorf("%+v", s)
		}
	}, allFound)
}

// An add that never reaches one region is reported as missing.
func TestLost(t *testing.T) {
	testutil.SkipUnderRace(t)
	run(t, func(t *testing.T, w *world, l *Load) {
		synctest.Sleep(10 * time.Second)
		w.change(func() { w.LoseNext = true })
		synctest.Sleep(40 * time.Second)
		if s := l.State(); s.Found >= s.Acknowledged || s.Found < s.Acknowledged-3 {
			t.Errorf("%+v", s)
		}
	}, func(v Verdict) bool { return v.Found < v.Acknowledged })
}

// An erased cart is not reported as missing, even if the response to the erasure was lost.
func TestErased(t *testing.T) {
	testutil.SkipUnlessLong(t)
	run(t, func(t *testing.T, w *world, l *Load) {
		w.change(func() { w.DropEraseResponses = true })
		rate, reads := 300.0, testutil.Size(0, 0.5)
		if err := l.Change(Change{Rate: &rate, Reads: &reads}); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(testutil.Size(25*time.Second, 40*time.Second))
		if s := l.State(); s.Acknowledged != s.Found {
			t.Errorf("%+v", s)
		}
		w.change(func() {
			if w.Created < shoppers+10 {
				t.Errorf("only %d carts were created, so too few were retired", w.Created)
			}
		})
	}, allFound)
}

// Units that an audit has no time to check do not count as lost.
func TestCutShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "eu", "us")
		l := w.start(50)
		synctest.Sleep(20 * time.Second)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if v := l.Audit(ctx); v.Acknowledged != v.Found || v.Unseen == 0 {
			t.Error(v)
		}
	})
}

func TestDoubledAdd(t *testing.T) {
	testutil.SkipUnderRace(t)
	run(t, func(t *testing.T, w *world, l *Load) {
		synctest.Sleep(10 * time.Second)
		w.change(func() { w.DoubleNext = true })
		synctest.Sleep(20 * time.Second)
		if s := l.State(); s.Found <= s.Acknowledged || s.Found > s.Acknowledged+3 {
			t.Errorf("%+v", s)
		}
	}, func(v Verdict) bool { return v.Found > v.Acknowledged })
}

// Writes on one side of a partition need not be found on the other side until it heals.
func TestSevered(t *testing.T) {
	run(t, func(t *testing.T, w *world, l *Load) {
		before := l.State()
		for _, region := range testutil.UnderRace([]string{"us"}, []string{"us", "eu"}) {
			w.change(func() { w.Severed = region })
			for range testutil.Size(7, 10) {
				synctest.Sleep(5 * time.Second)
				if s := l.State(); s.Acknowledged != s.Found {
					t.Fatalf("%s is cut off: %+v", region, s)
				}
			}
			s := l.State()
			if s.Acknowledged < before.Acknowledged+1000 {
				t.Errorf("%d units are acknowledged after %d", s.Acknowledged, before.Acknowledged)
			}
			if s.Everywhere > s.Found-1000 {
				t.Errorf("%s is cut off, but %d of %d units count as found everywhere", region, s.Everywhere, s.Found)
			}
			w.Heal()
			synctest.Sleep(testutil.Size(25*time.Second, 40*time.Second))
			before = l.State()
			if before.Everywhere != before.Found {
				t.Errorf("after the cut: %+v", before)
			}
		}
	}, allFound)
}

// The checks go on without requests, so the counts meet after a partition.
func TestSeveredAtRateZero(t *testing.T) {
	run(t, func(t *testing.T, w *world, l *Load) {
		w.change(func() { w.Severed = "us" })
		synctest.Sleep(2 * compareEvery)
		if err := l.Change(Change{Rate: new(0.0)}); err != nil {
			t.Fatal(err)
		}

		w.Heal()
		synctest.Sleep(2 * compareEvery)
		if s := l.State(); s.Everywhere != s.Acknowledged {
			t.Errorf("%+v", s)
		}
	}, allFound)
}

// Shoppers fail over while a node or a whole region is down.
func TestDown(t *testing.T) {
	run(t, func(t *testing.T, w *world, l *Load) {
		synctest.Sleep(10 * time.Second)
		for _, down := range [][]string{{"eu-1"}, {"eu-1", "eu-2"}, {"us-1"}} {
			for name, n := range w.Nodes {
				n.Down.Store(slices.Contains(down, name))
			}
			synctest.Sleep(testutil.Size(settleTime+2*time.Second, 20*time.Second))
			s := l.State()
			if s.RequestsPerSecond < 30 || s.ErrorsPerSecond > 0 || s.Acknowledged != s.Found {
				t.Errorf("without %v: %+v", down, s)
			}
		}
	}, allFound)
}

// The load survives an outage of all nodes and resumes afterwards.
func TestAllNodesDown(t *testing.T) {
	run(t, func(t *testing.T, w *world, l *Load) {
		for _, down := range []bool{true, false} {
			for _, n := range w.Nodes {
				n.Down.Store(down)
			}
			synctest.Sleep(20 * time.Second)
		}
		if s := l.State(); s.RequestsPerSecond < 30 || s.Acknowledged == 0 {
			t.Errorf("%+v", s)
		}
	}, allFound)
}
