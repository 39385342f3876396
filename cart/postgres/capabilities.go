package postgres

import "cartd/cart/store"

// The service finds these capabilities at run time, so only this list makes a renamed method a compile error.
var (
	_ store.LogDropper        = (*Store)(nil)
	_ store.ChangeLog         = (*Store)(nil)
	_ store.EmptinessDetector = (*Store)(nil)
	_ store.ExpiryCounter     = (*Store)(nil)
	_ store.LeaseStore        = (*Store)(nil)
	_ store.Lister            = (*Store)(nil)
	_ store.Monitored         = (*Store)(nil)
	_ store.NewerDetector     = (*Store)(nil)
	_ store.PurgeTimerStore   = (*Store)(nil)
	_ store.ReviewQueues      = (*Store)(nil)
	_ store.RollbackDetector  = (*Store)(nil)
	_ store.Scrubber          = (*Store)(nil)
	_ store.StandbyReporter   = (*Store)(nil)
	_ store.SynchronousStore  = (*Store)(nil)
	_ store.Timekeeper        = (*Store)(nil)
)
