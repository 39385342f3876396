package jwtauth

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// machine runs one verifier after another with the same directory.
type machine struct {
	t        *testing.T
	config   Provider
	file     *keyFile
	provider provider
	verifier *Verifier
	stop     func()
}

// newMachine returns a machine that has fetched and saved the keys of signers. It must be called in a synctest bubble.
func newMachine(t *testing.T, signers ...signer) *machine {
	m := &machine{t: t, stop: func() {}}
	m.config = Provider{Issuer: "login", Audiences: []string{"carts"}, KeysURL: "https://127.0.0.1/keys?secret"}
	m.file = newKeyFile(t.TempDir(), &m.config)
	m.restart(publishes(signers...))
	return m
}

func publishes(signers ...signer) http.HandlerFunc {
	var keys []string
	for _, s := range signers {
		keys = append(keys, s.jwk())
	}
	return sends(setOf(keys...))
}

// restart starts a new verifier, whose requests go to handler.
func (m *machine) restart(handler http.HandlerFunc) {
	m.stop()
	synctest.Wait()
	m.provider.setHandler(handler)
	m.verifier = New(m.config)
	m.verifier.SaveKeysIn(m.file.dir)
	remote := m.verifier.issuers[0].remote
	remote.client.Transport = &m.provider
	remote.file.name = m.file.name
	ctx, cancel := context.WithCancel(m.t.Context())
	m.stop = cancel
	go m.verifier.Run(ctx, slog.New(slog.DiscardHandler))
	synctest.Wait()
}

func (m *machine) content() []byte { return must(os.ReadFile(m.file.path())) }

func (m *machine) overwrite(content []byte) {
	if err := os.WriteFile(m.file.path(), content, 0o600); err != nil {
		m.t.Fatal(err)
	}
}

// preventWrites leaves a valid file that cannot be replaced. Permissions would not stop root, so it gives the file a
// name that is too long for a temporary file to be named after it.
func (m *machine) preventWrites() {
	saved := must(m.file.read())
	m.file.name = strings.Repeat("x", 255)
	saved.Checksum = m.file.checksum(saved.Set)
	m.overwrite(must(json.Marshal(saved)))
}

func TestSavedKeysBridgeAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := edSigner("a"), edSigner("b")
		m := newMachine(t, a)
		if bytes.Contains(m.content(), []byte("secret")) {
			t.Error("the file contains the URL")
		}
		synctest.Sleep(3 * maxSavedAge) // each fetch renews the file, even if the keys are the same
		for range 2 {
			m.restart(http.NotFound)
			expect(t, m.verifier, "a saved key", a.token(nil), true)
		}
		if n, err := m.verifier.Keys(); n != 1 || err == nil {
			t.Errorf("got %d keys and error %v, want the saved key and the failed fetch", n, err)
		}
		expectNoKeys(t, m.verifier, "another key", b.token(nil))

		m.provider.setHandler(publishes(b))
		synctest.Sleep(keylessEvery)
		synctest.Wait()
		expect(t, m.verifier, "a key that was withdrawn during the outage", a.token(nil), false)
	})
}

// A restart must revoke a withdrawn key at once, so saved keys wait for the outcome of the first fetch.
func TestSavedKeysWaitForTheFirstFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := edSigner("a")
		m := newMachine(t, a)
		m.restart(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		expectNoKeys(t, m.verifier, "during the fetch", a.token(nil))
		synctest.Sleep(fetchTimeout)
		expect(t, m.verifier, "after its timeout", a.token(nil), true)
	})
}

func TestSavedKeysThatAreNotUsed(t *testing.T) {
	a, b := edSigner("a"), edSigner("b")
	for name, change := range map[string]func(*machine){
		"withdrawn":         func(m *machine) { m.restart(publishes(b)) },
		"all withdrawn":     func(m *machine) { m.restart(publishes()) },
		"another URL":       func(m *machine) { m.config.KeysURL += "2" },
		"now by discovery":  func(m *machine) { m.config.KeysURL = "" },
		"empty file":        func(m *machine) { m.overwrite(nil) },
		"truncated":         func(m *machine) { m.overwrite(m.content()[:100]) },
		"altered":           func(m *machine) { m.overwrite(bytes.Replace(m.content(), []byte(`"kty"`), []byte(`"KTY"`), 1)) },
		"cannot be written": (*machine).preventWrites,
		"old, despite restarts": func(m *machine) {
			for range 2 {
				m.restart(http.NotFound)
				m.stop()
				synctest.Sleep(maxSavedAge/2 + time.Second)
			}
		},
		"a symbolic link": func(m *machine) {
			target := m.file.path() + ".target"
			if err := errors.Join(os.Rename(m.file.path(), target), os.Symlink(target, m.file.path())); err != nil {
				m.t.Skip(err)
			}
		},
		"from the future": func(m *machine) {
			if err := m.file.save(must(ParseKeySet(setOf(a.jwk()))), time.Now().Add(time.Hour)); err != nil {
				m.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newMachine(t, a)
				change(m)
				m.restart(http.NotFound)
				expectNoKeys(t, m.verifier, "during the outage", a.token(nil))
				if m.config.KeysURL != "" {
					m.restart(publishes(a))
					expect(t, m.verifier, "after the outage", a.token(nil), true)
				}
			})
		})
	}
}

func TestFailedSaveRemovesTheOldKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMachine(t, edSigner("a"))
		m.preventWrites()
		m.restart(publishes(edSigner("b")))
		if _, err := os.Stat(m.file.path()); !os.IsNotExist(err) {
			t.Errorf("the file with the withdrawn key is still there: error %v", err)
		}
	})
}
