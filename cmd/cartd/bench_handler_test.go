//go:build linux

package main

import (
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"github.com/go-chi/chi/v5"
)

var benchHandler = flag.Bool("bench.handler", false, "be the handler that BenchmarkService compares with")

// startHandler starts a process that needs the least that a server in Go needs for reads and adds: it parses them, and sends a
// prepared cart of some 700 bytes.
func startHandler(b *testing.B) *process {
	b.Helper()
	cmd := exec.Command(os.Args[0], "-test.run=^TestHandler$", "-bench.handler")
	cmd.Env = []string{"GOGC=400"}
	return launchCommand(b, cmd)
}

// TestHandler is the process that startHandler starts.
func TestHandler(t *testing.T) {
	if !*benchHandler {
		t.Skip("a process of BenchmarkService")
	}
	cart := []byte(`{"id":"` + rand.Text() + `","total_quantity":10,"subtotal":{"amount":10020,"currency":"EUR"},` + newCart[1:])
	contentType := []string{"application/json"}
	answer := func(w http.ResponseWriter, status int) {
		w.Header()["Content-Type"] = contentType
		w.WriteHeader(status)
		_, _ = w.Write(cart) // who asked may be gone
	}
	r := chi.NewRouter()
	r.Post("/v1/carts", func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusCreated) })
	r.Get("/v1/carts/{id}", func(w http.ResponseWriter, r *http.Request) {
		if chi.URLParam(r, "id") == "" {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		answer(w, http.StatusOK)
	})
	r.Post("/v1/carts/{id}/line-items", func(w http.ResponseWriter, r *http.Request) {
		var item struct {
			SKU      string `json:"sku"`
			Quantity int64  `json:"quantity"`
		}
		if err := json.NewDecoder(r.Body).Decode(&item); err != nil || chi.URLParam(r, "id") == "" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		answer(w, http.StatusOK)
	})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintf(os.Stderr, `{"msg":"serving","listen":%s,"admin_listen":""}`+"\n", strconv.Quote(l.Addr().String()))
	t.Fatal(http.Serve(l, r))
}
