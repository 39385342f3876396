package main

import (
	"maps"
	"net/http"
	"time"
)

const cartdResponseSize = 1500 // bytes, about the size of cartd's response for a cart of five lines

// cartdHeaders are the headers that cartd sends with every cart, besides Content-Type and Content-Length.
var cartdHeaders = http.Header{
	"Cache-Control":          {"private, no-cache"},
	"Cart-Context":           {"AQFoENNfYLTqJgbocy459Pm8SHKKwnE"},
	"Etag":                   {`"qUQ4yTvyr3A"`},
	"X-Content-Type-Options": {"nosniff"},
	"X-Request-Id":           {"SHH7HYODRLNJ-10001"},
}

// newServerWithHeaders returns the baseline handler with cartd's response headers, response length and timeouts. It
// shows what cartd's HTTP contract alone costs in net/http.
func newServerWithHeaders() (*http.Server, error) {
	h, err := newHandler(cartdResponseSize, func() {})
	return &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			maps.Copy(w.Header(), cartdHeaders)
			h.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 30 * time.Second, IdleTimeout: 2 * time.Minute,
	}, err
}
