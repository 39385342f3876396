package rules

import (
	"errors"
	"fmt"
)

// Reason tells what kind of refusal an Error is. The reasons are the domain's; what they are to a
// client is up to the adapter that answers it.
type Reason string

// The reasons for which a request is refused.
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
	NotDurable          Reason = "not-durable"           // the write is not safe; it may become so
	ContextUnavailable  Reason = "context-unavailable"   // the node has not seen what the client has
	Unavailable         Reason = "cart-unavailable"      // the cart cannot be loaded
	ServiceOverCapacity Reason = "service-over-capacity" // more unsaved carts than memory allows

	Merged               Reason = "cart-merged"
	CustomerErased       Reason = "customer-erased"
	CustomersUnavailable Reason = "customers-unavailable"
	UpgradePending       Reason = "upgrade-pending"
)

// Error is a refusal of a request. Nothing has changed, except after NotDurable.
type Error struct {
	Reason  Reason
	Detail  string // one sentence for a person
	Pointer string // JSON pointer to the part of the request that is at fault, or empty
	Err     error  // the cause, or nil

	MergedInto ID // where a cart has gone, if the caller may know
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

// Is reports whether target is an Error of the same reason, so that errors.Is(err, ErrNotFound)
// holds whatever the detail.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Reason == e.Reason
}

// ErrNotFound is the answer for a cart that does not exist, is erased, was purged, or is not the
// caller's: the same for all of them.
var ErrNotFound = &Error{Reason: NotFound, Detail: "the cart does not exist, or these credentials do not give access to it"}

// invalid returns the error for a part of a request that is out of range.
func invalid(pointer, format string, args ...any) *Error {
	return &Error{Reason: Invalid, Pointer: pointer, Detail: fmt.Sprintf(format, args...)}
}

// StepError is the refusal of a request for the sake of one step.
type StepError struct {
	Step int
	Err  error

	next *StepError // another fault of the request
}

func (e *StepError) Error() string { return e.Err.Error() }

func (e *StepError) Unwrap() error { return e.Err }

func inStep(err error, step int) error { return &StepError{Step: step, Err: err} }

// MaxFaults is how many faults of one request are told.
const MaxFaults = 20

// Faults returns all that was found wrong with the steps of a request, of which err itself tells the first.
func Faults(err error) (all []*StepError) {
	for fault, _ := errors.AsType[*StepError](err); fault != nil; fault = fault.next {
		all = append(all, fault)
	}
	return all
}

// rejection collects the faults of a request that have the reason of the first one.
type stepErrors []*StepError

func (r *stepErrors) add(fault error, step int) {
	n := len(*r)
	if n == MaxFaults || n > 0 && !errors.Is(fault, (*r)[0].Err) {
		return
	}
	if *r = append(*r, &StepError{Step: step, Err: fault}); n > 0 {
		(*r)[n-1].next = (*r)[n]
	}
}

func (r stepErrors) err() error {
	if len(r) == 0 {
		return nil
	}
	return r[0]
}
