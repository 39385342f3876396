package main

import (
	"maps"
	"net/http"
	"time"
)

const cartdResponseSize = 1500 // bytes, about those of cartd's cart of five lines

// dressedHeaders are those that cartd sends with every cart, beside its type and length.
var cartdHeaders = http.Header{
	"Cache-Control":          {"private, no-cache"},
	"Cart-Context":           {"AQFoENNfYLTqJgbocy459Pm8SHKKwnE"},
	"Etag":                   {`"qUQ4yTvyr3A"`},
	"X-Content-Type-Options": {"nosniff"},
	"X-Request-Id":           {"SHH7HYODRLNJ-10001"},
}

// newDressed returns a server that does only what cartd's HTTP contract asks of net/http: the handler's answers with cartd's
// headers and length, under cartd's timeouts.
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
