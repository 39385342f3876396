package api

import (
	"bytes"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// problem is a refusal on its way to the client. It is an error, so that whatever finds one can
// return it.
type problem struct {
	kind        problemKind
	detail      string
	fieldErrors fieldErrors
	header      http.Header
	members     []byte // more of its JSON, each with a comma before
}

func (p *problem) Error() string { return "api: " + p.kind.name + ": " + p.detail }

// problemKind is what a client compares: the name in the problem's type, its status and its title.
type problemKind struct {
	name   string
	status int
	title  string
}

// The kinds of problems that arise in this package.
var (
	malformedRequest     = problemKind{"malformed-request", http.StatusBadRequest, "The request cannot be read"}
	validationFailed     = problemKind{"validation-failed", http.StatusUnprocessableEntity, "A value is out of range"}
	unsupportedMediaType = problemKind{"unsupported-media-type", http.StatusUnsupportedMediaType, "The body is not of a type that is read here"}
	bodyTooLarge         = problemKind{"body-too-large", http.StatusRequestEntityTooLarge, "The body is too large"}
	unauthorized         = problemKind{"unauthorized", http.StatusUnauthorized, "The API key is not good"}
	badJWT               = problemKind{"unauthorized", http.StatusUnauthorized, "The customer's token is not good"}
	noCredentials        = problemKind{"unauthorized", http.StatusUnauthorized, "The caller is not known"}
	notAllowed           = problemKind{"forbidden", http.StatusForbidden, "This is not for the caller"}
	forbidden            = problemKind{"forbidden", http.StatusForbidden, "The API key is not for this"}
	notFound             = problemKind{"not-found", http.StatusNotFound, "There is no such path"}
	methodNotAllowed     = problemKind{"method-not-allowed", http.StatusMethodNotAllowed, "The path has no such method"}
	preconditionRequired = problemKind{"precondition-required", http.StatusPreconditionRequired, "The request has to say what was seen"}
	rateLimited          = problemKind{"rate-limited", http.StatusTooManyRequests, "Too many requests"}
	overloaded           = problemKind{"overloaded", http.StatusServiceUnavailable, "The node has too much to do"}
	notReady             = problemKind{"not-ready", http.StatusServiceUnavailable, "Send requests elsewhere"}
	upgradePending       = problemKind{"upgrade-pending", http.StatusServiceUnavailable, "The nodes are being upgraded"}
	internalError        = problemKind{"internal-error", http.StatusInternalServerError, "Something went wrong here"}
)

// kindOf maps the reasons of package cart, once and for all.
var kindOf = map[cart.Reason]problemKind{
	cart.NotFound:            {"cart-not-found", http.StatusNotFound, "There is no such cart"},
	cart.LineNotFound:        {"line-item-not-found", http.StatusNotFound, "There is no such line item in the cart"},
	cart.Expired:             {"cart-expired", http.StatusGone, "The cart has expired"},
	cart.Invalid:             validationFailed,
	cart.WrongCurrency:       {"currency-mismatch", http.StatusConflict, "The price is not in the cart's currency"},
	cart.TooManyLines:        {"line-limit", http.StatusUnprocessableEntity, "The cart has too many lines"},
	cart.QuantityExceeded:    {"quantity-limit", http.StatusUnprocessableEntity, "The line has too many units"},
	cart.TooLarge:            {"size-limit", http.StatusUnprocessableEntity, "The cart is too large"},
	cart.TooManyOperations:   {"rate-limited", http.StatusTooManyRequests, "Too many requests under keys"},
	cart.PreconditionFailed:  {"precondition-failed", http.StatusPreconditionFailed, "The cart has changed"},
	cart.OperationReused:     {"idempotency-key-reused", http.StatusUnprocessableEntity, "The key was used for something else"},
	cart.MalformedContext:    malformedRequest,
	cart.NotDurable:          {"not-durable", http.StatusServiceUnavailable, "The write is not safe"},
	cart.ContextUnavailable:  {"context-unavailable", http.StatusServiceUnavailable, "This node has not seen what the client has"},
	cart.Unavailable:         {"cart-unavailable", http.StatusServiceUnavailable, "The cart cannot be loaded"},
	cart.ServiceOverCapacity: {"cart-unavailable", http.StatusServiceUnavailable, "The cart cannot be loaded"},

	rules.Merged:               {"cart-merged", http.StatusGone, "The cart was merged into a customer's"},
	rules.CustomerErased:       {"customer-erased", http.StatusGone, "The customer was erased"},
	rules.CustomersUnavailable: {"customers-unavailable", http.StatusServiceUnavailable, "Customers cannot be served"},
	rules.UpgradePending:       upgradePending,

	checkout.NotFound:    {"checkout-not-found", http.StatusNotFound, "There is no such checkout"},
	checkout.Conflict:    {"checkout-conflict", http.StatusConflict, "What was shown is no longer for sale"},
	checkout.Closed:      {"checkout-closed", http.StatusConflict, "The checkout is closed"},
	checkout.Unavailable: {"checkout-unavailable", http.StatusServiceUnavailable, "Checkouts cannot be served"},
}

// retryAfter returns how long a client is asked to wait, in seconds, or nothing.
func (k problemKind) retryAfter() string {
	switch {
	case k == kindOf[cart.TooManyOperations]: // a cart forgets keys by the hour
		return "3600"
	case k.status == http.StatusServiceUnavailable, k.status == http.StatusTooManyRequests:
		return "1"
	}
	return ""
}

// problemOf returns what to tell a client of an error.
func problemOf(err error) *problem {
	var p *problem
	if errors.As(err, &p) {
		return p
	}
	var e *cart.Error
	if !errors.As(err, &e) {
		return &problem{kind: internalError, detail: "the request was not answered; it is in the logs under its X-Request-Id"}
	}
	p = &problem{kind: kindOf[e.Reason], detail: e.Detail}
	if p.kind == validationFailed || e.Pointer != "" {
		p.fieldErrors.add(e.Pointer, e.Detail)
	}
	if e.MergedInto != (cart.ID{}) {
		p.members = appendID([]byte(`,"merged_into":`), e.MergedInto)
	}
	if conflict, ok := errors.AsType[*checkout.ConflictError](err); ok && conflict.SoldBy != (checkout.ID{}) {
		p.members = appendID([]byte(`,"sold_by":`), conflict.SoldBy)
	}
	return p
}

// problemStart is what the body of a problem begins with; its name follows.
const problemStart = `{"type":"/problems/`

// problemIn returns the name of the problem that a body is, or nothing where it is none.
func problemName(body []byte) string {
	rest, ok := bytes.CutPrefix(body, []byte(problemStart))
	if name, _, ended := bytes.Cut(rest, []byte{'"'}); ok && ended {
		return string(name)
	}
	return ""
}

// fail answers with the problem that err is.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error) {
	p := problemOf(maskGeneratedKeyError(r, err))
	if p.kind == internalError {
		s.logFailure(w, r, err)
	}
	h := w.Header()
	if wait := p.kind.retryAfter(); wait != "" {
		h.Set("Retry-After", wait)
	}
	for name, values := range p.header {
		h[name] = values
	}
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
	w.Write(b) // the client may be gone; there is nobody to tell
}

// logFailure logs a fault of the server.
func (s *Server) logFailure(w http.ResponseWriter, r *http.Request, err error) {
	to := routeOf(r)
	s.log.Error("request failed", "error", err, "method", to.method, "route", to.pattern, "request_id", w.Header().Get("X-Request-Id"))
}

// instance names the request by its path, of which it shows up to 256 bytes.
func instance(r *http.Request) string {
	path := strings.ToValidUTF8(r.URL.EscapedPath(), "�")
	return strings.ToValidUTF8(path[:min(len(path), 256)], "")
}

// sentence makes a detail a sentence.
func sentence(detail string) string {
	if detail == "" {
		return ""
	}
	return strings.ToUpper(detail[:1]) + detail[1:] + "."
}
