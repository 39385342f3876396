package backend

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/quote"
)

func TestLastingRefusalsAreReported(t *testing.T) {
	for name, test := range map[string]struct {
		code, every, until int // fails every so many seconds, until that second
		want               bool
	}{
		"no free worker": {http.StatusServiceUnavailable, 2, 60, true},
		"rate limit":     {http.StatusTooManyRequests, 2, 60, true},
		"restart":        {http.StatusServiceUnavailable, 1, 10, false},
		"now and then":   {http.StatusServiceUnavailable, 15, 60, false},
		"bug":            {http.StatusInternalServerError, 1, 60, false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				q := newShop(t, func(w http.ResponseWriter, r *http.Request) {
					second := int(time.Since(began).Seconds())
					if second%test.every == 0 && second < test.until {
						w.WriteHeader(test.code)
					}
					respond("{}")(w, r)
				}).quotes()

				for range 60 {
					_, _ = q.Quote(t.Context(), quote.Display, mugCart(t))
					synctest.Sleep(time.Second)
				}

				stats := q.Stats()
				if got := !stats.LastBusy.IsZero(); got != test.want {
					t.Errorf("reported: %t, want %t", got, test.want)
				}
				if stats.Concurrency != MaxQuoteConcurrency {
					t.Errorf("the refusals lowered the limit to %d", stats.Concurrency)
				}
			})
		})
	}
}
