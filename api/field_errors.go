package api

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"cartd/cart/rules"
)

// fieldErrors lists the invalid values in a request, up to rules.MaxFaults of them.
type fieldErrors []FieldError

// maxPointer is the maximum length of a JSON pointer in a response, in bytes. It limits how much client input is
// echoed. Pointers to valid field names are much shorter.
const maxPointer = 1 << 10

// add records an error for the value at pointer, unless that value already has one or the list is full. An overlong
// pointer is replaced by the pointer to an enclosing object.
func (f *fieldErrors) add(pointer, detail string) {
	if len(pointer) > maxPointer {
		pointer = pointer[:strings.LastIndexByte(pointer[:maxPointer], '/')]
	}
	if len(*f) < rules.MaxFaults && !slices.ContainsFunc(*f, func(e FieldError) bool { return e.Pointer == pointer }) {
		*f = append(*f, FieldError{Pointer: pointer, Detail: detail})
	}
}

// problem returns a problem of the given kind that lists f. f must not be empty.
func (f fieldErrors) problem(kind problemKind) *problem {
	return &problem{kind: kind, detail: f[0].Detail, fieldErrors: f}
}

// layout describes the shape of a request body, so that errors from package cart can be mapped to JSON pointers into
// it.
type layout struct {
	list  string // JSON pointer to the array that the steps came from, or empty
	delta bool   // the quantity field is named quantity_delta
}

// locate adds to f the errors that err reports for individual commands (steps) of a request, each with a JSON pointer
// to its place in the request body.
func (l layout) locate(f *fieldErrors, err error) {
	for _, step := range rules.Faults(err) {
		switch e, ok := errors.AsType[*rules.Error](step.Err); {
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

// withPointers converts an error from package cart into a problem that points to the invalid fields. It returns err
// unchanged if no field is at fault.
func (l layout) withPointers(err error) error {
	var f fieldErrors
	l.locate(&f, err)
	if f == nil {
		return err
	}
	p := problemOf(err)
	located := f.problem(p.kind)
	located.members = p.members
	return located
}

// finish checks that the whole body was consumed and returns the parse error, if any. If there are field errors, it
// also checks steps against limits, so that one response reports all invalid values.
func (p *parser) finish(steps []rules.Step, limits rules.Limits) error {
	p.end()
	if p.fieldErrors == nil {
		return p.err
	}
	if p.err == nil { // otherwise parsing stopped early and the steps are incomplete
		p.layout.locate(&p.fieldErrors, limits.Check(steps))
	}
	return p.fieldErrors.problem(validationFailed)
}
