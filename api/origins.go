package api

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/go-chi/cors"
	"golang.org/x/time/rate"
)

var crossOriginMethods = []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"}

// crossOrigin returns CORS middleware that handles preflight requests and exposes the API's response headers to the
// given origins.
func crossOrigin(origins []string) middleware {
	return cors.Handler(cors.Options{
		AllowedOrigins: origins,
		AllowedMethods: crossOriginMethods,
		AllowedHeaders: []string{"*"}, // monitoring tools add headers, and one disallowed header blocks the whole request
		ExposedHeaders: []string{
			"Cart-Context", "Cart-Durability", "ETag", "Idempotent-Replayed", "Location", "RateLimit", "RateLimit-Policy",
			"Retry-After", "X-Request-Id", "Preference-Applied",
		},
		MaxAge: 2 * 60 * 60, // seconds; the maximum that Chromium honors
	})
}

// logRefusedOrigins is middleware that logs the origin of a refused preflight request, at most once a minute. Other requests
// prove nothing, because pages of the node's own origin also send the header.
func (s *Server) logRefusedOrigins(next http.Handler) http.Handler {
	warning := rate.Sometimes{Interval: warnEvery}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, r)
		if r.Method != http.MethodOptions {
			return
		}
		origin := r.Header.Get("Origin")
		isPreflight := origin != "" && slices.Contains(crossOriginMethods, r.Header.Get("Access-Control-Request-Method"))
		if !isPreflight || w.Header().Get("Access-Control-Allow-Origin") != "" {
			return
		}
		warning.Do(func() {
			s.log.Warn("refused a page whose origin is not in --cors-origin; if the page is yours, redirect it to your shop's one name, or add the origin",
				"origin", fmt.Sprintf("%.300s", origin))
		})
	})
}
