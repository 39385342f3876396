package webhook

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
)

func TestDroppedOrdersAreReported(t *testing.T) {
	inWorld(t, func(w http.ResponseWriter, _ *http.Request, try int) {
		if try == 1 {
			w.WriteHeader(http.StatusGone)
		}
	}, func(w *world) {
		var ids []string
		for range 3 {
			ids = append(ids, "checkout_completed_"+w.Buy(ledgertest.Fresh("")).Row.ID.String())
			w.after(time.Second)
		}
		s, _ := w.start()
		w.Equal("undelivered after a 410", len(w.after(time.Second)), 0)

		w.Equal("warnings", strings.Count(w.log.String(), "level=WARN"), len(ids)) // none for checkout.opened
		dropped := s.Stats().DroppedOrders
		w.Equal("dropped orders", dropped.Count, int64(len(ids)))
		listed, err := w.ledger.List(w.Context(), checkout.Query{CompletedFrom: dropped.Oldest, Limit: 10})
		w.Check(err)
		w.Equal("orders since the oldest", len(listed), len(ids))
		w.Equal("time of the oldest", dropped.Oldest.UnixMilli(), listed[0].CompletedAt.UnixMilli())

		for _, id := range ids {
			w.Equal("warnings that name "+id, strings.Count(w.log.String(), `with this id" id=`+id), 1)
			w.Check(w.ledger.Resend(w.Context(), id, time.Now()))
		}
		w.after(time.Second)
		w.Equal("delivered after resending", s.Stats().Delivered, int64(len(ids)))
	})
}
