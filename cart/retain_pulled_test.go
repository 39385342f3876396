package cart

import (
	"testing"
	"testing/synctest"
)

func TestPulledChangesOutliveTheirSourceAndAFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t)
		eu, us := m.region("eu").start(1), m.region("us").start(3)
		m.connect(eu, us)
		synctest.Sleep(meshSettles)
		changed := coldCart(t, eu, us)
		m.cut(eu, us)
		changed.do(addN("B", 1))
		want := map[*client]string{changed: "A=1 B=1"}
		for range 19 {
			want[create(t, eu.first(), addN("C", 1))] = "C=1"
		}
		synctest.Sleep(meshSaves) // so that only the pull can bring the changes
		us.db.forkStandby()
		m.connect(eu, us)
		synctest.Sleep(meshSaves)
		for c, lines := range want {
			wantStored(t, c.id, lines, us)
		}

		eu.destroy()
		us.db.promote()
		synctest.Sleep(meshSaves)
		for c, lines := range want {
			wantStored(t, c.id, lines, us)
		}
	})
}
