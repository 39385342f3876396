package webhook

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
)

func TestOrderAnsweredWithAPageIsReported(t *testing.T) {
	for body, want := range map[string]int{"ok": 0, "<html>" + strings.Repeat(" ", maxResponse): 1} {
		inWorld(t, func(w http.ResponseWriter, _ *http.Request, _ int) {
			w.Header().Set("Content-Type", "text/html")
			w.WriteHeader(http.StatusAccepted)
			_, _ = io.WriteString(w, body)
		}, func(w *world) {
			id := w.Buy(ledgertest.Fresh("")).Row.ID.String()
			s, _ := w.start()
			w.Equal("undelivered", len(w.after(time.Second)), 0)
			w.Equal("warnings", strings.Count(w.log.String(), "level=WARN"), want) // none for checkout.opened
			w.Equal("lines that name the order", strings.Count(w.log.String(), "id=checkout_completed_"+id+" checkout="+id), want)
			stats := s.Stats()
			w.Equal("unconfirmed", stats.UnconfirmedOrders.Count, int64(want))
			w.Equal("delivered, failed and dropped", []int64{stats.Delivered, stats.Failed, stats.DroppedOrders.Count}, []int64{2, 0, 0})
		})
	}
}

func TestWebPage(t *testing.T) {
	for _, page := range []string{
		"<!DOCTYPE html><p>Back soon", "\ufeff\r\n<HTML\nlang=en>", "<!-- cached -->\n<html>", `<?xml version="1.0"?><html xmlns="">`,
		`<meta http-equiv="refresh" content="0;/check">`, "<script>check()</script>", "<h1>Maintenance</h1>", "<br />\n<b>Fatal error</b>",
	} {
		if !webPage.MatchString(page) {
			t.Errorf("%q is not recognized as a page", page)
		}
	}
	for _, acknowledgment := range []string{"", "ok", "<p>ok</p>", `{"note":"<html>"}`, `<?xml version="1.0"?><header>ok</header>`} {
		if webPage.MatchString(acknowledgment) {
			t.Errorf("%q is taken for a page", acknowledgment)
		}
	}
}
