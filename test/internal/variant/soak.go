package variant

import (
	"testing"

	"cartd/internal/testutil/overlay"
)

var soakConstants = []struct{ folder, name, value string }{
	{"cart/rules", "TimeToLive", "time.Minute"},
	{"cart/rules", "TimeToPurge", "30 * time.Second"},
	{"cart/rules", "RetryWindow", "30 * time.Second"},
	{"cart/rules", "CustomerTimeToLive", "2 * time.Minute"},
	{"cart/checkout", "LatePayment", "30 * time.Second"},
	{"cart/checkout", "SlowPayment", "time.Minute"},
	{"cart/checkout", "storedAfter", "30 * time.Second"},
	{"cart/checkout", "Retention", "2 * time.Minute"},
	{"cart/checkout", "purgePause", "5 * time.Second"},
	{"cart/postgres", "maxCachedRows", "256"}, // a cache that would take an hour to fill
	{"cart/internal/purge", "RoundTicks", "5"},
	{"cart/internal/purge", "LargePurgeDelay", "10 * time.Second"},
	{"cart/internal/purge", "scrubEvery", "time.Minute"},
	{"cart/internal/repair", "ScanEvery", "10 * time.Second"},
	{"cart/internal/repair", "TrimLogEvery", "5 * time.Second"},
	{"cart/internal/repair", "LocalLogAge", "time.Minute"},
	{"cart/store", "ErasureLogAge", "2 * time.Minute"},
}

// Soak returns a cartd in which lifetimes of hours and months last seconds and minutes. With leak, it also leaks a goroutine
// and 32 KiB every second, which the soak test must detect.
func Soak(tb testing.TB, leak bool) *overlay.Overlay {
	tb.Helper()
	o := overlay.New(tb)
	for _, c := range soakConstants {
		o.Define(c.folder, c.name, c.value)
	}
	if leak {
		o.InsertAfter("cart/jobs.go", "s.table.Tick()\n", "go func(kept []byte) { <-env.Tasks.Context().Done(); clear(kept) }(make([]byte, 32<<10))\n")
	}
	return o
}
