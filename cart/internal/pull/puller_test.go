package pull

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

func TestMain(m *testing.M) {
	testutil.CollectLess()
	goleak.VerifyTestMain(m)
}

const (
	passStarted = "comparing all carts"
	passEnded   = "compared all carts"
)

// withPair runs test with an empty local store and an empty remote region "us". start starts a coordinator.
func withPair(t *testing.T, test func(t *testing.T, local *fakeStore, us *remote, start func() *node)) {
	synctest.Test(t, func(t *testing.T) {
		local, us := newStore(), newRemote()
		test(t, local, us, func() *node { return startNode(t, local, map[string]*remote{"us": us}) })
	})
}

// settle waits until n has caught up and returned to routine rounds.
func settle(t *testing.T, n *node) {
	t.Helper()
	n.awaitCurrent(t, "us")
	synctest.Sleep(eagerTime + roundInterval)
}

func TestFullPassFillsAnEmptyStore(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		us.fill(3000, 0)
		us.trim()
		n := start()
		n.awaitCurrent(t, "us")
		assertCovers(t, local, us)
		if got, want := n.report("us"), (report{0, slots.Count, true}); got != want {
			t.Errorf("reported %+v, want %+v", got, want)
		}
		got := n.Status()
		if len(got) != 1 || got[0].LastPull.IsZero() || got[0] != (Status{Region: "us", Current: true, Carts: 3000, LastPull: got[0].LastPull}) {
			t.Errorf("status is %+v", got)
		}
		if n.logged(passStarted) != 1 || n.logged(passEnded) != 1 {
			t.Errorf("log:\n%s", &n.log)
		}
	})
}

func TestFullPassResumesAtAnotherNode(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		us.fill(4000, 0)
		us.rate = 20_000
		first := start()
		for first.report("us").slots < slots.Count/2 {
			synctest.Sleep(pollInterval)
		}
		if s := first.Status()[0]; !s.FullPass || s.Current || s.PassSlots < slots.Count/2 {
			t.Errorf("status is %+v", s)
		}
		first.stop()
		reached := local.progress().compared

		us.locked(func() { us.unreachable, us.losses, us.bytes = true, 7, 0 })
		second := start()
		synctest.Sleep(time.Second)
		if got, want := second.report("us"), (report{7, reached, false}); got != want || reached == slots.Count {
			t.Errorf("reported %+v while the region is unreachable, want %+v", got, want)
		}
		us.edit(0, 2)
		us.locked(func() { us.unreachable = false })
		second.awaitCurrent(t, "us")
		assertCovers(t, local, us)
		if second.logged(passStarted) > 0 || second.Status()[0].Carts > 2100 {
			t.Errorf("the pass started over: %+v", second.Status())
		}
	})
}

func TestIdleCost(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		us.fill(10, 0)
		n := start()
		settle(t, n)
		us.edit(0, 1)
		synctest.Sleep(idleAfter + 2*roundInterval)
		cost := func() (here, there, swaps int) {
			local.locked(func() { local.statements, local.swaps = 0, 0 })
			us.locked(func() { us.statements = 0 })
			for range 10 {
				us.locked(func() { us.numbers++ }) // other transactions move the end of the log
				synctest.Sleep(roundInterval)
			}
			local.locked(func() { here, swaps = local.statements, local.swaps })
			us.locked(func() { there = us.statements })
			return here, there, swaps
		}
		if here, there, swaps := cost(); here > 10 || there > 10 || there < 9 || swaps > 0 {
			t.Errorf("ten idle rounds took %d local statements, %d remote ones and %d swaps", here, there, swaps)
		}
		n.locked(func() { n.follower = true })
		synctest.Sleep(time.Second)
		if here, there, _ := cost(); here+there > 0 || len(n.Status()) > 0 {
			t.Errorf("a node that does not coordinate ran %d statements, with status %+v", here+there, n.Status())
		}
	})
}

// Changes that arrive as deltas may be saved here settleTime after they are saved in their own region.
func TestSteadyTrafficTransfersNoStates(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		n := start()
		settle(t, n)
		before := local.progress().position
		for second := range 180 {
			for cart := second; cart < second+30; cart += 3 { // a cart changes every 3 s, for 30 s
				state := us.edit(cart, 1)
				time.AfterFunc(5*time.Second, func() { local.put(cartID(cart), state) })
			}
			local.edit(second/2, 2) // this store is ahead for some carts
			synctest.Sleep(time.Second)
		}
		if states := us.sent(); states > 0 {
			t.Errorf("%d states were sent", states)
		}
		if string(local.progress().position) == string(before) {
			t.Error("the bookmark has not advanced")
		}
		synctest.Sleep(5 * time.Second)
	})
}

func TestUnnoticedLossIsRepaired(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		settle(t, start())
		quiet, busy := us.edit(0, 1), us.edit(1, 1)
		for elapsed := time.Duration(0); elapsed < maxDelay+2*roundInterval+time.Second; elapsed += time.Second {
			if elapsed > roundInterval+settleTime+time.Second && !covers(local.get(cartID(0)), quiet) {
				t.Fatal("a quiet cart was not pulled within two rounds")
			}
			us.edit(1, 1)
			synctest.Sleep(time.Second)
		}
		if !covers(local.get(cartID(1)), busy) {
			t.Error("a cart that keeps changing was never pulled")
		}
	})
}

func TestBusyRegionIsReadMoreOften(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		settle(t, start())
		us.edit(0, 1)
		synctest.Sleep(roundInterval)
		for i := range 10 {
			us.edit(1+i, 1)
			synctest.Sleep(busyInterval + settleTime + time.Second)
			assertCovers(t, local, us)
		}
	})
}

func TestBookmarkDoesNotPassAPostponedCart(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		first := start()
		settle(t, first)
		us.edit(0, 1)
		standby := us.backup()
		for range 30 {
			synctest.Sleep(time.Second)
			us.edit(0, 1)
		}
		first.stop()
		us.failOver(standby) // only the cart's first entry survives
		start().awaitCurrent(t, "us")
		assertCovers(t, local, us)
	})
}

func TestLossIsRepairedAtOnce(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		n := start()
		settle(t, n)
		us.fill(500, 0)
		us.locked(func() { us.losses, us.unreachable = 1, true })
		synctest.Sleep(time.Minute)
		if got := n.report("us"); got != (report{1, slots.Count, false}) || !errors.Is(n.Status()[0].Err, ErrUnreachable) {
			t.Errorf("reported %+v and %+v during a partition", got, n.Status())
		}
		us.locked(func() { us.losses, us.unreachable = 2, false })
		if took := n.awaitCurrent(t, "us"); took > time.Second || n.report("us").losses != 2 {
			t.Errorf("reported %+v after %v", n.report("us"), took)
		}
		assertCovers(t, local, us)

		synctest.Sleep(5 * time.Second)
		us.edit(0, 1) // a lost change that is saved late
		synctest.Sleep(eagerInterval + 200*time.Millisecond)
		assertCovers(t, local, us)
		if n.logged(passStarted) != 1 {
			t.Errorf("log:\n%s", &n.log)
		}
	})
}

func TestGapStartsAnotherFullPass(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		n := start()
		settle(t, n)
		us.fill(2000, 0)
		us.trim()
		us.locked(func() { us.rate = 20_000 })
		for n.logged(passStarted) < 2 {
			synctest.Sleep(pollInterval)
		}
		if got := n.report("us"); got != (report{0, slots.Count, false}) {
			t.Errorf("reported %+v during the second pass", got)
		}
		n.awaitCurrent(t, "us")
		assertCovers(t, local, us)
	})
}

func TestIndexModeDeletesTheBookmark(t *testing.T) {
	for _, outage := range []bool{false, true} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			n := start()
			settle(t, n)
			local.locked(func() { local.down = outage })
			n.locked(func() { n.indexesOnly = true })
			synctest.Sleep(time.Second)
			us.locked(func() { us.statements, us.carts[cartID(0)] = 0, edited(nil, 1, 0) }) // as an earlier release writes
			synctest.Sleep(time.Minute)
			if deleted := local.backup().bookmarks[bookmarkName("us")] == nil; deleted == outage || len(n.Status()) > 0 {
				t.Errorf("outage %t: deleted is %t, and the status is %+v", outage, deleted, n.Status())
			}
			us.locked(func() {
				if us.statements > 0 {
					t.Error("the node pulled in index mode")
				}
			})
			n.locked(func() { n.indexesOnly = false })
			synctest.Sleep(time.Second)
			local.locked(func() { local.down = false })
			n.awaitCurrent(t, "us")
			assertCovers(t, local, us)
		})
	}
}

func TestErasures(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		local.edit(0, 1)
		us.put(cartID(0), &crdt.State{Erased: true})
		local.put(cartID(1), &crdt.State{Erased: true})
		us.edit(1, 1)
		us.put(cartID(2), &crdt.State{Erased: true})
		start().awaitCurrent(t, "us")
		for i := range 3 {
			if state := local.get(cartID(i)); state == nil || !state.Erased {
				t.Errorf("cart %d is not erased", i)
			}
		}
		if states := us.sent(); states != 2 {
			t.Errorf("%d states were sent, want only the two tombstones", states)
		}
	})
}

func TestUnusableCartsDoNotBlockTheOthers(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		const rejected, damagedThere, purged, huge, damagedHere, healthy = 0, 1, 2, 3, 4, 5
		us.fill(healthy+1, 0)
		us.edit(purged, 9)
		us.put(cartID(huge), edited(nil, 2, maxResponseBytes))
		local.edit(damagedHere, 2)
		local.rejected[cartID(rejected)], us.damaged[cartID(damagedThere)], local.damaged[cartID(damagedHere)] = true, true, true
		us.purged = func(s *crdt.State) bool { return s.VV.Get(9) > 0 }
		n := start()
		settle(t, n)
		for i := range healthy + 1 {
			if got := covers(local.get(cartID(i)), us.get(cartID(i))); got != (i >= damagedHere) {
				t.Errorf("cart %d: pulled is %t", i, got)
			}
		}
		if s := n.Status()[0]; s.Rejected != 1 || s.Carts != 2 || n.logged("rejects a cart") != 1 {
			t.Errorf("status is %+v, log:\n%s", s, &n.log)
		}

		local.locked(func() { clear(local.rejected) })
		synctest.Sleep(time.Minute)
		if local.get(cartID(rejected)) == nil || n.Status()[0].Rejected > 0 {
			t.Errorf("the rejected cart was not retried: %+v", n.Status())
		}
	})
}

func TestOutageBlocksTheBookmarkAndIsLoggedOnce(t *testing.T) {
	for _, side := range []string{"local", "remote"} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			n := start()
			settle(t, n)
			s := map[string]*fakeStore{"local": local, "remote": us.fakeStore}[side]
			s.locked(func() { s.down = true })
			us.edit(0, 1)
			us.locked(func() { us.losses++ })
			synctest.Sleep(5 * time.Minute)
			if n.report("us").current || n.Status()[0].Err == nil || n.logged("cannot pull") != 1 {
				t.Errorf("%s outage: status is %+v, log:\n%s", side, n.Status(), &n.log)
			}
			s.locked(func() { s.down = false })
			n.awaitCurrent(t, "us")
			assertCovers(t, local, us)
			if n.Status()[0].Err != nil || n.logged("region again") != 1 {
				t.Errorf("after a %s outage: status is %+v, log:\n%s", side, n.Status(), &n.log)
			}
		})
	}
}

func TestCatchUpIsNoFailure(t *testing.T) {
	for name, setOutage := range map[string]func(*remote, bool){
		"partition": func(us *remote, on bool) { us.unreachable = on },
		"database":  func(us *remote, on bool) { us.down = on },
	} {
		withPair(t, func(t *testing.T, _ *fakeStore, us *remote, start func() *node) {
			n := start()
			settle(t, n)
			us.fill(3000, 0)
			us.locked(func() {
				setOutage(us, true)
				us.losses++
				us.rate = 10_000
			})
			synctest.Sleep(time.Minute)

			us.locked(func() { setOutage(us, false) })
			for began := time.Now(); n.Status()[0].Carts == 0 && time.Since(began) < time.Minute; {
				synctest.Sleep(100 * time.Millisecond)
			}
			if s := n.Status()[0]; s.Err != nil || s.Current || s.Carts == 0 {
				t.Errorf("%s: status is %+v, want a catch-up in progress", name, s)
			}
			n.awaitCurrent(t, "us")
		})
	}
}

func TestLargeCartsAreSentInBoundedResponses(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		const size = 1 << 20
		us.fill(20, size)
		local.put(cartID(3), edited(nil, 2, size))
		local.put(cartID(4), edited(nil, 2, size))
		n := start()
		n.awaitCurrent(t, "us")
		n.stop()
		assertCovers(t, local, us)
		if us.states != 20 || us.largest > maxStatesBytes+2*size {
			t.Errorf("%d states were sent in responses of up to %d bytes", us.states, us.largest)
		}
	})
}

func TestSlowLinkIsKeptBusy(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		us.fill(10_000, 600)
		us.rate, us.roundTrip = 2_000_000/8, 100*time.Millisecond
		n := start()
		took := n.awaitCurrent(t, "us")
		n.stop()
		assertCovers(t, local, us)
		used := float64(us.bytes) / float64(us.rate) / took.Seconds()
		t.Logf("used %.0f%% of the link", 100*used)
		if used < 0.85 || us.states != 10_000 {
			t.Errorf("sent %d states, and used %.0f%% of the link", us.states, 100*used)
		}
	})
}

func TestPagesFitAColdDatabase(t *testing.T) {
	for _, rowTime := range []time.Duration{2 * time.Millisecond, 50 * time.Millisecond} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			us.fill(3000, 0)
			local.rowTime, us.rowTime = rowTime, rowTime
			n := start()
			n.awaitCurrent(t, "us")
			n.stop()
			assertCovers(t, local, us)
			if timeouts := local.timeouts + us.timeouts; timeouts > 10 || timeouts > 0 && firstPage*rowTime < time.Second {
				t.Errorf("%d statements timed out at %v per row", timeouts, rowTime)
			}
		})
	}
}

func TestTwoRegionsSendEachCartOnce(t *testing.T) {
	const carts = 6000
	for name, c := range map[string]struct {
		usRate, apRate int
		within         time.Duration
	}{
		"equal":   {100_000, 100_000, 30 * time.Second},
		"slow":    {10_000_000, 10_000, 10 * time.Second},
		"stalled": {10_000_000, 100, maxClaimWait + 5*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				local, us, ap := newStore(), newRemote(), newRemote()
				us.fill(carts, 200)
				ap.fill(carts, 200)
				us.rate, ap.rate = c.usRate, c.apRate
				us.unreachable = true // give ap a lead
				n := startNode(t, local, map[string]*remote{"us": us, "ap": ap})
				for ap.sent() == 0 {
					synctest.Sleep(10 * time.Millisecond)
				}
				us.locked(func() { us.unreachable = false })
				if took := n.awaitCurrent(t, "us"); took > c.within {
					t.Errorf("the fill took %v", took)
				}
				ap.locked(func() { ap.rate = 0 })
				n.awaitCurrent(t, "ap")
				n.stop()
				assertCovers(t, local, us)
				if sent := us.states + ap.states; sent > carts+firstPage {
					t.Errorf("%d states were sent for %d carts", sent, carts)
				}
			})
		})
	}
}

func TestTwoRegionsSendLargeCartsOnceOverSlowLinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const carts = 10
		local, us, ap := newStore(), newRemote(), newRemote()
		for _, r := range []*remote{us, ap} {
			r.fill(carts, 100_000)
			r.rate = 25_000
		}
		n := startNode(t, local, map[string]*remote{"us": us, "ap": ap})
		n.awaitCurrent(t, "us")
		n.awaitCurrent(t, "ap")
		if sent := us.sent() + ap.sent(); sent != carts {
			t.Errorf("%d states were sent for %d carts", sent, carts)
		}
	})
}

func TestCompare(t *testing.T) {
	for _, givesVersions := range []bool{false, true} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, _ func() *node) {
			us.fill(100, 0)
			local.fill(50, 0)
			n := newNode(t, local, map[string]*remote{"us": us})
			all, _ := us.Versions(t.Context(), rules.ID{}, rules.LastID, 100)
			after, last := all[9].ID, all[79].ID
			missing := 0
			for _, v := range all[10:80] {
				if local.get(v.ID) == nil {
					missing++
				}
			}
			var total Comparison
			for total.Reached = after; total.Reached != last; {
				var versions []store.StoredVersion
				if givesVersions {
					versions, _ = local.Versions(t.Context(), total.Reached, last, 100)
				}
				c, err := n.Compare(t.Context(), "us", total.Reached, last, 30, versions)
				if err != nil || c.Examined > 30 {
					t.Fatal(c, err)
				}
				total = Comparison{c.Reached, total.Examined + c.Examined, total.Pulled + c.Pulled}
			}
			if stored := len(local.backup().carts); total.Examined != 70 || total.Pulled != missing || stored != 50+missing {
				t.Errorf("got %+v and %d stored carts; %d were missing", total, stored, missing)
			}
			us.locked(func() { us.unreachable = true })
			if _, err := n.Compare(t.Context(), "us", after, last, 30, nil); !errors.Is(err, ErrUnreachable) {
				t.Errorf("got %v for an unreachable region", err)
			}
		})
	}
}

// The bookmark waits for a busy cart, so a rollback can lose other pulled carts without changing it.
func TestRollbackThatKeepsTheBookmark(t *testing.T) {
	for _, rollBack := range []func(*fakeStore, contents){(*fakeStore).failOver, (*fakeStore).restore} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			settle(t, start())
			backup := local.backup()
			for us.edit(0, 1); local.get(cartID(0)) == nil; synctest.Sleep(time.Second) {
				us.edit(1, 1)
			}
			if string(local.progress().encode()) != string(backup.bookmarks[bookmarkName("us")]) {
				t.Fatal("the bookmark has moved")
			}
			rollBack(local, backup)
			synctest.Sleep(3 * roundInterval)
			assertCovers(t, local, us)
		})
	}
}

func TestRollbackWithinAPage(t *testing.T) {
	for _, rollBack := range []func(*fakeStore, contents){(*fakeStore).failOver, (*fakeStore).restore} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			us.fill(100, 0)
			us.rate = 1000
			n := start()
			var backup contents
			for next := local.backup(); len(next.carts) == 0; next = local.backup() { // until the first lane has saved
				backup = next
				synctest.Sleep(pollInterval)
			}
			rollBack(local, backup)
			n.awaitCurrent(t, "us")
			assertCovers(t, local, us)
		})
	}
}
