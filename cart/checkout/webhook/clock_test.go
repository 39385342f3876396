package webhook

import (
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// The process's clock is ahead by a little less than the receiver tolerates.
func TestSenderUsesTheCorrectedClock(t *testing.T) {
	const ahead = 4 * time.Minute
	corrected := func() time.Time { return time.Now().Add(-ahead) }

	inWorld(t, func(w http.ResponseWriter, r *http.Request, _ int) {
		if got, want := r.Header.Get("Webhook-Timestamp"), strconv.FormatInt(corrected().Unix(), 10); got != want {
			t.Errorf("the request is dated %s, want %s", got, want)
		}
		w.WriteHeader(http.StatusInternalServerError)
	}, func(w *world) {
		w.Buy(ledgertest.Fresh(""))
		_, err := w.ledger.ResendAll(w.Context(), sqlledger.EventFilter{}, time.Now())
		w.Check(err)
		w.now = corrected
		w.start()

		synctest.Sleep(ahead - time.Second)
		for _, e := range w.after(0) {
			w.Equal("attempts before the event is due", e.Tries, 0)
		}

		events := w.after(2 * time.Second)
		w.Equal("events", len(events), 2)
		for _, e := range events {
			w.Equal("attempts", e.Tries, 1)
			w.Equal("the retry is due within a minute", e.Due.Before(corrected().Add(time.Minute)), true)
		}
	})
}
