package api

import (
	"errors"
	"strconv"

	"cartd/api/internal/strictjson"
	"cartd/cart/rules"
)

// parser decodes a request body into commands.
type parser struct {
	strictjson.Decoder
	layout layout
	step   [1]rules.Step // storage for single-command bodies, to avoid an allocation
}

// reset makes p decode data, and drops all references to the previous body.
func (p *parser) reset(data []byte) {
	*p = parser{Decoder: p.Decoder}
	p.Reset(data, lineItemFields)
}

// finish checks that the whole body was consumed and returns the parse error, if any. If there are field errors, it
// also checks steps against limits, so that one response reports all invalid values.
func (p *parser) finish(steps []rules.Step, limits rules.Limits) error {
	err := p.End()
	if p.FieldErrors != nil {
		if err == nil { // otherwise parsing stopped early and the steps are incomplete
			p.layout.locate(&p.FieldErrors, limits.Check(steps))
		}
		return fieldProblem(validationFailed, p.FieldErrors)
	}
	if err != nil {
		return &problem{kind: malformedRequest, detail: err.Error()}
	}
	return nil
}

// fieldProblem returns a problem of the given kind that lists f. f must not be empty.
func fieldProblem(kind problemKind, f strictjson.FieldErrors) *problem {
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
func (l layout) locate(f *strictjson.FieldErrors, err error) {
	for _, step := range rules.Faults(err) {
		switch e, ok := errors.AsType[*rules.Error](step.Err); {
		case !ok:
		case l.list != "":
			f.Add(l.list+"/"+strconv.Itoa(step.Step)+e.Pointer, e.Detail)
		case l.delta && e.Pointer == "/quantity":
			f.Add("/quantity_delta", e.Detail)
		case e.Pointer != "":
			f.Add(e.Pointer, e.Detail)
		}
	}
}

// withPointers converts an error from package cart into a problem that points to the invalid fields. It returns err
// unchanged if no field is at fault.
func (l layout) withPointers(err error) error {
	var f strictjson.FieldErrors
	l.locate(&f, err)
	if f == nil {
		return err
	}
	p := problemOf(err)
	located := fieldProblem(p.kind, f)
	located.members = p.members
	return located
}
