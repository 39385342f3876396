package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

// virtualHost describes a server that fails the test if a request names another host.
type virtualHost struct {
	name       string // empty means the server's address
	tls, http2 bool
}

// serve serves h until the test ends, and returns the arguments with which cartload connects.
func (v virtualHost) serve(t *testing.T, h http.Handler) []string {
	s := httptest.NewUnstartedServer(nil)
	t.Cleanup(s.Close)

	want := cmp.Or(v.name, s.Listener.Addr().String())
	s.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != want {
			t.Errorf("%s %s: host %q, want %q", r.Method, r.URL, r.Host, want)
		}
		h.ServeHTTP(w, r)
	})
	s.Config.ErrorLog = log.New(io.Discard, "", 0) // cartload abandons spare handshakes
	s.Config.Protocols = new(http.Protocols)
	s.Config.Protocols.SetHTTP1(true)
	s.Config.Protocols.SetHTTP2(true)
	s.Config.Protocols.SetUnencryptedHTTP2(true)

	var args []string
	if v.http2 {
		args = append(args, "--http2")
	}
	if !v.tls {
		s.Start()
		return append(args, s.URL)
	}

	s.TLS = &tls.Config{NextProtos: []string{"h2", "http/1.1"}}
	s.StartTLS()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	return append(args, s.URL, "--ca-file", writeFile(t, string(ca)))
}

const (
	shortRun    = "run --carts 1 -c 1 -n 2 --closed --assert err<=0%"
	shortVerify = "verify --carts 2 --clients 2 --writes 10"
	shortLaunch = "launch --sku SHOE --yes --shoppers 1 -d 0 --pay-time 0 --retry-for 0 --decline 0 --abandon 0"
)

func TestHostHeaderInEveryCommand(t *testing.T) {
	const name = "shop.invalid" // not in the server's certificate
	for protocol, host := range map[string]virtualHost{
		"http":  {name: name},
		"https": {name: name, tls: true},
		"h2c":   {name: name, http2: true},
		"h2":    {name: name, tls: true, http2: true},
	} {
		check := func(command string, h http.Handler, code int, more ...string) {
			args := strings.Fields(command)
			t.Run(protocol+"/"+args[0], func(t *testing.T) {
				if host.tls {
					testutil.SkipUnlessLong(t)
				}
				wantRun(t, slices.Concat(args, more, host.serve(t, h), []string{"-H", "Host: " + name}), code)
			})
		}

		check(shortRun, new(fakecart.Server), exitOK)
		check("find-max --carts 1 -c 1 --from 1 -d 1ms --slo max<1ns", new(fakecart.Server), exitWrong)
		check(shortVerify+" --follow-ready", new(fakecart.Server), exitOK)
		check("replay --follow-ready", new(fakecart.Server), exitOK, writeFile(t, oneInvoice))
		check(shortLaunch+" --elements --think-time 0 -H Origin:https://shop.invalid", http.HandlerFunc(oversell), exitOK)
	}
}

func TestHostHeaderInEventStreams(t *testing.T) {
	host := virtualHost{name: "shop.invalid"}
	carts := new(fakecart.Server)
	args := strings.Fields(shortVerify + " --writes 100 -H Host:shop.invalid")

	wantRun(t, slices.Concat(args, host.serve(t, carts), host.serve(t, carts)), exitOK)
}

func TestHostHeaderInLaunchStreams(t *testing.T) {
	streaming, opened := context.WithCancel(t.Context())
	defer opened()

	// The add waits for the stream, which the next page would otherwise cancel.
	shop := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "events":
			opened()
		case "operations":
			<-streaming.Done()
		}
		oversell(w, r)
	})
	host := virtualHost{name: "shop.invalid"}
	args := strings.Fields(shortLaunch + " --elements --think-time 0 -H Host:shop.invalid")

	wantRun(t, append(args, host.serve(t, shop)...), exitOK)
}

func TestHostHeaderForms(t *testing.T) {
	for name, tt := range map[string]struct{ header, want string }{
		"lower case":     {"host: shop.invalid:8443", "shop.invalid:8443"},
		"twice in file":  {"@" + writeFile(t, "Host: a.invalid\nHOST: b.invalid\n"), "a.invalid"},
		"empty":          {"Host:", ""},
		"another header": {"X-Forwarded-Host: shop.invalid", ""},
	} {
		t.Run(name, func(t *testing.T) {
			host := virtualHost{name: tt.want}
			for _, command := range []string{shortRun, shortVerify} {
				args := append(strings.Fields(command), "-H", tt.header)
				wantRun(t, append(args, host.serve(t, new(fakecart.Server))...), exitOK)
			}
		})
	}
}
