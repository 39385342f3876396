package endpoint

import (
	"fmt"
	"strings"
)

// keyAdvice explains how to authenticate as a back end.
const keyAdvice = "pass an API key with the storefront scope, as -H 'Authorization: Bearer KEY' or -H @FILE"

// RejectsPrices reports whether the text of a rejection says that only back ends may set prices. A server without
// --dev responds that way.
func RejectsPrices(rejection string) bool {
	return strings.Contains(rejection, "not taken from this caller")
}

// Advice returns a remedy for the rejections described in the given text, or "" if it knows none. The text may have any
// form, as long as it contains the problem types or details.
func Advice(rejections string) string {
	switch {
	case RejectsPrices(rejections):
		return "a server without --dev accepts prices only from back ends: " + keyAdvice
	case strings.Contains(rejections, "unauthorized"), strings.Contains(rejections, "forbidden"):
		return keyAdvice
	case strings.Contains(rejections, "rate-limited"):
		return "the servers are rate-limiting cartload: start them with --rate-limit 0 to measure them"
	}
	return ""
}

// Advise appends the remedy from [Advice], if any, to an error.
func Advise(rejection error) error {
	if text := Advice(rejection.Error()); text != "" {
		return fmt.Errorf("%w; %s", rejection, text)
	}
	return rejection
}
