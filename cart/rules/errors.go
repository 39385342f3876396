package rules

import (
	"errors"
	"fmt"
)

// Reason classifies an [Error]. Reasons are independent of any protocol; an adapter such as the HTTP API maps them to
// responses.
type Reason string

// The reasons for rejecting a request.
const (
	NotFound            Reason = "cart-not-found"
	LineNotFound        Reason = "line-item-not-found"
	Expired             Reason = "cart-expired"
	Invalid             Reason = "validation-failed"
	WrongCurrency       Reason = "currency-mismatch"
	TooManyLines        Reason = "line-limit"
	QuantityExceeded    Reason = "quantity-limit"
	TooLarge            Reason = "size-limit"
	TooManyOperations   Reason = "rate-limited"
	PreconditionFailed  Reason = "precondition-failed"
	OperationReused     Reason = "idempotency-key-reused"
	MalformedContext    Reason = "malformed-context"
	NotDurable          Reason = "not-durable"           // the write is not safe yet, but may still take effect
	ContextUnavailable  Reason = "context-unavailable"   // the node is missing events that the client has seen
	Unavailable         Reason = "cart-unavailable"      // the cart cannot be loaded
	ServiceOverCapacity Reason = "service-over-capacity" // unsaved carts fill the memory budget

	Merged               Reason = "cart-merged"
	CustomerErased       Reason = "customer-erased"
	CustomersUnavailable Reason = "customers-unavailable"
	UpgradePending       Reason = "upgrade-pending"
	FeedUnsupported      Reason = "feed-unsupported" // the deployment keeps no log of all changes
)

// Error describes a rejected request. The cart is unchanged, unless the reason is [NotDurable].
type Error struct {
	Reason  Reason
	Detail  string // human-readable explanation, shown to API clients
	Pointer string // JSON pointer to the invalid part of the request, or empty
	Err     error  // the cause, or nil

	MergedInto ID // the customer cart that this cart was merged into, if the caller may know it

	// Refund is set if a completion was rejected because its payment attempt has bought nothing and never can.
	Refund bool
}

func (e *Error) Error() string {
	s := "cart: " + string(e.Reason)
	if e.Detail != "" {
		s += ": " + e.Detail
	}
	if e.Err != nil {
		s += ": " + e.Err.Error()
	}
	return s
}

func (e *Error) Unwrap() error { return e.Err }

// Is reports whether target is an Error with the same reason, so that errors.Is(err, ErrNotFound) ignores the detail.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Reason == e.Reason
}

// ErrNotFound is returned for a cart that does not exist, was erased or purged, or does not belong to the caller. These
// cases are deliberately indistinguishable.
var ErrNotFound = &Error{Reason: NotFound, Detail: "the cart does not exist, or these credentials do not give access to it"}

// invalid returns a validation error for the part of a request at pointer.
func invalid(pointer, format string, args ...any) *Error {
	return &Error{Reason: Invalid, Pointer: pointer, Detail: fmt.Sprintf(format, args...)}
}

// StepError attributes the rejection of a request to the step with index Step.
type StepError struct {
	Step int
	Err  error

	next *StepError // the next error of the same request
}

func (e *StepError) Error() string { return e.Err.Error() }

func (e *StepError) Unwrap() error { return e.Err }

func inStep(err error, step int) error { return &StepError{Step: step, Err: err} }

// MaxFaults is the maximum number of errors reported for one request.
const MaxFaults = 20

// Faults returns the step errors that were collected for a rejected request, or nil if err wraps no [StepError]. There
// are at most [MaxFaults], all with the same reason. err itself describes only the first.
func Faults(err error) (all []*StepError) {
	for fault, _ := errors.AsType[*StepError](err); fault != nil; fault = fault.next {
		all = append(all, fault)
	}
	return all
}

// stepErrors collects up to MaxFaults errors of a request. It keeps only those with the same reason as the first.
type stepErrors []*StepError

func (r *stepErrors) add(fault error, step int) {
	n := len(*r)
	if n > 0 {
		if first, _ := errors.AsType[*Error]((*r)[0].Err); n == MaxFaults || !errors.Is(fault, first) {
			return
		}
	}
	*r = append(*r, &StepError{Step: step, Err: fault})
	if n > 0 {
		(*r)[n-1].next = (*r)[n]
	}
}

func (r stepErrors) err() error {
	if len(r) == 0 {
		return nil
	}
	return r[0]
}
