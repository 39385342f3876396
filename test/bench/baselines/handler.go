package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/go-chi/chi/v5"
)

// newHandler returns the minimal cart service on net/http. It routes a request, parses an add, and sends a canned
// cart of five lines. The response has about 700 bytes.
func newHandler() (http.Handler, error) {
	c := cart{ID: rand.Text(), Currency: "EUR"}
	for i := range int64(5) {
		c.Lines = append(c.Lines, line{fmt.Sprintf("SKU-%04d", i), 2, new("A title of 24 characters"), &money{Amount: 1000 + i}})
	}
	prepared, err := c.render()
	if err != nil {
		return nil, err
	}
	r := chi.NewRouter()
	r.Post("/v1/carts", func(w http.ResponseWriter, _ *http.Request) { send(w, http.StatusCreated, prepared) })
	r.Get("/v1/carts/{id}", func(w http.ResponseWriter, _ *http.Request) { send(w, http.StatusOK, prepared) })
	r.Post("/v1/carts/{id}/line-items", func(w http.ResponseWriter, r *http.Request) {
		if err := json.NewDecoder(r.Body).Decode(new(line)); err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		send(w, http.StatusOK, prepared)
	})
	return r, nil
}
