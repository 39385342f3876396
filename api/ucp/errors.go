package ucp

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"cartd/cart/rules"
)

// Failure is a protocol error. Its JSON is the body of a REST response, and the data of a JSON-RPC error.
type Failure struct {
	Status  int    `json:"-"`
	Code    string `json:"code"`
	Content string `json:"content"`
}

const (
	codeInvalidProfile = "invalid_profile_url"
	codeInvalidRequest = "invalid_request"
	codeTooLarge       = "request_too_large"
)

func invalidRequest(content string) *Failure {
	return &Failure{http.StatusBadRequest, codeInvalidRequest, content}
}

// FailureOf translates a problem of cartd's API, given its status, the name in its type, and its detail.
func FailureOf(status int, name, detail string) *Failure {
	switch {
	case name == string(rules.OperationReused):
		return &Failure{http.StatusConflict, "idempotency_key_reused", detail}
	case status == http.StatusBadRequest, status == http.StatusUnprocessableEntity:
		return invalidRequest(detail)
	}
	return &Failure{status, strings.ReplaceAll(name, "-", "_"), detail}
}

func (f *Failure) Error() string { return f.Content }

// JSON returns the body of the REST response for f.
func (f *Failure) JSON() []byte { return encode(f) }

func invalid(format string, args ...any) error {
	return &rules.Error{Reason: rules.Invalid, Detail: fmt.Sprintf(format, args...)}
}

// isGone reports whether err says that an agent has no such cart, or no longer has it.
func isGone(err error) bool {
	e, ok := errors.AsType[*rules.Error](err)
	return ok && (e.Reason == rules.NotFound || e.Reason == rules.Expired || e.Reason == rules.Merged)
}

// message is an error or a warning in a response. Its content is always cartd's own text, because the shop's may repeat an
// address.
type message struct {
	Type     string `json:"type"`
	Code     string `json:"code"`
	Path     string `json:"path,omitempty"`
	Content  string `json:"content"`
	Severity string `json:"severity,omitempty"`
}

// The codes of a line that cannot be bought as it is.
const (
	itemUnavailable     = "item_unavailable"
	outOfStock          = "out_of_stock"
	quantityUnavailable = "quantity_unavailable"
)

func warning(code, content string) message {
	return message{Type: "warning", Code: code, Content: content}
}

func lineError(code, sku, cause string) message {
	return message{Type: "error", Code: code, Severity: "recoverable", Content: fmt.Sprintf("Item %q: %s.", sku, cause)}
}

// refusal is the outcome of a call that yields no resource.
type refusal []message

var cartNotFound = refusal{{Code: "not_found", Content: "The cart does not exist, or is no longer open to this agent. Create a new one."}}

func (refusal) Error() string { return "ucp: the call was refused" }

func (r refusal) response(c *Call) any {
	messages := make([]message, len(r))
	for i, m := range r {
		messages[i] = message{Type: "error", Code: m.Code, Content: m.Content, Severity: "unrecoverable"}
	}
	head := envelopeOf(c)
	head.Status = "error"
	return object{"ucp": head, "messages": messages}
}
