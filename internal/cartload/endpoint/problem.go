package endpoint

import (
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net"
	"net/http"
	"strings"

	"cartd/api"
)

// ProblemOf returns the name of the problem type that an answer tells, and its detail; nothing where it is no problem.
func ProblemOf(h http.Header, body []byte) (name, detail string) {
	var p api.Problem
	if media, _, _ := mime.ParseMediaType(h.Get("Content-Type")); media != "application/problem+json" || json.Unmarshal(body, &p) != nil {
		return "", ""
	}
	return strings.TrimPrefix(p.Type, "/problems/"), p.Detail
}

// Unanswered names the problem of a request that got no answer, or only a part of one.
func Unanswered(err error) string {
	if network, ok := errors.AsType[net.Error](err); ok && network.Timeout() {
		return "timeout"
	}
	return "connection"
}

// keyAdvice says how to be taken for a back end.
const keyAdvice = "give an API key of the scope storefront, as -H 'Authorization: Bearer KEY' or -H @FILE"

// RefusesPrices reports whether a refusal is that of a server without --dev, which takes prices from back ends only.
func RefusesPrices(refusal string) bool {
	return strings.Contains(refusal, "not taken from this caller")
}

// Advice says what to do about refusals, which are given in any words that have their problem or detail; or nothing.
func Advice(refusals string) string {
	switch {
	case RefusesPrices(refusals):
		return "a server without --dev takes prices from back ends only: " + keyAdvice
	case strings.Contains(refusals, "unauthorized"), strings.Contains(refusals, "forbidden"):
		return keyAdvice
	case strings.Contains(refusals, "rate-limited"):
		return "the servers limit the rate of each caller: start them with --rate-limit 0 to measure them"
	}
	return ""
}

// Advise adds to a refusal what to do about it, if that is known.
func Advise(refusal error) error {
	if text := Advice(refusal.Error()); text != "" {
		return fmt.Errorf("%w; %s", refusal, text)
	}
	return refusal
}
