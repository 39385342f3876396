package api

import (
	"bytes"
	"errors"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"cartd/api/internal/strictjson"
	"cartd/cart/checkout"
	"cartd/cart/hold"
	"cartd/cart/quote"
	"cartd/cart/rules"
)

// problem is an RFC 9457 error response. It implements error, so any function that detects a problem can return it to
// the handler.
type problem struct {
	kind        problemKind
	detail      string
	fieldErrors strictjson.FieldErrors
	header      http.Header
	members     []byte // extra JSON members, each preceded by a comma
}

func (p *problem) Error() string { return "api: " + p.kind.name + ": " + p.detail }

// problemKind holds the fixed parts of a problem: the name in its type URI, its HTTP status and its title.
type problemKind struct {
	name   string
	status int
	title  string
}

// Kinds of problems that this package detects itself.
var (
	malformedRequest     = problemKind{"malformed-request", http.StatusBadRequest, "Malformed request"}
	validationFailed     = problemKind{"validation-failed", http.StatusUnprocessableEntity, "Validation failed"}
	unsupportedMediaType = problemKind{"unsupported-media-type", http.StatusUnsupportedMediaType, "Unsupported media type"}
	bodyTooLarge         = problemKind{"body-too-large", http.StatusRequestEntityTooLarge, "Request body too large"}
	unauthorized         = problemKind{"unauthorized", http.StatusUnauthorized, "Invalid API key"}
	badJWT               = problemKind{"unauthorized", http.StatusUnauthorized, "Invalid JWT"}
	noCredentials        = problemKind{"unauthorized", http.StatusUnauthorized, "Authentication required"}
	notAllowed           = problemKind{"forbidden", http.StatusForbidden, "Permission denied"}
	forbidden            = problemKind{"forbidden", http.StatusForbidden, "Insufficient API key scope"}
	notFound             = problemKind{"not-found", http.StatusNotFound, "Path not found"}
	methodNotAllowed     = problemKind{"method-not-allowed", http.StatusMethodNotAllowed, "Method not allowed"}
	erasureIncomplete    = problemKind{"erasure-incomplete", http.StatusConflict, "Erasure incomplete"}
	preconditionRequired = problemKind{"precondition-required", http.StatusPreconditionRequired, "Cart-Context required"}
	rateLimited          = problemKind{"rate-limited", http.StatusTooManyRequests, "Too many requests"}
	overloaded           = problemKind{"overloaded", http.StatusServiceUnavailable, "Node overloaded"}
	notReady             = problemKind{"not-ready", http.StatusServiceUnavailable, "Node not ready"}
	upgradePending       = problemKind{"upgrade-pending", http.StatusServiceUnavailable, "Upgrade in progress"}
	internalError        = problemKind{"internal-error", http.StatusInternalServerError, "Internal server error"}
)

// kindOf is the single mapping from domain error reasons to HTTP problems.
var kindOf = map[rules.Reason]problemKind{
	rules.NotFound:            {"cart-not-found", http.StatusNotFound, "Cart not found"},
	rules.LineNotFound:        {"line-item-not-found", http.StatusNotFound, "Line item not found"},
	rules.Expired:             {"cart-expired", http.StatusGone, "Cart expired"},
	rules.Invalid:             validationFailed,
	rules.WrongCurrency:       {"currency-mismatch", http.StatusConflict, "Currency mismatch"},
	rules.TooManyLines:        {"line-limit", http.StatusUnprocessableEntity, "Line limit exceeded"},
	rules.QuantityExceeded:    {"quantity-limit", http.StatusUnprocessableEntity, "Quantity limit exceeded"},
	rules.TooLarge:            {"size-limit", http.StatusUnprocessableEntity, "Cart size limit exceeded"},
	rules.TooManyOperations:   {"rate-limited", http.StatusTooManyRequests, "Too many idempotency keys"},
	rules.PreconditionFailed:  {"precondition-failed", http.StatusPreconditionFailed, "Precondition failed"},
	rules.OperationReused:     {"idempotency-key-reused", http.StatusUnprocessableEntity, "Idempotency key reused"},
	rules.MalformedContext:    malformedRequest,
	rules.NotDurable:          {"not-durable", http.StatusServiceUnavailable, "Write not durable"},
	rules.ContextUnavailable:  {"context-unavailable", http.StatusServiceUnavailable, "Cart context unavailable"},
	rules.Unavailable:         {"cart-unavailable", http.StatusServiceUnavailable, "Cart unavailable"},
	rules.ServiceOverCapacity: {"cart-unavailable", http.StatusServiceUnavailable, "Cart unavailable"},

	rules.Merged:               {"cart-merged", http.StatusGone, "Cart merged into a customer's cart"},
	rules.CustomerErased:       {"customer-erased", http.StatusGone, "Customer erased"},
	rules.CustomersUnavailable: {"customers-unavailable", http.StatusServiceUnavailable, "Customer carts unavailable"},
	rules.UpgradePending:       upgradePending,
	rules.FeedUnsupported:      {"feed-unsupported", http.StatusConflict, "Feed not supported"},

	checkout.NotFound:    {"checkout-not-found", http.StatusNotFound, "Checkout not found"},
	checkout.Conflict:    {"checkout-conflict", http.StatusConflict, "Checkout conflict"},
	checkout.Closed:      {"checkout-closed", http.StatusConflict, "Checkout closed"},
	checkout.Unavailable: {"checkout-unavailable", http.StatusServiceUnavailable, "Checkout unavailable"},

	checkout.PreconditionRequired: {"precondition-required", http.StatusPreconditionRequired, "Expected total required"},
	checkout.PaymentInProgress:    {"payment-pending", http.StatusConflict, "Payment pending"},
	hold.Unavailable:              {"hold-unavailable", http.StatusConflict, "Hold unavailable"},
	quote.Unavailable:             {"pricing-unavailable", http.StatusServiceUnavailable, "Pricing unavailable"},
	checkout.TooManyAttempts:      {"rate-limited", http.StatusTooManyRequests, "Too many payment attempts"},
}

// retryAfter returns the default Retry-After value for k in seconds, or "" if the client should not retry.
func (k problemKind) retryAfter() string {
	switch {
	case k == kindOf[rules.TooManyOperations]: // a cart takes hours to forget idempotency keys
		return "3600"
	case k == kindOf[checkout.TooManyAttempts]: // only a new checkout helps, so keep clients from retrying soon
		return "3600"
	case k.status == http.StatusServiceUnavailable, k.status == http.StatusTooManyRequests:
		return "1"
	}
	return ""
}

// problemOf converts err to the problem that is sent to the client. An unrecognized error becomes a generic 500 that
// reveals nothing about its cause.
func problemOf(err error) *problem {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	var e *rules.Error
	if !errors.As(err, &e) {
		return &problem{kind: internalError, detail: "an unexpected error occurred; search the server logs for this response's X-Request-Id"}
	}
	p = &problem{kind: kindOf[e.Reason], detail: e.Detail}
	if p.kind == validationFailed || e.Pointer != "" {
		p.fieldErrors.Add(e.Pointer, e.Detail)
	}
	if e.MergedInto != (rules.ID{}) {
		p.members = appendID([]byte(`,"merged_into":`), e.MergedInto)
	}
	if conflict, ok := errors.AsType[*checkout.ConflictError](err); ok && conflict.SoldBy != (checkout.ID{}) {
		p.members = appendID([]byte(`,"sold_by":`), conflict.SoldBy)
	}
	if pending, ok := errors.AsType[*checkout.PaymentPendingError](err); ok {
		p.members = appendID([]byte(`,"checkout_id":`), pending.Checkout)
		p.members = strconv.AppendInt(append(p.members, `,"attempt":`...), int64(pending.Attempt), 10)
	}
	if refused, ok := errors.AsType[*hold.UnavailableError](err); ok {
		cause := refused.Cause()
		p.members = appendShortage(appendSubject(nil, cause.DiscountCode, cause.Line), cause.Available(), cause.PaymentsPending())
	}
	if broken, ok := errors.AsType[*rules.QuantityError](err); ok {
		p.members = appendLimit(nil, broken.Limit, broken.Value)
	}
	return p
}

// problemStart is the prefix of every problem body. The problem's name follows it.
const problemStart = `{"type":"/problems/`

// problemName returns the name of the problem in a response body, or "" if the body is not a problem.
func problemName(body []byte) string {
	rest, ok := bytes.CutPrefix(body, []byte(problemStart))
	if name, _, ended := bytes.Cut(rest, []byte{'"'}); ok && ended {
		return string(name)
	}
	return ""
}

// fail writes err as a problem response, and logs it if it is an internal error.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := problemOf(maskGeneratedKeyError(r, err))
	if hidesLostAttempt(w, p.kind.status, p.kind.name) {
		p = problemOf(errOutcomeUnknown)
	}
	if s.hidesKeyAsCustomer(w, p.kind.status) {
		p = errKeyAsCustomer
	}
	if isRead(r) && p.detail == checkout.LedgerDown { // a read has no effect
		p = &problem{kind: p.kind, detail: "the ledger is unavailable; retry later", header: p.header}
	}
	if p.kind == internalError {
		s.logFailure(w, r, err)
	}
	h := w.Header()
	if wait := p.kind.retryAfter(); wait != "" {
		h.Set("Retry-After", wait)
	}
	maps.Copy(h, p.header)
	h.Set("Content-Type", "application/problem+json")
	h.Set("Cache-Control", "no-store")
	b := make([]byte, 0, 512)
	b = append(b, problemStart...)
	b = append(b, p.kind.name...)
	b = append(b, `","title":`...)
	b = appendString(b, p.kind.title)
	b = append(b, `,"status":`...)
	b = strconv.AppendInt(b, int64(p.kind.status), 10)
	b = append(b, `,"detail":`...)
	b = appendString(b, sentence(p.detail))
	b = append(b, `,"instance":`...)
	b = appendString(b, instance(r))
	if len(p.fieldErrors) > 0 {
		b = appendList(append(b, `,"errors":`...), p.fieldErrors, appendFieldError)
	}
	b = append(b, p.members...)
	b = append(b, "}\n"...)
	h.Set("Content-Length", strconv.Itoa(len(b)))
	w.WriteHeader(p.kind.status)
	w.Write(b) // an error means that the client disconnected
}

// logFailure logs an internal server error with the request's route and ID.
func (s *Server) logFailure(w http.ResponseWriter, r *http.Request, err error) {
	to := routeOf(r)
	s.log.Error("request failed", "error", err, "method", to.method, "route", to.pattern, "request_id", w.Header().Get("X-Request-Id"))
}

// instance returns r's path, truncated to 256 bytes, for the instance member of a problem.
func instance(r *http.Request) string {
	path := strings.ToValidUTF8(r.URL.EscapedPath(), "�")
	return strings.ToValidUTF8(path[:min(len(path), 256)], "")
}

// sentence capitalizes detail and appends a period.
func sentence(detail string) string {
	if detail == "" {
		return ""
	}
	return strings.ToUpper(detail[:1]) + detail[1:] + "."
}
