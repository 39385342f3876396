package client

import (
	"errors"
	"fmt"
	"strings"
)

// The values of [Problem.Type]. Later releases can add types; handle an unknown type by [Problem.Status].
const (
	ProblemBodyTooLarge         = "/problems/body-too-large"
	ProblemCartExpired          = "/problems/cart-expired"
	ProblemCartMerged           = "/problems/cart-merged"
	ProblemCartNotFound         = "/problems/cart-not-found"
	ProblemCartUnavailable      = "/problems/cart-unavailable"
	ProblemCheckoutClosed       = "/problems/checkout-closed"
	ProblemCheckoutConflict     = "/problems/checkout-conflict"
	ProblemCheckoutNotFound     = "/problems/checkout-not-found"
	ProblemCheckoutUnavailable  = "/problems/checkout-unavailable"
	ProblemContextUnavailable   = "/problems/context-unavailable"
	ProblemCurrencyMismatch     = "/problems/currency-mismatch"
	ProblemCustomerErased       = "/problems/customer-erased"
	ProblemCustomersUnavailable = "/problems/customers-unavailable"
	ProblemErasureIncomplete    = "/problems/erasure-incomplete"
	ProblemFeedUnsupported      = "/problems/feed-unsupported"
	ProblemForbidden            = "/problems/forbidden"
	ProblemHoldUnavailable      = "/problems/hold-unavailable"
	ProblemIdempotencyKeyReused = "/problems/idempotency-key-reused"
	ProblemInternalError        = "/problems/internal-error"
	ProblemLineItemNotFound     = "/problems/line-item-not-found"
	ProblemLineLimit            = "/problems/line-limit"
	ProblemMalformedRequest     = "/problems/malformed-request"
	ProblemMethodNotAllowed     = "/problems/method-not-allowed"
	ProblemNotDurable           = "/problems/not-durable"
	ProblemNotFound             = "/problems/not-found"
	ProblemNotReady             = "/problems/not-ready"
	ProblemOverloaded           = "/problems/overloaded"
	ProblemPaymentPending       = "/problems/payment-pending"
	ProblemPreconditionFailed   = "/problems/precondition-failed"
	ProblemPreconditionRequired = "/problems/precondition-required"
	ProblemPricingUnavailable   = "/problems/pricing-unavailable"
	ProblemQuantityLimit        = "/problems/quantity-limit"
	ProblemRateLimited          = "/problems/rate-limited"
	ProblemSizeLimit            = "/problems/size-limit"
	ProblemUnauthorized         = "/problems/unauthorized"
	ProblemUnsupportedMediaType = "/problems/unsupported-media-type"
	ProblemUpgradePending       = "/problems/upgrade-pending"
	ProblemValidationFailed     = "/problems/validation-failed"
)

// problemPrefix precedes the name in the type of every cartd problem.
const problemPrefix = "/problems/"

// ProblemTypeOf returns the type of the [*Problem] in err, such as [ProblemCartNotFound], or "" if there is none.
func ProblemTypeOf(err error) string {
	p, ok := errors.AsType[*Problem](err)
	if !ok {
		return ""
	}
	return p.Type
}

// Error returns the problem's name and detail. It also names the first invalid field, such as /operations/17/sku in a batch.
func (p *Problem) Error() string {
	text := "cartd: " + strings.TrimPrefix(p.Type, problemPrefix) + ": " + p.Detail
	switch {
	case len(p.Errors) == 0 || p.Errors[0].Pointer == "":
		return text
	case len(p.Errors) == 1:
		return fmt.Sprintf("%s (at %s)", text, p.Errors[0].Pointer)
	}
	return fmt.Sprintf("%s (at %s, and %d more)", text, p.Errors[0].Pointer, len(p.Errors)-1)
}
