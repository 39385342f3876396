package strictjson

import (
	"slices"
	"strings"
)

// FieldError describes an invalid value.
type FieldError struct {
	Pointer string // a JSON pointer [RFC 6901]
	Detail  string
}

// FieldErrors lists the invalid values in a request, up to MaxFieldErrors of them.
type FieldErrors []FieldError

// MaxFieldErrors limits the work and the response for a request with many invalid values.
const MaxFieldErrors = 20

// maxPointer is the maximum length of a JSON pointer in a response, in bytes. It limits how much client input is
// echoed. Pointers to valid field names are much shorter.
const maxPointer = 1 << 10

// Add records an error for the value at pointer, unless that value already has one or the list is full. An overlong
// pointer is replaced by the pointer to an enclosing object.
func (f *FieldErrors) Add(pointer, detail string) {
	if len(pointer) > maxPointer {
		pointer = pointer[:strings.LastIndexByte(pointer[:maxPointer], '/')]
	}
	if len(*f) < MaxFieldErrors && !slices.ContainsFunc(*f, func(e FieldError) bool { return e.Pointer == pointer }) {
		*f = append(*f, FieldError{Pointer: pointer, Detail: detail})
	}
}
