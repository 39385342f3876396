package cli

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestHealthcheck(t *testing.T) {
	listener := func(h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return strings.TrimPrefix(server.URL, "http://")
	}
	report := func(w http.ResponseWriter, checks map[string]string, ok bool) {
		if !ok {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"checks": checks})
	}
	checks := map[string]string{"serving": "ok", "store": "ok"}
	ready := listener(func(w http.ResponseWriter, _ *http.Request) { report(w, checks, true) })
	joining := listener(func(w http.ResponseWriter, r *http.Request) {
		report(w, map[string]string{"serving": "ok", "joining": "finding out", "clock": "off"}, r.URL.Path == "/livez")
	})
	other := listener(http.NotFound)
	hangs := listener(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	gone := httptest.NewServer(nil)
	gone.Close()
	for name, test := range map[string]struct {
		args     []string
		code     int
		wantText string
	}{
		"ready":                 {[]string{"--admin", ready}, 0, "ok\n"},
		"not ready":             {[]string{"--admin", joining}, 1, "cartd: " + joining + ": not ready: clock: off; joining: finding out\n"},
		"live":                  {[]string{"--admin", joining, "--live"}, 0, "ok\n"},
		"one of two is ready":   {[]string{"--admin", ready + "," + joining}, 1, "not ready"},
		"not an admin listener": {[]string{"--admin", other}, 1, "404 Not Found; is this a node's --admin-listen address?\n"},
		"unreachable":           {[]string{"--admin", strings.TrimPrefix(gone.URL, "http://")}, 1, "refused\n"},
		"hangs":                 {[]string{"--admin", hangs, "--timeout", "20ms"}, 1, "no response within 20ms\n"},
		"zero timeout":          {[]string{"--admin", ready, "--timeout", "0s"}, 2, "--timeout is 0s"},
		"no port":               {[]string{"--admin", "127.0.0.1"}, 2, "--admin is"},
	} {
		code, stdout, stderr := cartd(t, append([]string{"healthcheck"}, test.args...)...)
		if output := stdout + stderr; code != test.code || !strings.Contains(output, test.wantText) || strings.Count(output, "\n") != 1 {
			t.Errorf("%s: exit code %d: %s", name, code, output)
		}
	}
}
