package jwtauth

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// provider is an http.RoundTripper that serves key fetches without a network.
type provider struct {
	handler atomic.Pointer[http.HandlerFunc]
	fetches atomic.Int64
}

func (p *provider) RoundTrip(r *http.Request) (*http.Response, error) {
	p.fetches.Add(1)
	w := httptest.NewRecorder()
	(*p.handler.Load())(w, r)
	return w.Result(), r.Context().Err()
}

func (p *provider) setHandler(f http.HandlerFunc) { p.handler.Store(&f) }

func sends(body []byte) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(body) }
}

func following(t *testing.T, first http.HandlerFunc) (*Verifier, *provider) {
	v, p := verifierOf(nil), new(provider)
	p.setHandler(first)
	r := v.Follow("https://127.0.0.1/keys?secret", slog.New(slog.DiscardHandler))
	r.client.Transport = p
	go r.Run(t.Context())
	return v, p
}

func TestRemoteKeysAreRotated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, c := edSigner("a"), edSigner("b"), edSigner("c")
		v, p := following(t, sends(setOf(a.jwk())))
		first := a.token(nil)
		expect(t, v, "at the start", first, true)
		synctest.Wait()

		p.setHandler(sends(setOf(a.jwk(), b.jwk())))
		var requests sync.WaitGroup
		for range 10 {
			requests.Go(func() { expect(t, v, "a new key", b.token(nil), true) })
		}
		requests.Wait()
		synctest.Wait()
		p.setHandler(sends(setOf(a.jwk(), c.jwk())))
		expect(t, v, "second new key within a minute", c.token(nil), false)
		if n := p.fetches.Load(); n != 2 {
			t.Errorf("got %d fetches, want 2", n)
		}
		time.Sleep(time.Minute)
		expect(t, v, "after a minute", c.token(nil), true)
		expect(t, v, "a key that stayed", first, true)

		p.setHandler(sends(setOf()))
		time.Sleep(time.Hour + time.Second)
		expect(t, v, "a key that was removed", first, false)
	})
}

func TestRemoteFailures(t *testing.T) {
	a := edSigner("a")
	for name, fails := range map[string]http.HandlerFunc{
		"404":       http.NotFound,
		"hangs":     func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() },
		"a page":    sends([]byte("<html>")),
		"an error":  sends([]byte(`{"error":"later"}`)),
		"too large": sends(setOf(strings.Repeat(" ", MaxKeySet))),
		"leaves TLS": func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Scheme == "https" {
				http.Redirect(w, r, "http://127.0.0.1/keys", http.StatusFound)
				return
			}
			sends(setOf(a.jwk()))(w, r)
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			v, p := following(t, fails)
			if _, _, err := v.Verify(t.Context(), a.token(nil)); !errors.Is(err, ErrNoKeys) {
				t.Errorf("%s, at the start: got error %v, want ErrNoKeys", name, err)
			}
			p.setHandler(sends(setOf(a.jwk())))
			time.Sleep(fetchTimeout + keylessEvery)
			expect(t, v, name+", after recovery", a.token(nil), true)
			p.setHandler(fails)
			time.Sleep(fetchEvery + time.Minute)
			expect(t, v, name+", later", a.token(nil), true)
			if err := v.remote.Err(); err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: got error %v, want one without the URL", name, err)
			}
		})
	}
}
