package api

import (
	"encoding/hex"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

// action names an operation that is recorded in the log, so that a shop can show who did it and with what result.
type action string

const (
	exportCustomer action = "export-customer"
	exportGuest    action = "export-guest"
	eraseCustomer  action = "erase-customer"
	eraseGuest     action = "erase-guest"
	eraseCheckout  action = "erase-checkout"
	eraseCart      action = "erase-cart"
	endPayment     action = "end-payment"
)

// record collects the ids that an action concerns. It must never hold personal data, which an erasure could not reach.
type record struct {
	carts, checkouts []string
	uncertain        []string // the ids in Cart-Uncertain
	written          bool
}

// noteAffected adds carts and checkouts, and the carts of those checkouts, to the record of the request that w responds to.
func noteAffected(w http.ResponseWriter, carts []rules.ID, checkouts []checkout.Ref) {
	r := exchangeOf(w).ensureRecord()
	r.carts = append(r.carts, textsOf(carts)...)
	for _, c := range checkouts {
		r.carts = append(r.carts, c.Cart.String())
		r.checkouts = append(r.checkouts, c.ID.String())
	}
}

// noteErased is like noteAffected, for the ids that an erasure changes.
func noteErased(w http.ResponseWriter, ids privacy.IDs) {
	r := exchangeOf(w).ensureRecord()
	r.carts = append(r.carts, textsOf(ids.Carts)...)
	r.checkouts = append(r.checkouts, textsOf(ids.Checkouts)...)
}

func (x *exchange) ensureRecord() *record {
	if x.record == nil {
		x.record = new(record)
	}
	return x.record
}

// notePath adds the ids in the path of request. It skips malformed ones, which could be any text.
func (r *record) notePath(request *http.Request) {
	if id, err := rules.ParseID(cartIDOf(request)); err == nil {
		r.carts = append(r.carts, id.String())
	}
	if id, err := checkout.ParseID(request.PathValue("checkout_id")); err == nil {
		r.checkouts = append(r.checkouts, id.String())
	}
}

// idsPerLine keeps a line of the record below 16 KiB, from which container runtimes split it. It applies to carts and to
// checkouts.
const idsPerLine = 200

// recordAction logs the request once, if it is an action. problem is the type of the error response, if any.
func (x *exchange) recordAction(problem string) {
	if !x.isAction() || x.ensureRecord().written {
		return
	}
	x.record.written = true
	x.record.notePath(x.request)
	carts, checkouts := sortedSet(x.record.carts), sortedSet(x.record.checkouts)
	parts := max(1, (max(len(carts), len(checkouts))+idsPerLine-1)/idsPerLine)
	common := x.describeAction(problem)
	for part := range parts {
		line := slog.NewRecord(time.Now(), slog.LevelInfo, "privileged action", 0)
		line.AddAttrs(common...)
		line.AddAttrs(slog.Any("carts", idsOfPart(carts, part)), slog.Any("checkouts", idsOfPart(checkouts, part)))
		if part == 0 && len(x.record.uncertain) > 0 {
			line.AddAttrs(slog.Any("uncertain", x.record.uncertain))
		}
		if parts > 1 {
			line.AddAttrs(slog.Int("part", part+1), slog.Int("parts", parts))
		}
		// The handler is called directly, so that the logger's level does not apply. Its error could not be logged either.
		_ = x.observer.log.Handler().Handle(x.request.Context(), line)
	}
}

func sortedSet(ids []string) []string {
	slices.Sort(ids)
	return slices.Compact(ids)
}

// idsOfPart returns the ids for one line. The result is never nil, so that it is logged as a list.
func idsOfPart(ids []string, part int) []string {
	start := min(part*idsPerLine, len(ids))
	end := min(start+idsPerLine, len(ids))
	return append([]string{}, ids[start:end]...)
}

// isAction reports whether the request must be recorded. Requests without an API key cannot perform an action, except
// that shoppers delete their own carts.
func (x *exchange) isAction() bool {
	c := &x.caller
	if !c.hasKey() && !c.dev && c.authErr == nil {
		return false
	}
	switch a := endpointOf(x.request).action; {
	case a == "":
		return false
	case a == eraseCart && c.actsForShopper():
		return false
	case a == exportGuest && !x.request.URL.Query().Has("email"):
		return false // it names nobody; the back office page sends this to learn the scopes of its key
	case c.authErr != nil:
		_, sentKey := keyOf(x.request)
		return sentKey && x.status != http.StatusTooManyRequests // the rate limit also bounds what a stranger can log
	}
	return true
}

// keyOf returns the hash of the first API key in r, which need not be valid.
func keyOf(r *http.Request) (_ keyHash, ok bool) {
	for _, authorization := range r.Header["Authorization"] {
		for _, scheme := range []string{"Bearer", shopperScheme} {
			if hash, ok := keyIn(authorization, scheme); ok {
				return hash, true
			}
		}
	}
	return keyHash{}, false
}

// describeAction returns the fields that all lines of a record share.
func (x *exchange) describeAction(problem string) []slog.Attr {
	fields := []slog.Attr{
		slog.String("action", string(endpointOf(x.request).action)),
		slog.String("outcome", x.outcome()),
		slog.Int("status", x.status),
	}
	if problem != "" {
		fields = append(fields, slog.String("problem", problem))
	}
	fields = append(fields, slog.String("key", x.caller.recordedName()))
	if hash, ok := keyOf(x.request); ok { // names are optional, and need not be unique
		fields = append(fields, slog.String("key_id", hex.EncodeToString(hash[:4])))
	}
	fields = append(fields,
		slog.String("client", x.observer.clientAddr(x.request).String()),
		slog.String("request_id", x.Header().Get("X-Request-Id")))
	if x.Header()["Cart-Forwarded"] != nil {
		fields = append(fields, slog.Bool("sent_to_peer", true))
	}
	if attempt, err := strconv.ParseUint(x.request.PathValue("attempt"), 10, 16); err == nil {
		fields = append(fields, slog.Uint64("attempt", attempt))
	}
	return fields
}

// recordedName returns the name of the caller's key. The placeholders have a space, which no name has.
func (c *caller) recordedName() string {
	switch {
	case c.hasKey():
		return c.keyName
	case c.dev:
		return "dev mode"
	}
	return "unknown key"
}

// outcome classifies the response. Deleting a purged cart has the status 404, but can still erase its checkouts.
func (x *exchange) outcome() string {
	effect := x.Header().Get(erasureHeader)
	switch {
	case x.status >= http.StatusInternalServerError:
		return "failed"
	case effect != "" && x.status == erasureIncomplete.status:
		return "incomplete"
	case effect == string(checkout.Erased):
		return "done"
	case effect != "":
		return effect
	case x.status >= http.StatusBadRequest:
		return "rejected"
	}
	return "done"
}
