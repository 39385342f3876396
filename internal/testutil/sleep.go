package testutil

import (
	"testing/synctest"
	"time"
)

// Sleep advances a bubble's clock by d, and waits until the other goroutines are blocked again. After [time.Sleep] alone, a
// job whose timer fires at the same instant may or may not have run.
//
// Call it only on the bubble's main goroutine, because [synctest.Wait] must not be called concurrently.
func Sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
