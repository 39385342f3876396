package api

import (
	"encoding/json"
	"errors"
	"net"
	"net/http"

	"cartd/cart/rules"
)

// errOutcomeUnknown is returned if an owner may have applied a write, and no later attempt has confirmed it.
var errOutcomeUnknown = &rules.Error{
	Reason: rules.NotDurable,
	Detail: "the cart's owner did not respond, so the write may have been applied; read the cart before you retry",
}

// maskGeneratedKeyError replaces a "too many idempotency keys" error with errOutcomeUnknown if this node generated the
// key and is handling r after forwarding failed. The key limit means nothing to a client that sent no key, and an owner
// may have applied the write. Other errors are returned unchanged.
func maskGeneratedKeyError(r *http.Request, err error) error {
	_, tried := r.Context().Deadline()
	if tried && errors.Is(err, &rules.Error{Reason: rules.TooManyOperations}) && rules.KeyDrawn(r.Header.Get("Idempotency-Key")) {
		return errOutcomeUnknown
	}
	return err
}

// recordFailedAttempt logs why an owner did not return a complete, usable response, and records whether it may have
// changed the cart.
func (y *relay) recordFailedAttempt(err error) {
	to := routeOf(y.in)
	y.server.log.Debug("forwarding to an owner failed", "error", err, "method", to.method, "route", to.pattern,
		"request_id", y.w.Header().Get("X-Request-Id"))

	endpoint := endpointOf(y.in)
	writesCart := !isRead(y.in) && !endpoint.needs(theLedger) && !endpoint.needs(theShop)
	if writesCart && !errors.Is(err, errOwnerNotConfigured) {
		exchangeOf(y.w).maybeApplied = true
	}
	// A claim has no idempotency key, and a second one at another owner would lock the shopper out.
	if y.isClaim() && !wasNotApplied(err) {
		y.final = true
	}
}

// isClaim reports whether the request claims an agent's cart.
func (y *relay) isClaim() bool {
	var body struct{ Claim bool }
	return y.in.Pattern == handoffRoute && json.Unmarshal(y.body, &body) == nil && body.Claim
}

// wasNotApplied reports whether an attempt that failed with err certainly had no effect.
func wasNotApplied(err error) bool {
	op, isNetworkError := errors.AsType[*net.OpError](err)
	wasNotSent := isNetworkError && op.Op == "dial"
	return wasNotSent || errors.Is(err, errOwnerNotConfigured)
}

// hidesLostAttempt reports whether an error response must be replaced with errOutcomeUnknown. Clients take every 503 but
// not-durable to mean that their write had no effect, but an earlier owner may have applied it.
func hidesLostAttempt(w http.ResponseWriter, status int, problem string) bool {
	deniesEffect := status == http.StatusServiceUnavailable && problem != kindOf[rules.NotDurable].name
	return deniesEffect && exchangeOf(w).maybeApplied
}
