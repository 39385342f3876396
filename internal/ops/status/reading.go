package status

import (
	"errors"
	"slices"
)

// Reading is what a node said of itself, or why it said nothing.
type Reading struct {
	Address string
	Status  *Document
	Raw     []byte // the status as it came
	Err     error
}

// Answers are the readings of nodes that answered.
func Answers(readings []Reading) []Reading {
	return slices.DeleteFunc(slices.Clone(readings), func(r Reading) bool { return r.Err != nil })
}

// Failures tells of the nodes that did not answer, or returns nil.
func Failures(readings []Reading) error {
	var errs []error
	for _, r := range readings {
		errs = append(errs, r.Err)
	}
	return errors.Join(errs...)
}
