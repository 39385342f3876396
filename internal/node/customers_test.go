package node

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"cartd/internal/jwtauth"
)

func TestRestartDuringLoginOutage(t *testing.T) {
	t.Parallel()
	public, _, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	var down atomic.Bool
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if down.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		_, _ = fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, base64.RawURLEncoding.EncodeToString(public))
	}))
	t.Cleanup(login.Close)
	c := standaloneConfig(t)
	c.Customers.Providers = []TokenProvider{{Provider: jwtauth.Provider{Issuer: "login", KeysURL: login.URL}}}

	first, err := Start(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	await(t, "the node has fetched the key", func() bool { return first.Status().Customers.Tokens.Keys == 1 })
	if err := first.Stop(); err != nil {
		t.Fatal(err)
	}

	down.Store(true)
	second := mustStart(t, c)
	await(t, "the fetch has failed", func() bool { return second.Status().Customers.Tokens.FetchError != "" })
	if keys := second.Status().Customers.Tokens.Keys; keys != 1 {
		t.Errorf("got %d keys after the restart, want 1", keys)
	}
}
