package status

import (
	"errors"
	"slices"
)

// Reading is the result of querying one node: its status or an error.
type Reading struct {
	Address string
	Status  *Document
	Raw     []byte // the response body as received
	Err     error
}

// Answers returns the readings of the nodes that responded.
func Answers(readings []Reading) []Reading {
	return slices.DeleteFunc(slices.Clone(readings), func(r Reading) bool { return r.Err != nil })
}

// Failures joins the errors of the nodes that did not respond. It returns nil if all did.
func Failures(readings []Reading) error {
	var errs []error
	for _, r := range readings {
		errs = append(errs, r.Err)
	}
	return errors.Join(errs...)
}
