// Package accept determines which response encodings an HTTP client accepts.
package accept

import (
	"net/http"
	"strconv"
	"strings"
)

// Gzip reports whether the Accept-Encoding header in h lists gzip with a nonzero weight (RFC 9110, 12.5.3).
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
