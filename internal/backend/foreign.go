package backend

import (
	"encoding/json"
	"regexp"
	"strings"
	"unicode"

	"cartd/internal/base/phrase"
)

// A shop's response may use the names prices, holds and sales_limit for data of its own. A value that is
// clearly not of cartd's form is foreign, and is ignored with a warning. A near miss is an error, because ignoring it
// would oversell or charge a wrong price.

// These patterns find the fields that mark a list as cartd's, at any depth. Like encoding/json, they ignore case.
var (
	priceField = regexp.MustCompile(`(?i)"line_item_id"\s*:`)
	holdField  = regexp.MustCompile(`(?i)"(key|limit)\\?"\s*:`) // also in a list that was encoded twice
)

var emptyList = regexp.MustCompile(`^\[\s*\]$`)

// isForeignList reports whether value has content, but not the field that marks it as cartd's.
func isForeignList(value json.RawMessage, field *regexp.Regexp) bool {
	return !isNull(value) && !emptyList.Match(value) && !field.Match(value)
}

// isForeignLimit reports whether a sales_limit other than null is neither a number nor a text that may stand for one.
func isForeignLimit(value json.RawMessage) bool {
	var text string
	if json.Unmarshal(value, &text) == nil {
		return !strings.ContainsFunc(text, unicode.IsDigit) || phrase.IsAllowance(text)
	}
	isNumber := value[0] == '-' || unicode.IsDigit(rune(value[0]))
	return !isNumber
}

// joinWarnings combines the warnings that are not nil, and returns nil if there are none. The log is throttled, so a
// response's first warning would otherwise always hide the others.
func joinWarnings(warnings ...*Error) *Error {
	var messages []string
	for _, w := range warnings {
		if w != nil {
			messages = append(messages, w.message)
		}
	}
	if messages == nil {
		return nil
	}
	return &Error{Cause: Invalid, message: strings.Join(messages, "; ")}
}
