package main

import (
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/api"
	"cartd/internal/testutil/fakecart"
)

func TestShortForms(t *testing.T) {
	url := serve(t, new(fakecart.Server))
	t.Setenv("CARTLOAD_CARTS", "5")
	for _, args := range [][]string{
		{"--rate", "2k/s", "--target", url}, {url, "--closed"}, {"run", strings.TrimPrefix(url, "http://"), "--rate", "2k", "--arrivals", "poisson"},
	} {
		wantRun(t, append(args, "-n", "0.05k"), exitOK, `answered +50 `)
	}
}

func TestFilesAreTriedFirst(t *testing.T) {
	shop, url := startRecordingServer(t)
	kept, nowhere := writeFile(t, oneInvoice), filepath.Join(t.TempDir(), "no", "file")
	for _, args := range [][]string{{"run", "--json", kept, "--csv"}, {"find-max", "--json"}, {"verify", "--ledger"}, {"replay", kept, "--json"}} {
		wantRun(t, append(args, nowhere, url), exitFailed, "cannot be written")
	}
	if content, _ := os.ReadFile(kept); string(content) != oneInvoice || len(shop.requests) > 0 {
		t.Errorf("%d requests, and a file that was tried has %q", len(shop.requests), content)
	}
}

func TestTLSAndHTTP2(t *testing.T) {
	carts := new(fakecart.Server)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Protocol") != r.Proto {
			t.Errorf("%s with %v", r.Proto, r.Header)
		}
		carts.ServeHTTP(w, r)
	}))
	s.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // hide the handshake error from the client that rejects the certificate
	s.StartTLS()
	defer s.Close()
	ca := writeFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})))
	args := []string{s.URL, "--carts", "2", "-c", "2", "-n", "4", "--verify", "--assert", "err<=0%"}
	wantRun(t, args, exitFailed, "--ca-file")
	wantRun(t, append(args, "--ca-file", ca, "-H", "Protocol: HTTP/1.1"), exitOK)
	wantRun(t, append(args, "--ca-file", ca, "-H", "Protocol: HTTP/2.0", "--http2"), exitOK)
}

func TestAdviceOfAServerWithoutDev(t *testing.T) {
	url := serve(t, api.New(api.Options{Service: startService(t)}))
	args := []string{url, "--carts", "1", "-n", "1"}
	wantRun(t, args, exitFailed, "--prices=false", "Authorization: Bearer")
	wantRun(t, append(args, "--prices=false"), exitOK)
	wantRun(t, []string{"replay", url, writeFile(t, oneInvoice)}, exitWrong, "Authorization: Bearer")
}
