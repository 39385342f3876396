package client_test

import (
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/api/client"
)

func TestBackEndKeepsItsConnections(t *testing.T) {
	const callers = 20
	var opened atomic.Int64
	var arrived sync.WaitGroup
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		arrived.Done()
		arrived.Wait() // so that each caller needs a connection of its own
		_, _ = io.WriteString(w, "{}")
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			opened.Add(1)
		}
	}
	server.Start()
	defer server.Close()

	b := check(client.NewBackEnd(server.URL, "key"))
	for range 10 {
		arrived.Add(callers)
		var burst sync.WaitGroup
		for range callers {
			burst.Go(func() { check(b.GetCart(t.Context(), "id")) })
		}
		burst.Wait()
	}

	// A connection can return to the pool just after the next request has begun to open another.
	if got := opened.Load(); got > 2*callers {
		t.Errorf("%d callers opened %d connections", callers, got)
	}
}

func TestErasureThatTheTransportRepeats(t *testing.T) {
	var erased atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == http.MethodGet:
			_, _ = io.WriteString(w, "{}")
		case strings.HasSuffix(r.URL.Path, "/moved"):
			http.Redirect(w, r, "/v1/carts/id", http.StatusTemporaryRedirect)
		case !erased.Swap(true):
			panic(http.ErrAbortHandler) // the response is lost
		default:
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"type":"/problems/cart-not-found","status":404}`)
		}
	}))
	defer server.Close()

	b := check(client.NewBackEnd(server.URL, "key"))
	check(b.GetCart(t.Context(), "id")) // net/http repeats only a request on a reused connection
	if err := b.EraseCart(t.Context(), "id"); err != nil {
		t.Errorf("got %v for an erasure whose first response was lost", err)
	}

	for _, id := range []string{"id", "moved"} {
		if err := b.EraseCart(t.Context(), id); client.ProblemTypeOf(err) != client.ProblemCartNotFound {
			t.Errorf("%s: got %v for a cart that does not exist", id, err)
		}
	}
}
