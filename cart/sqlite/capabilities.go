package sqlite

import "cartd/cart/store"

// The service finds these capabilities at run time, so only this list makes a renamed method a compile error.
var (
	_ store.ExpiryCounter    = (*Store)(nil)
	_ store.IncompleteLister = (*Store)(nil)
	_ store.Lister           = (*Store)(nil)
	_ store.NewerDetector    = (*Store)(nil)
	_ store.PurgeTimerStore  = (*Store)(nil)
	_ store.ReviewQueues     = (*Store)(nil)
	_ store.Scrubber         = (*Store)(nil)
)
