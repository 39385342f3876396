package audit

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/testutil"
)

func wantNear(t *testing.T, what string, got, want, margin int) {
	t.Helper()
	if got < want-margin || got > want+margin {
		t.Fatalf("%s: got %d, want %d ± %d", what, got, want, margin)
	}
}

func TestPacing(t *testing.T) {
	for _, test := range []struct {
		name                      string
		rate, reviewCost, seconds int
	}{
		{"slow", 100, 0, 100},
		{"several pages a second", 10_000, 0, 1},
		{"costly reviews", 1000, 4, 50},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(10_000)
				w.reviewCost = test.reviewCost
				p := w.start(t, test.rate, 0).wantLast(t, 2*time.Minute, 1)
				wantNear(t, "milliseconds", int(p.Ended.Sub(p.Began).Milliseconds()), 1000*test.seconds, 200)
				if reviews, carts := w.reviewed(); reviews != 10_000 || carts != 10_000 || p.Carts != 10_000 {
					t.Errorf("%d reviews of %d carts, and %d counted; want 10000 each", reviews, carts, p.Carts)
				}
			})
		})
	}
}

func TestPassesAreADayApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(100)
		n := w.start(t, 1, 0)
		first := n.wantLast(t, day, 1)
		if second := n.wantLast(t, time.Hour, 2); second.Began.Sub(first.Began) != day {
			t.Errorf("the second pass began after %v, want a day", second.Began.Sub(first.Began))
		}
	})
}

func TestLongPassIsFollowedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(25)
		w.reviewCost = 3599 // an hour for each cart
		s := w.start(t, 1, 0).after(26 * time.Hour)
		if s.Last.Number != 1 || s.Current.Number != 2 || s.Current.Began.Sub(s.Last.Ended) > checkEvery {
			t.Errorf("got %+v, want the second pass to begin when the first ends", s)
		}
	})
}

func TestIdleCost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(10)
		n := w.start(t, DefaultRate, 0)
		w.start(t, DefaultRate, 0).follower.Store(true)
		n.wantLast(t, time.Minute, 1)
		w.with(func() { w.statements = 0 })
		synctest.Sleep(time.Hour)
		w.with(func() { wantNear(t, "statements in an hour", w.statements, 360, 0) })
	})
}

func TestShortLivedProcessesCompleteAPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1000)
		var s Status
		for range 7 {
			n := w.start(t, 50, 0)
			s = n.after(startDelay + 2500*time.Millisecond)
			n.stop()
		}
		if reviews, _ := w.reviewed(); s.Last.Number != 1 || s.Last.Carts != 1000 || reviews != 1000 {
			t.Errorf("got %+v after %d reviews, want one pass over 1000 carts", s, reviews)
		}
	})
}

func TestNextCoordinatorContinues(t *testing.T) {
	for name, crash := range map[string]bool{"handover": false, "crash": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(1000)
				a, b := w.start(t, 10, 0), w.start(t, 10, 0)
				b.follower.Store(true)
				a.after(50 * time.Second)
				if err := b.Refresh(t.Context()); err != nil {
					t.Fatal(err)
				}
				if s := b.Status(); s.Coordinator || s.Carts != 0 || s.Current.Progress() < 0.35 || s.Current.Progress() > 0.5 {
					t.Fatalf("the other node shows %+v, want about 40%%", s)
				}
				repeated := 0
				if crash {
					w.with(func() { w.down = true })
					a.stop()
					w.with(func() { w.down = false })
					repeated = 100
				}
				a.follower.Store(true)
				a.after(2 * checkEvery)
				b.follower.Store(false)
				p := b.wantLast(t, 70*time.Second, 1)
				if reviews, carts := w.reviewed(); carts != 1000 || p.Carts != 1000 || reviews > 1000+repeated {
					t.Errorf("%d reviews of %d carts, and %d counted; want 1000, and at most %d repeated", reviews, carts, p.Carts, repeated)
				}
			})
		})
	}
}

func TestTwoCoordinatorsRunOnePass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2000)
		a := w.start(t, 10, 0)
		synctest.Sleep(time.Millisecond)
		b := w.start(t, 10, 0)
		a.wantLast(t, 250*time.Second, 1)
		b.wantLast(t, 0, 1)
		reviews, _ := w.reviewed()
		wantNear(t, "reviews", reviews, 2100, 100)
	})
}

func TestStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1000)
		a, b := w.start(t, 1, 0), w.start(t, 1, 0)
		b.follower.Store(true)
		a.after(time.Minute)
		if p, err := b.Start(t.Context(), 100); err != nil || p.Number != 2 || p.Rate != 100 {
			t.Fatalf("Start = %+v, %v; want pass 2 at 100 carts a second", p, err)
		}
		if p := a.wantLast(t, syncEvery+11*time.Second, 2); p.Carts != 1000 || !p.Requested {
			t.Errorf("got %+v, want a requested pass over all carts", p)
		}
		if _, err := a.Start(t.Context(), 2000); err != nil {
			t.Fatal(err)
		}
		a.wantLast(t, 0, 3) // the coordinator itself does not wait for its next read
		w.with(func() { w.down = true })
		if _, err := a.Start(t.Context(), 0); err == nil {
			t.Error("Start succeeded without a database")
		}
	})
}

func TestRateZeroRunsOnlyOnCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(5000)
		n := w.start(t, 1, 0)
		n.after(time.Minute)
		n.stop()
		n = w.start(t, 0, 0)
		if s := n.after(time.Hour); s.Carts != 0 || s.Current.Number != 0 {
			t.Fatalf("got %+v, want the periodic pass to rest", s)
		}
		if p, err := n.Start(t.Context(), 0); err != nil || p.Rate != DefaultRate {
			t.Fatalf("Start = %+v, %v; want the default rate", p, err)
		}
		n.after(time.Second)
		n.stop()
		n = w.start(t, 0, 0)
		n.wantLast(t, time.Minute, 2)
		n.stop()
		w.start(t, 0, 2*day).wantLast(t, time.Hour, 2)
	})
}

func TestRepairsFromRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1000)
		w.regions["us"], w.regions["ap"] = slices.Clone(w.ids[:600]), slices.Clone(w.ids[400:])
		w.ids = slices.Clone(w.ids[490:500])
		p := w.start(t, 10, 0).wantLast(t, 2*time.Minute, 1)
		if _, carts := w.reviewed(); p.Repaired != 990 || p.Carts != 1000 || carts != 1000 || p.LeftOut != nil {
			t.Errorf("got %+v and %d reviewed carts, want 990 of 1000 repaired and all reviewed", p, carts)
		}
		wantNear(t, "seconds", int(p.Ended.Sub(p.Began).Seconds()), 100, 5) // carts that only a region has are paced too
	})
}

func TestRegionThatDoesNotRespondIsLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(1000)
		w.regions["ap"], w.regions["us"], w.hung["ap"] = nil, slices.Clone(w.ids), true
		w.ids = w.ids[:900]
		n := w.start(t, 1, 0)
		if p := n.wantLast(t, 1300*time.Second, 1); p.Repaired != 100 || !slices.Equal(p.LeftOut, []string{"ap"}) || p.Error != "" {
			t.Errorf("got %+v, want 100 repaired from us, and ap left out", p)
		}
		if _, err := n.Start(t.Context(), 100); err != nil {
			t.Fatal(err)
		}
		synctest.Sleep(time.Second)
		w.with(func() { w.hung["ap"] = false })
		if p := n.wantLast(t, time.Minute, 2); p.LeftOut != nil {
			t.Errorf("one failed request left out %v", p.LeftOut)
		}
	})
}

func TestStoreTrouble(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(2000)
		w.maxRows = 100
		n := w.start(t, DefaultRate, 0)
		n.after(20 * time.Second)
		w.with(func() { w.down = true })
		if s := n.after(time.Minute); s.Current.Error == "" || s.Current.Carts == 0 {
			t.Fatalf("got %+v, want progress with smaller pages, and then an error", s)
		}
		w.with(func() { w.down = false })
		if p := n.wantLast(t, 2*time.Minute, 1); p.Carts != 2000 || p.Error != "" {
			t.Errorf("got %+v, want all carts and no error", p)
		}
	})
}

func TestLostOrDamagedBookmarkStartsAPass(t *testing.T) {
	for _, value := range [][]byte{nil, []byte(`{"last":`)} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(10)
			n := w.start(t, DefaultRate, 0)
			n.wantLast(t, time.Minute, 1)
			w.with(func() { w.bookmark.value = value })
			if s := n.after(time.Minute); s.Carts != 20 {
				t.Errorf("audited %d carts, want two passes over 10", s.Carts)
			}
		})
	}
}

func TestPassFollowsAnUpgradeFromAMixedCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(10)
		n := w.start(t, DefaultRate, 0)
		n.wantLast(t, time.Hour, 1)
		n.stop()

		w.with(func() { w.bookmark.value = append([]byte(`{"mixed":true,`), w.bookmark.value[1:]...) })
		n = w.start(t, DefaultRate, 0)
		n.wantLast(t, time.Hour, 2)
	})
}

func TestPeriodicPassWaitsBrieflyForTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWorld(10).start(t, DefaultRate, 0)
		n.joining.Store(true)
		n.wantLast(t, joinWait/2, 0)
		n.wantLast(t, time.Minute, 1)

		n.joining.Store(false)
		n.wantLast(t, time.Hour, 1)
	})
}

func TestPeriodicPassWaitsForAFill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newWorld(10).start(t, DefaultRate, 0)
		n.filling.Store(true)
		n.wantLast(t, time.Minute, 0)
		n.filling.Store(false)
		n.wantLast(t, time.Minute, 1)
	})
}

func TestClocks(t *testing.T) {
	testutil.SkipUnlessLong(t)
	const year = 365 * day
	// run runs a process with the given clock, and returns the number of completed passes.
	run := func(t *testing.T, w *world, offset, d time.Duration) int64 {
		n := w.start(t, DefaultRate, offset)
		defer n.stop()
		return n.after(d).Last.Number
	}
	for name, test := range map[string]func(*testing.T, *world){
		"steps do not move the next pass": func(t *testing.T, w *world) {
			n := w.start(t, DefaultRate, 0)
			for _, offset := range []time.Duration{0, year, -year, year, -year} {
				n.offset.Store(int64(offset))
				n.wantLast(t, 4*time.Hour, 1)
			}
			n.wantLast(t, 5*time.Hour, 2)
		},
		"downtime counts": func(t *testing.T, w *world) {
			run(t, w, 0, time.Minute)
			wantNear(t, "passes after 23 hours", int(run(t, w, 23*time.Hour, time.Minute)), 1, 0)
			wantNear(t, "passes after a day", int(run(t, w, day, time.Minute)), 2, 0)
		},
		"a bookmark from the future": func(t *testing.T, w *world) {
			run(t, w, year, time.Minute)
			wantNear(t, "passes after the correction", int(run(t, w, 0, time.Minute)), 1, 0)
			wantNear(t, "passes a day later", int(run(t, w, day, time.Minute)), 2, 0)
		},
		"each process starts at the same time": func(t *testing.T, w *world) {
			for i, want := range []int{1, 1, 2} {
				wantNear(t, "passes", int(run(t, w, -time.Duration(i)*9*time.Hour, 9*time.Hour)), want, 0)
			}
		},
		"coordinators with different clocks take turns": func(t *testing.T, w *world) {
			a, b := w.start(t, DefaultRate, 0), w.start(t, DefaultRate, year)
			for i := range 20 {
				a.follower.Store(i%2 == 1)
				b.follower.Store(i%2 == 0)
				synctest.Sleep(time.Minute)
			}
			b.wantLast(t, 0, 2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, newWorld(10)) })
		})
	}
}
