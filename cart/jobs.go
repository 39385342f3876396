package cart

import (
	"time"

	"cartd/cart/internal/clock"
	"cartd/cart/internal/failover"
	"cartd/cart/internal/purge"
	"cartd/cart/internal/repair"
	"cartd/cart/internal/source"
)

// initJobs creates the jobs that need the table.
func (s *Service) initJobs(o Options) {
	s.repair = repair.New(s.env, s.table)
	s.purge = purge.New(s.env, purge.Options{
		Carts:    s.table,
		OnPurged: s.repair.NotePurge,
		Sweep:    s.customers.Sweep,
	})
	if o.DatabaseLag > 0 {
		s.failover = failover.New(s.env, s.table, o.DatabaseLag)
	}
	s.puller = s.newPuller()
	s.auditor = s.newAuditor(o.AuditRate)
}

// start starts the background loops. Their order is part of a simulation's trace, so add a new one at the end.
func (s *Service) start() {
	env := s.env
	if env.WritesLog() {
		env.Store.Log.EnableLog()
		env.Tasks.Go(s.repair.TrimLog)
	}
	if s.watcher != nil {
		env.Tasks.Go(s.watcher.Run)
	}
	if s.lease != nil {
		env.Tasks.Go(s.lease.Run)
		env.Tasks.Go(func() { s.repair.PollFollowed(s.lease) })
	}
	env.Scheduler.Go(s.committer.Run) // it outlasts the tasks, so that Close can commit their changes
	if s.failover != nil {
		env.Tasks.Go(s.failover.Run)
	}
	env.Tasks.Go(s.runJanitor)
	env.Tasks.Go(s.auditor.Run)
	if env.Mode.Clustered() {
		env.Tasks.Go(s.table.RunFlusher)
	}
	if env.Mode.Clustered() || env.UsesLog() {
		env.Tasks.Go(s.repair.Run)
	}
	if s.puller != nil {
		env.Tasks.Go(s.puller.Run)
	}
}

// runJanitor starts the scrub and the review of merged carts, and then passes each tick to the table and the jobs until the
// Service is closed. Periodic work needs no loop of its own: a job's Tick method starts it as a task when it is due.
func (s *Service) runJanitor() {
	env := s.env
	env.Tasks.Go(s.purge.RunScrubs)
	env.Tasks.Go(s.customers.Review)
	s.purge.Start()
	defer s.purge.Stop()
	renewed := 0
	for env.Tasks.Sleep(clock.Tick) {
		now := s.table.Tick()
		renewed = s.renewMisdated(renewed)
		s.table.Tidy(now)
		s.purge.Tick(now)
	}
}

// renewMisdated touches the resident carts that were last written while the wall clock was days behind, so that they get their
// full lifetime. It does nothing unless the clock was stepped forward by a day or more since the last renewal, and waits while
// other nodes outvote the clock. It takes and returns the [clock.Reading.Steps] that carts were last renewed for.
func (s *Service) renewMisdated(renewed int) int {
	reading, _ := s.env.Clock.Read()
	if reading.Steps == renewed || reading.Offset != 0 {
		return renewed
	}
	s.env.Tasks.Go(func() {
		for id := range s.table.WrittenIn(reading.Slow) {
			ctx, cancel := s.env.Scheduler.WithTimeout(s.env.Tasks.Context(), source.LoadWait)
			err := s.touch(ctx, id, internalAccess)
			cancel()
			if err != nil {
				s.env.Log.Warn("cannot renew a cart that was written while the clock was behind; it may expire early unless it is written again",
					"cart", id.String(), "error", err)
			}
		}
	})
	return reading.Steps
}

// PurgedAsOf returns the time that the last purge used as the current time, after all its safeguards against wrong
// clocks. It returns false if this process has not purged yet.
func (s *Service) PurgedAsOf() (time.Time, bool) { return s.purge.AsOf() }
