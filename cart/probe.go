package cart

import (
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
)

const (
	// probeEvery is the interval at which a shared store is probed for an outage or a new incarnation. An outage triggers
	// a scan at once, because an operator takes the database down to restore a backup.
	probeEvery = time.Second
	// incarnationChecks is how often the incarnation of a monitored store is read between two probes, which takes no I/O.
	incarnationChecks = 10
)

// awaitProbe waits until the next probe is due. It returns false if wake is closed or the Service stops first.
//
// A monitored store may find a new incarnation just after a probe. That ends the wait, so that relying on the store's
// checks does not add a second interval to the time in which a rollback is detected.
func (s *Service) awaitProbe(wake <-chan struct{}) bool {
	steps := 1
	if s.storeCaps.monitor != nil {
		steps = incarnationChecks
	}
	incarnation := s.storeCaps.Incarnation()
	for range steps {
		over, stop := s.scheduler.After(probeEvery / time.Duration(steps))
		s.scheduler.Wait(over, wake, s.tasks.Context().Done())
		stop()
		if !sched.Closed(over) {
			return false
		}
		if s.storeCaps.Incarnation() != incarnation {
			break
		}
	}
	return true
}

// probeFails is the periodic form of storeUnreachable. It sends no query if the store's own check has just succeeded.
func (s *Service) probeFails() bool {
	if m := s.storeCaps.monitor; m != nil && m.Responsive() {
		return false
	}
	return s.storeUnreachable()
}

// mayHaveRolledBack reports whether the store is unreachable or has left the given incarnation. In both cases it may
// have lost commits.
func (s *Service) mayHaveRolledBack(incarnation int64) bool {
	return s.storeUnreachable() || s.storeCaps.Incarnation() != incarnation
}

// storeUnreachable queries the store, which also refreshes its incarnation.
func (s *Service) storeUnreachable() bool {
	_, err := s.store.Versions(s.tasks.Context(), rules.LastID, rules.LastID, 1)
	return err != nil
}
