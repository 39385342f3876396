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
	return running(t, Provider{Issuer: "login", Audiences: []string{"carts"}, KeysURL: "https://127.0.0.1/keys?secret"}, first)
}

// running returns a verifier whose requests go to first. It must be called in a synctest bubble, which joins Run.
func running(t *testing.T, config Provider, first http.HandlerFunc) (*Verifier, *provider) {
	v, p := New(config), new(provider)
	p.setHandler(first)
	v.issuers[0].remote.client.Transport = p
	go v.Run(t.Context(), slog.New(slog.DiscardHandler))
	return v, p
}

func expectNoKeys(t *testing.T, v *Verifier, what, token string) {
	t.Helper()
	if _, _, err := v.Verify(t.Context(), token); !errors.Is(err, ErrNoKeys) {
		t.Errorf("%s: got error %v, want ErrNoKeys", what, err)
	}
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
		expect(t, v, "second new key at once", c.token(nil), false)
		if n := p.fetches.Load(); n != 2 {
			t.Errorf("got %d fetches, want 2", n)
		}
		synctest.Sleep(refetchEvery)
		expect(t, v, "after the rate limit", c.token(nil), true)
		expect(t, v, "a key that stayed", first, true)

		p.setHandler(sends(setOf(c.jwk())))
		synctest.Sleep(time.Hour + time.Second)
		expect(t, v, "a key that was removed", first, false)

		replaced := signer{c.id, c.alg, b.key}
		p.setHandler(sends(setOf(replaced.jwk())))
		synctest.Sleep(refetchEvery)
		expect(t, v, "a new key under the old key id", replaced.token(nil), true)

		p.setHandler(sends(setOf()))
		synctest.Sleep(time.Hour + time.Second)
		expectNoKeys(t, v, "an empty set", replaced.token(nil))
	})
}

// A fetch may end between a request's failed verification and its call to refresh. Another fetch would use up the rate
// limit, and delay a rotation.
func TestRefreshAfterAConcurrentFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := edSigner("a"), edSigner("b")
		release := make(chan struct{})
		v, p := following(t, func(w http.ResponseWriter, r *http.Request) {
			<-release
			sends(setOf(a.jwk()))(w, r)
		})
		tried := v.issuers[0].public.Load()
		close(release)
		synctest.Wait()

		if !v.issuers[0].remote.refresh(t.Context(), tried, time.Now()) {
			t.Error("the keys are not current after a successful fetch")
		}
		p.setHandler(sends(setOf(a.jwk(), b.jwk())))
		expect(t, v, "a new key", b.token(nil), true)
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
			expectNoKeys(t, v, name+", at the start", a.token(nil))
			p.setHandler(sends(setOf(a.jwk())))
			synctest.Sleep(fetchTimeout + keylessEvery)
			expect(t, v, name+", after recovery", a.token(nil), true)
			p.setHandler(fails)
			synctest.Sleep(fetchEvery + time.Minute)
			expect(t, v, name+", later", a.token(nil), true)
			expectNoKeys(t, v, name+", with a new key", edSigner("new").token(nil))
			if _, err := v.Keys(); err == nil || strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: got error %v, want one without the URL", name, err)
			}
		})
	}
}

func TestSlowProviderAfterRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := edSigner("a"), edSigner("b")
		v, p := following(t, sends(setOf(a.jwk())))
		synctest.Wait()
		p.setHandler(func(w http.ResponseWriter, r *http.Request) {
			time.Sleep(fetchWait * 3 / 2)
			sends(setOf(a.jwk(), b.jwk()))(w, r)
		})
		expectNoKeys(t, v, "during the fetch", b.token(nil))
		expect(t, v, "the retry", b.token(nil), true)
	})
}

func TestRotationDuringRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := edSigner("a"), edSigner("b")
		v, p := following(t, sends(setOf(a.jwk())))
		synctest.Wait()
		stray := edSigner("stray").token(map[string]any{"iat": time.Now().Unix()})
		expect(t, v, "an unknown key", stray, false)
		synctest.Sleep(refetchEvery / 2)
		p.setHandler(sends(setOf(a.jwk(), b.jwk())))
		fresh := b.token(map[string]any{"iat": time.Now().Unix()})
		expectNoKeys(t, v, "a token that is newer than the last fetch", fresh)
		if _, _, err := v.Verify(t.Context(), stray); !errors.Is(err, errUnknownKey) {
			t.Errorf("an older token: got error %v, want errUnknownKey", err)
		}
		synctest.Sleep(refetchEvery / 2)
		expect(t, v, "the retry", fresh, true)
	})
}

// Supabase publishes an empty set while a project has only a shared secret.
func TestSecretBesideEmptyKeySet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret, _ := SecretKey(make([]byte, minSecret))
		v, _ := running(t, Provider{Issuer: "login", Secret: secret, KeysURL: "https://127.0.0.1/keys"}, sends(setOf()))
		synctest.Wait()
		if n, err := v.Keys(); n != 1 || err == nil {
			t.Errorf("got %d keys and error %v, want the secret and an error", n, err)
		}
	})
}

func TestDiscovery(t *testing.T) {
	const issuer = "https://127.0.0.1/realms/shop/"
	a := edSigner("a")
	for document, wantError := range map[string]string{
		`{"issuer":"` + issuer + `","jwks_uri":"https://127.0.0.1/keys"}`:          "",
		`{"issuer":"https://127.0.0.1/other","jwks_uri":"https://127.0.0.1/keys"}`: "calls itself",
		`{"issuer":"` + issuer + `","jwks_uri":"http://127.0.0.1/keys"}`:           "not an https URL",
		`{"issuer":"` + issuer + `"}`:                                              "jwks_uri",
		`<html>`:                                                                   "jwks_uri",
	} {
		synctest.Test(t, func(t *testing.T) {
			mux := http.NewServeMux()
			mux.Handle("/realms/shop/.well-known/openid-configuration", sends([]byte(document)))
			mux.Handle("/keys", sends(setOf(a.jwk())))
			v, _ := running(t, Provider{Issuer: issuer, Audiences: []string{"carts"}}, mux.ServeHTTP)
			token := a.token(map[string]any{"iss": issuer})
			if wantError == "" {
				expect(t, v, document, token, true)
				return
			}
			expectNoKeys(t, v, document, token)
			if n, err := v.Keys(); n != 0 || err == nil || !strings.Contains(err.Error(), wantError) {
				t.Errorf("%s: got %d keys and error %v, want none and %q", document, n, err, wantError)
			}
		})
	}
}

// Discovery and redirects use plain HTTP only for the hosts that the operator has named.
func TestPlainHTTPInsideACluster(t *testing.T) {
	const issuer = "http://login.test:8080"
	a := edSigner("a")
	for keysURL, wantError := range map[string]string{
		issuer + "/keys":                 "",
		issuer + "/moved?to=keys.test":   "",
		issuer + "/moved?to=other.test":  "--allow-http other.test",
		issuer + "/moved?to=localhost:1": "--allow-http localhost",
		"http://other.test/keys":         "--allow-http other.test",
	} {
		synctest.Test(t, func(t *testing.T) {
			mux := http.NewServeMux()
			mux.Handle("/.well-known/openid-configuration", sends([]byte(`{"issuer":"`+issuer+`","jwks_uri":"`+keysURL+`"}`)))
			mux.Handle("/keys", sends(setOf(a.jwk())))
			mux.HandleFunc("/moved", func(w http.ResponseWriter, r *http.Request) {
				http.Redirect(w, r, "http://"+r.URL.Query().Get("to")+"/keys", http.StatusFound)
			})
			v, _ := running(t, Provider{Issuer: issuer, AllowHTTP: []string{"login.test", "keys.test"}}, mux.ServeHTTP)
			synctest.Wait()
			if n, err := v.Keys(); (n == 1) != (wantError == "") || err != nil && !strings.Contains(err.Error(), wantError) {
				t.Errorf("%s: got %d keys and error %v, want error %q", keysURL, n, err, wantError)
			}
		})
	}
}
