package webhook

import (
	"regexp"
	"strings"

	"cartd/cart/checkout/sqlledger"
)

// webPage matches a body that starts with markup and has a tag of an HTML page. Content-Type is no help, because many
// frameworks label a plain "ok" as HTML. The tag br is for PHP, which can report a fatal error with status 200.
var webPage = regexp.MustCompile(`(?is)^[\s\x{FEFF}]*(<.*?)?<(!doctype\s+html|html|head|meta|script|title|h1|br)[\s/>]`)

// checkAcknowledgment reports an order whose webhook got a web page with status 2xx, as from a bot check in front of the
// receiver. The event still counts as delivered, because some receivers respond with a page themselves.
func (s *Sender) checkAcknowledgment(e sqlledger.Event, body []byte) {
	if e.Type != sqlledger.Completed || !webPage.Match(body) {
		return
	}
	s.unconfirmed.add(e.At)
	s.opts.Logger.Warn("the webhook of a paid order was answered with a web page, which may be a bot check or a holding page; "+
		"check that the order arrived, or else run cartd webhooks resend with this id",
		"id", e.ID, "checkout", strings.TrimPrefix(e.ID, "checkout_completed_"))
}
