package cart

import (
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
)

// The tests in this file combine an outage with a partition, so that the copies differ.

// us cannot pull what eu saved during the partition, so it must keep asking for it.
func TestRegionWithoutDatabaseProvidesWhatItSavedDuringACut(t *testing.T) {
	forEachOutage(t, func(t *testing.T, outage condition) {
		m := newMesh(t)
		eu, us := m.region("eu").start(2), m.region("us").start(1)
		m.connect(eu, us)
		synctest.Sleep(meshSettles)
		m.cut(eu, us)
		wantAddAs(t, eu.first(), "ann", "A", "A=1")
		synctest.Sleep(meshSaves)
		eu.db.set(outage)
		synctest.Sleep(outageNoticed)
		m.connect(eu, us)
		synctest.Sleep(meshSettles)

		wantAddAs(t, us.first(), "ann", "B", "A=1 B=1")
	})
}

// us answers first, but only asia has the erasure.
func TestAbsenceInARegionThatIsBehindAwaitsTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, eu, us, asia := startThreeRegions(t, 2)
		m.cut(asia, eu)
		m.cut(asia, us)
		synctest.Sleep(meshSettles)
		wantErasure(t, asia.first(), "ann")
		synctest.Sleep(meshSaves)
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		for _, n := range eu.nodes {
			m.link(n, asia.nodes[0], meshRoundTrip)
		}
		synctest.Sleep(meshSettles)

		ann := wantAddAs(t, eu.first(), "ann", "A", "A=1")
		eu.db.set(databaseUp)
		m.connect(asia, us)
		synctest.Sleep(2 * meshSaves)
		wantStored(t, ann, "A=1", eu, us, asia)
	})
}

// startWithSilentRegion returns a region whose only neighbor has no database, and never replies.
func startWithSilentRegion(t *testing.T) (eu *meshRegion) {
	m := newMesh(t)
	eu, us := m.region("eu"), m.region("us")
	us.silent = true
	m.connect(eu.start(2), us.start(1))
	synctest.Sleep(meshSettles)
	us.db.set(databaseDead)
	return eu
}

func TestSilentRegionDoesNotOutlastAForwardedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const attemptTimeout = 500 * time.Millisecond // see package api
		eu := startWithSilentRegion(t)
		synctest.Sleep(meshSettles)
		c := create(t, eu.first(), addN("A", 1))
		ahead := contextAhead(c)
		wantWithin(t, attemptTimeout, "a read with an unknown context", func() {
			_, err := c.s.Read(t.Context(), c.id, c.access(), ahead)
			wantReason(t, err, rules.ContextUnavailable)
		})
		wantWithin(t, attemptTimeout, "a read of an unknown cart", func() {
			if _, err := c.s.Read(t.Context(), rules.NewID(), c.access(), nil); err == nil {
				t.Error("the read succeeded")
			}
		})
	})
}

func TestStandbyAnswerSufficesBesideASilentRegion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		eu := startWithSilentRegion(t)
		eu.db.forkStandby()
		eu.db.set(databaseDead)
		synctest.Sleep(outageNoticed)
		wantWithin(t, time.Second, "a first add", func() { wantAddAs(t, eu.first(), "ann", "A", "A=1") })
	})
}
