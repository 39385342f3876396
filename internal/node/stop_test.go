package node

import (
	"crypto/tls"
	"io"
	"net/http"
	"testing"

	"cartd/internal/testutil/filetest"
)

// TestListenersAcceptWhileDraining checks that a stopping node still accepts connections and serves requests until its
// listeners close. Only event streams end earlier.
func TestListenersAcceptWhileDraining(t *testing.T) {
	cert, key := filetest.WriteCertificate(t, t.TempDir(), "one")
	n := mustStart(t, withTLS(t, cert, key))
	get := func(url string, protocols ...string) (status int, body []byte) {
		t.Helper()
		transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true, NextProtos: protocols}, ForceAttemptHTTP2: len(protocols) == 0}
		defer transport.CloseIdleConnections()
		response, err := (&http.Client{Transport: transport}).Get(url)
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		body, err = io.ReadAll(response.Body)
		if err != nil {
			t.Errorf("%s: %v", url, err)
		}
		return response.StatusCode, body
	}
	public, admin := "https://"+n.publicAddr.String(), "http://"+n.adminAddr.String()
	for _, want := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		for _, to := range [][]string{{public}, {public, "http/1.1"}, {admin}} {
			if status, body := get(to[0]+"/readyz", to[1:]...); status != want {
				t.Errorf("%v: got %d %s, want %d", to, status, body, want)
			}
		}
		n.halt() // the first thing that Stop does, before the drain
	}
	if _, trace := get(admin + "/debug/pprof/trace?seconds=0.1"); len(trace) == 0 {
		t.Error("got an empty trace while draining")
	}
}
