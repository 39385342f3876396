package api

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"cartd/cart"
	"cartd/cart/rules"
)

// faults are the values of a body that are refused, up to rules.MaxFaults.
type fieldErrors []FieldError

// maxPointer bounds what an answer repeats of the client's names, in bytes. No name that is taken comes near it.
const maxPointer = 1 << 10

// add notes a fault, unless its value has one already. A pointer that is too long becomes that of the object around.
func (f *fieldErrors) add(pointer, detail string) {
	if len(pointer) > maxPointer {
		pointer = pointer[:strings.LastIndexByte(pointer[:maxPointer], '/')]
	}
	if len(*f) < rules.MaxFaults && !slices.ContainsFunc(*f, func(e FieldError) bool { return e.Pointer == pointer }) {
		*f = append(*f, FieldError{Pointer: pointer, Detail: detail})
	}
}

// problem returns the refusal for faults, of which there are some.
func (f fieldErrors) problem(kind problemKind) *problem {
	return &problem{kind: kind, detail: f[0].Detail, fieldErrors: f}
}

// layout says where a body has what package cart points at.
type layout struct {
	list  string // pointer to the array that the steps came from, or empty
	delta bool   // the quantity is called quantity_delta
}

// locate adds the faults that package cart has found in steps.
func (l layout) locate(f *fieldErrors, err error) {
	for _, step := range rules.Faults(err) {
		switch e, ok := errors.AsType[*cart.Error](step.Err); {
		case !ok:
		case l.list != "":
			f.add(l.list+"/"+strconv.Itoa(step.Step)+e.Pointer, e.Detail)
		case l.delta && e.Pointer == "/quantity":
			f.add("/quantity_delta", e.Detail)
		case e.Pointer != "":
			f.add(e.Pointer, e.Detail)
		}
	}
}

// explain makes an error of package cart point into the body.
func (l layout) withPointers(err error) error {
	var f fieldErrors
	if l.locate(&f, err); f == nil {
		return err
	}
	return f.problem(problemOf(err).kind)
}

// verdict ends a body that was read as steps. Where it has faults, those that package cart would find next are told with them.
func (p *parser) finish(steps []cart.Step, limits cart.Limits) error {
	if p.end(); p.fieldErrors == nil {
		return p.err
	}
	if p.err == nil { // else the steps are cut off
		p.layout.locate(&p.fieldErrors, limits.Check(steps))
	}
	return p.fieldErrors.problem(validationFailed)
}
