package webhook

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlledger"
)

// respondAsHTML labels any body as HTML, as many frameworks do.
func respondAsHTML(w http.ResponseWriter, status int, body string) {
	w.Header().Set("Content-Type", "text/html")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body)
}

func TestOrderStaysUntilItIsAcknowledged(t *testing.T) {
	for name, test := range map[string]struct {
		status        int
		body, failure string
	}{
		"410":          {http.StatusGone, "", "status 410"},
		"holding page": {http.StatusOK, "<!DOCTYPE html><title>Back soon</title>", "web page"},
		"long page":    {http.StatusAccepted, "<html>" + strings.Repeat(" ", maxResponse), "web page"},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w http.ResponseWriter, _ *http.Request, try int) {
				if try == 1 {
					respondAsHTML(w, test.status, test.body)
				}
			}, func(w *world) {
				w.Buy(ledgertest.Fresh(""))
				w.start()

				undelivered := w.after(time.Second)
				if len(undelivered) != 1 { // checkout.opened is not retried
					t.Fatalf("got %d undelivered events, want only the order", len(undelivered))
				}
				order := undelivered[0]
				if order.Type != sqlledger.Completed || !strings.Contains(order.Failure, test.failure) {
					t.Errorf("got %s with the failure %q, want the order with %q", order.Type, order.Failure, test.failure)
				}

				w.Equal("undelivered after the retry", len(w.after(10*time.Second)), 0)
				w.Equal("attempts", len(w.tries[order.ID]), 2)
			})
		})
	}
}

func TestAcknowledgmentMayBeLabeledAsHTML(t *testing.T) {
	for _, body := range []string{"", "OK", `{"received":true}`, "<html><body>OK</body></html>"} {
		inWorld(t, func(w http.ResponseWriter, _ *http.Request, _ int) {
			respondAsHTML(w, http.StatusOK, body)
		}, func(w *world) {
			w.Buy(ledgertest.Fresh(""))
			s, _ := w.start()
			w.Equal("undelivered after "+body, len(w.after(time.Second)), 0)
			w.Equal("counts after "+body, s.Stats(), Stats{Delivered: 2})
		})
	}
}
