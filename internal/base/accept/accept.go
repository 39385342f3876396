// Package accept tells which encodings of an answer a client takes.
package accept

import (
	"net/http"
	"strconv"
	"strings"
)

// Gzip reports whether the Accept-Encoding of a request names gzip, with a weight that is not 0. [RFC 9110, 12.5.3]
func Gzip(h http.Header) bool {
	for value := range strings.SplitSeq(strings.Join(h["Accept-Encoding"], ","), ",") {
		name, parameter, _ := strings.Cut(strings.ToLower(value), ";")
		if strings.TrimSpace(name) == "gzip" {
			weight, weighted := strings.CutPrefix(strings.TrimSpace(parameter), "q=")
			q, err := strconv.ParseFloat(weight, 64)
			return !weighted || err == nil && q > 0
		}
	}
	return false
}
