package pull

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/internal/base/slots"
	"cartd/internal/testutil"
)

func (s *fakeStore) reject(ids ...rules.ID) {
	s.locked(func() {
		clear(s.rejected)
		for _, id := range ids {
			s.rejected[id] = true
		}
	})
}

func assertRejected(t *testing.T, n *node, carts int) {
	t.Helper()
	if s := n.Status()[0]; s.Rejected != carts || s.Current != (carts == 0) {
		t.Errorf("status is %+v, want %d rejected carts", s, carts)
	}
}

func TestRejectedCartsSurviveARestartAndATrimmedLog(t *testing.T) {
	// The largest number puts several carts into most slots.
	for _, carts := range []int{1, 50, 3 * slots.Count} {
		withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
			n := start()
			settle(t, n)
			var ids []rules.ID
			for i := range carts {
				ids = append(ids, cartID(i))
			}
			local.reject(ids...)
			us.fill(carts, 0)
			synctest.Sleep(time.Minute)
			assertRejected(t, n, carts)

			n.stop()
			us.trim()
			local.reject()
			n = start()
			synctest.Sleep(time.Minute)
			assertCovers(t, local, us)
			assertRejected(t, n, 0)
			if n.logged(passStarted) > 0 {
				t.Error("all carts were compared")
			}
		})
	}
}

func TestPullGoesOnWhileACartIsRejected(t *testing.T) {
	testutil.SkipUnlessLong(t)
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		const stuck, locked, healthy, hours = 0, 1, 2, 6
		us.fill(1000, 0)
		local.reject(cartID(stuck)) // the first full pass meets it
		n := start()
		settle(t, n)
		synctest.Sleep(time.Hour)
		before := us.sent()
		for range hours {
			us.edit(healthy, 2)
			synctest.Sleep(time.Hour)
			us.trim()
		}
		assertRejected(t, n, 1)
		if !n.report("us").current || !covers(local.get(cartID(healthy)), us.get(cartID(healthy))) {
			t.Error("the rejected cart holds back the pull")
		}
		if sent := us.sent() - before; sent > hours*20 || n.logged(passStarted) != 1 || n.logged("rejects a cart") != 1 {
			t.Errorf("%d states were sent, log:\n%s", sent, &n.log)
		}

		// A new rejection does not wait for the long delay of the old one.
		local.reject(cartID(stuck), cartID(locked))
		us.edit(locked, 2)
		synctest.Sleep(2 * roundInterval)
		assertRejected(t, n, 2)
		local.reject()
		synctest.Sleep(time.Minute)
		assertCovers(t, local, us)
		assertRejected(t, n, 0)
	})
}

func TestRejectionDuringARetryIsKept(t *testing.T) {
	withPair(t, func(t *testing.T, local *fakeStore, us *remote, start func() *node) {
		var ids []rules.ID
		for slot := 0; slot < 400; slot += 2 {
			ids = append(ids, slots.Into(cartID(0), slot))
			us.put(ids[len(ids)-1], edited(nil, 1, 0))
		}
		local.reject(ids...)
		n := start()
		settle(t, n)
		n.stop()

		// The retry takes minutes on this link, and passes the first slot before the store rejects its cart again.
		local.reject()
		us.locked(func() { us.roundTrip = time.Second })
		n = start()
		synctest.Sleep(30 * time.Second)
		if local.get(ids[0]) == nil || local.get(ids[len(ids)-1]) != nil {
			t.Fatal("the retry is not under way")
		}
		local.reject(ids[0])
		us.put(ids[0], edited(us.get(ids[0]), 2, 0))
		synctest.Sleep(20 * time.Minute)
		assertRejected(t, n, 1)
		local.reject()
		synctest.Sleep(maxRejectedDelay + time.Minute)
		assertCovers(t, local, us)
	})
}

func TestRejectedSlotsExtendTheReleasedBookmark(t *testing.T) {
	p := progress{position: []byte("p"), compared: slots.Count}
	released := p.encode()
	p.rejected.add(0)
	p.rejected.add(slots.Count - 1)
	b := p.encode()
	if !bytes.HasPrefix(b, released) || decodeProgress(b).rejected != p.rejected {
		t.Errorf("got %x", b)
	}
	if got := decodeProgress(b[:len(b)-1]); got.position != nil {
		t.Errorf("a truncated bookmark gives %+v, want a full pass", got)
	}
}
