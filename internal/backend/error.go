package backend

import (
	"fmt"
	"strings"
	"unicode"
)

// Cause classifies an [Error].
type Cause int

// The causes of errors.
const (
	Timeout    Cause = iota
	Connection       // the connection could not be made, or broke
	Status           // the response has an error status
	Redirect
	TooLarge
	Invalid  // the response's body breaks the contract
	Overload // the shop was not asked, because too much is waiting for it
	causes
)

// String returns the cause's name in logs and metrics.
func (c Cause) String() string {
	return [causes]string{"timeout", "connection", "status", "redirect", "too-large", "invalid", "overload"}[c]
}

// Error reports why an endpoint gave no usable result. Its message is one line for the operator, without the URL.
type Error struct {
	Cause      Cause
	StatusCode int // of the response, if the cause is Status or Redirect
	message    string
}

func (e *Error) Error() string { return e.message }

// maxMessage is the maximum number of characters in an error's message.
const maxMessage = 400

// errorf returns an error whose message is safe to print, although the arguments may contain the shop's text.
func errorf(cause Cause, format string, args ...any) *Error {
	return &Error{Cause: cause, message: strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) {
			return unicode.ReplacementChar
		}
		return r
	}, fmt.Sprintf("%.*s", maxMessage, fmt.Sprintf(format, args...)))}
}

func invalidf(format string, args ...any) *Error { return errorf(Invalid, format, args...) }
