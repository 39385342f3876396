package sim

import (
	"slices"
	"testing"
	"time"
)

// These scripted cases show why the checkers need their exceptions, and that the counters notice them.

// trackedCartAt creates a cart at a machine, and returns its session.
func (w *world) trackedCartAt(m *machine) *session {
	w.untracked, w.plan.loseAnswers = false, 0
	s := &session{world: w, name: "s", home: m}
	for s.subject == nil && !w.failed() {
		s.create()
	}
	return s
}

// A stale read hides a commit whose log entry the node has passed. Only that cart may converge late.
func TestStaleReadIsExcused(t *testing.T) {
	t.Setenv("LOG", string(logAll))
	sum := simulateScript(t, "1", func(w *world) {
		w.bootAll()
		r := w.regions[0]
		s := w.trackedCartAt(r.machines[0])
		w.evictAll(r)
		firstSaved := w.now
		s.try(&request{kind: toWrite, steps: []command{{add, "A", 1}}})
		w.evictAll(r)
		w.sleep(saveTimeout, nil)

		r.database.staleRate, r.database.staleBy = 1, w.now-firstSaved
		owner := r.owners(s.subject.id)[0]
		w.execute(owner.running, owner, &request{session: s.name, subject: s.subject}, &response{})
		r.database.staleRate = 0
		w.converge()
	})
	if sum["stale carts excused"] == 0 {
		t.Error("the exception for stale reads never applied")
	}
}

// With a full index, a node that joins a wiped region becomes active once the slots that it leads are compared. It must find the
// other carts too.
func TestRecoveryIsLeftToLeaders(t *testing.T) {
	t.Setenv("LOG", string(logNone))
	sum := simulateScript(t, "2", func(w *world) {
		w.bootAll()
		id := w.trackedCartAt(w.regions[1].machines[0]).subject.id
		w.awaitHealthy()
		wiped := w.regions[0]
		nodes := wiped.live()
		slices.SortFunc(nodes, func(a, b *node) int { return a.core.Rank(id) - b.core.Rank(id) })
		w.haltRegions(wiped)
		w.sleep(w.plan.farSuspicion, nil)
		w.wipe(wiped)

		w.repairDelayed = true
		w.boot(nodes[0].machine)
		w.sleep(joinTimeout+time.Second, nil) // the leader gives up waiting
		for _, n := range nodes[1:] {
			w.boot(n.machine)
		}
		w.until(joinTimeout, func() bool { return wiped.toRecover == nil })
		w.sleep(readableWithin, nil)
		w.repairDelayed = false
		w.converge()
	})
	if sum["recoveries left to leaders"] == 0 {
		t.Error("the exception for recoveries never applied")
	}
}
