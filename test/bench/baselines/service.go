package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/go-chi/chi/v5"
)

// store keeps carts. Each method takes one round trip and returns the resulting cart. An empty currency means that the
// cart does not exist. A write is atomic, renews the cart's lifetime, and is durable when it returns.
type store interface {
	create(ctx context.Context, c cart) (cart, error)
	read(ctx context.Context, id string) (cart, error)
	add(ctx context.Context, id string, l line) (cart, error)
}

const maxBody = 64 << 10

var (
	errMalformed = errors.New("malformed request")
	errInvalid   = errors.New("invalid request")
)

// newService returns a stateless cart service on top of s.
func newService(s store) http.Handler {
	ctx := context.Background() // a cancelable context would cost the drivers time to watch
	r := chi.NewRouter()
	r.Post("/v1/carts", cartHandler(http.StatusCreated, func(r *http.Request) (c cart, err error) {
		if err := decode(r, &c); err != nil {
			return cart{}, err
		}
		if c.Currency == "" || slices.ContainsFunc(c.Lines, line.invalid) {
			return cart{}, errInvalid
		}
		c.ID = rand.Text()
		return s.create(ctx, c)
	}))
	r.Get("/v1/carts/{id}", cartHandler(http.StatusOK, func(r *http.Request) (cart, error) {
		return s.read(ctx, chi.URLParam(r, "id"))
	}))
	r.Post("/v1/carts/{id}/line-items", cartHandler(http.StatusOK, func(r *http.Request) (cart, error) {
		l := line{Quantity: 1}
		if err := decode(r, &l); err != nil {
			return cart{}, err
		}
		if l.invalid() {
			return cart{}, errInvalid
		}
		return s.add(ctx, chi.URLParam(r, "id"), l)
	}))
	return r
}

func decode(r *http.Request, into any) error {
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxBody)).Decode(into); err != nil {
		return errMalformed
	}
	return nil
}

// cartHandler returns a handler that calls do, and responds with the cart and status or with the error.
func cartHandler(status int, do func(*http.Request) (cart, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var body []byte
		c, err := do(r)
		if err == nil {
			body, err = c.render()
		}
		switch {
		case errors.Is(err, errMalformed):
			w.WriteHeader(http.StatusBadRequest)
		case errors.Is(err, errInvalid):
			w.WriteHeader(http.StatusUnprocessableEntity)
		case err != nil:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		case c.Currency == "":
			w.WriteHeader(http.StatusNotFound)
		default:
			send(w, status, body)
		}
	}
}

var contentType = []string{"application/json"}

func send(w http.ResponseWriter, status int, body []byte) {
	w.Header()["Content-Type"] = contentType
	w.WriteHeader(status)
	w.Write(body)
}
