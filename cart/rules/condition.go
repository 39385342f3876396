package rules

import "slices"

var (
	errPrecondition = &Error{
		Reason: PreconditionFailed,
		Detail: "the cart has changed and no longer matches If-Match; read it again and retry",
	}
	errUnchanged = &Error{Reason: PreconditionFailed, Detail: "the cart's current version matches If-None-Match"}
	errPresent   = &Error{Reason: PreconditionFailed, Detail: "If-None-Match is *, but the target of the request already exists"}
)

// Unmet returns a [PreconditionFailed] error if the cart does not meet the request's IfMatch, IfNoneMatch or IfAbsent
// condition, and nil otherwise.
func Unmet(s *State, q Request) error { return (&edit{state: s}).unmet(&q) }

func (e *edit) unmet(q *Request) error {
	if q.IfMatch != nil && !slices.Contains(q.IfMatch, Version(e.state)) {
		return errPrecondition
	}
	if q.IfAbsent {
		if len(q.Steps) == 0 || slices.ContainsFunc(q.Steps, e.present) {
			return errPresent
		}
	}
	if len(q.IfNoneMatch) > 0 && slices.Contains(q.IfNoneMatch, Version(e.state)) {
		return errUnchanged
	}
	return nil
}

// present reports whether the target of a step exists, for [Request.IfAbsent]. The target is the step's discount code,
// or its line if that is [LineRef.Required]. For any other step it is the cart itself, and the result is true.
func (e *edit) present(s Step) bool {
	switch c := s.Command.(type) {
	case PutCode:
		return e.state.Members.Has(e.findCode(c.Code))
	case RemoveCode:
		return e.state.Members.Has(e.findCode(c.Code))
	}
	target := s.Command.target()
	_, line := e.find(target)
	return !target.Required || line != nil && e.state.Quantity(line) > 0
}
