package main

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/gossip"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

var (
	soakTime  = flag.Duration("soak.time", 0, "how long TestSoak runs, which is skipped without")
	soakStore = flag.String("soak.store", "postgres", "where its carts are: postgres, or sqlite for a file at each node")
	soakLeak  = flag.Bool("soak.leak", false, "plant leaks, which it has to fail for")
)

const (
	soakShoppers = 200
	// soakWarmUp is when the first of everything has been deleted, so that as much goes as comes.
	soakWarmUp       = 5 * time.Minute
	samplesPerMinute = 6
	// restarted is always the same node: the others have to live long to show a leak.
	restarted       = 2
	bytesPerRestart = 32 // that a cart may grow by
)

// soakConstants make seconds and minutes of hours and months.
var soakConstants = []struct{ folder, name, value string }{
	{"cart/rules", "TimeToLive", "time.Minute"},
	{"cart/rules", "TimeToPurge", "30 * time.Second"},
	{"cart/rules", "RetryWindow", "30 * time.Second"},
	{"cart/rules", "CustomerTimeToLive", "2 * time.Minute"},
	{"cart/checkout", "LatePayment", "30 * time.Second"},
	{"cart/checkout", "storedAfter", "30 * time.Second"},
	{"cart/checkout", "Retention", "2 * time.Minute"},
	{"cart/checkout", "purgePause", "5 * time.Second"},
	{"cart/postgres", "maxKnown", "256"}, // a cache that would take an hour to fill
	{"cart", "reviewEvery", "time.Minute"},
	{"cart", "purgeTicks", "5"},
	{"cart", "patience", "10 * time.Second"},
	{"cart", "scrubEvery", "time.Minute"},
	{"cart", "seedAgain", "10 * time.Second"},
}

func soakProgram(t *testing.T) string {
	t.Helper()
	o := newOverlay(t)
	for _, c := range soakConstants {
		o.define(c.folder, c.name, c.value)
	}
	if *soakLeak { // of a goroutine and 32 KiB a second
		o.insert("cart/janitor.go", "s.tick.Add(1)\n", "go func(kept []byte) { <-s.running.Done(); clear(kept) }(make([]byte, 32<<10))\n")
	}
	program := filepath.Join(t.TempDir(), "cartd")
	o.build(program)
	return program
}

// soak is a region in which years pass in an hour.
type soak struct {
	*cluster
	t                    *testing.T
	merchant             *merchant
	program, database    string
	dirs                 [3]string
	products, secrets    string // files
	certificates         string // a folder
	settings             []string
	visits, sales, hooks atomic.Int64
}

func newSoak(t *testing.T) *soak {
	t.Helper()
	server := pgtest.Start(t, "autovacuum=on", "autovacuum_naptime=5s")
	s := &soak{
		cluster: &cluster{t: t, key: newKey(t)}, t: t, merchant: newMerchant(t), program: soakProgram(t), database: server.URL,
		products: filetest.New(t, ""), secrets: filetest.New(t, ""), certificates: t.TempDir(),
	}
	t.Setenv("GOGC", fmt.Sprint(soakGOGC))      // so that nodes keep no ballast, beside which a leak would look small
	t.Setenv("GODEBUG", "memprofilerate=32768") // their heaps are small
	t.Setenv("GOMAXPROCS", "1")                 // on a busy machine, threads that collect garbage wait for each other
	if *soakStore == "postgres" {
		s.url = server.URL
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.hooks.Add(1) }))
	t.Cleanup(receiver.Close)
	s.changeFiles()
	s.settings = s.merchant.args("--catalog", s.products, "--rate-limit", "10000", "--rate-burst", "10000",
		"--tls-cert", filepath.Join(s.certificates, "shop.crt"), "--tls-key", filepath.Join(s.certificates, "shop.key"),
		"--ledger-url", server.URL, "--checkout-ttl", "1m", "--abandoned-after", "30s", "--webhook-url", receiver.URL, "--webhook-secret-file", s.secrets)
	for i := range s.dirs {
		s.dirs[i] = t.TempDir()
		s.nodes = append(s.nodes, s.start(i, freeAddress(t)))
	}
	s.awaitLinked()
	return s
}

func (s *soak) start(i int, gossipAt string) *clusterNode {
	s.args = slices.Concat(s.settings, []string{"--data-dir", s.dirs[i]})
	return s.launchProgram(s.program, gossipAt)
}

func (s *soak) restart(kill bool) {
	n := s.node(restarted)
	if kill {
		n.kill()
	} else if code := n.terminate(); code != 0 {
		s.t.Errorf("exit code %d:\n%s", code, n.output())
	}
	s.set(restarted, s.start(restarted, n.gossip))
	s.awaitLinked()
}

// changeFiles changes each file that nodes read again. What is in use stays good.
func (s *soak) changeFiles() {
	after := func(lines int, path, last string) {
		kept := strings.Split(filetest.Content(s.t, path), "\n")[:lines]
		filetest.Replace(s.t, path, strings.Join(append(kept, last), "\n"))
	}
	_, line := apikey(s.t, "--scope", "admin")
	after(2, s.merchant.apiKeys, line)
	after(1, s.key, gossip.GenerateKey().Text())
	_, spare, err := ed25519.GenerateKey(nil)
	noError(s.t, err)
	filetest.Replace(s.t, s.merchant.jwks, jwksOf(s.merchant.signer, spare))
	filetest.Replace(s.t, s.products, filetest.Products(soakSKUs)+rand.Text()+",,900,EUR,\n")
	filetest.Replace(s.t, s.secrets, "whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text())))
	filetest.WriteCertificate(s.t, s.certificates, "shop")
}

// TestSoak: carts are born, merged, sold and purged, files change, and a node is stopped or killed every minute. In the last
// minutes the region takes as much of everything as in the first ones after soakWarmUp.
func TestSoak(t *testing.T) {
	warmUp, minutes := int(soakWarmUp/time.Minute), int(*soakTime/time.Minute)
	switch {
	case *soakTime == 0:
		t.Skip("takes half an hour: make soak")
	case minutes < warmUp+3:
		t.Fatalf("it takes %d minutes to tell anything", warmUp+3)
	case *soakStore != "postgres" && *soakStore != "sqlite":
		t.Fatalf("the store is %q, not postgres or sqlite", *soakStore)
	}
	s := newSoak(t)
	ctx, sendHome := context.WithCancel(t.Context())
	var shopping sync.WaitGroup
	defer shopping.Wait()
	defer sendHome()
	for i := range soakShoppers {
		shopping.Go(func() { s.shop(ctx, i) })
	}

	evidence, err := os.MkdirTemp("", "cartd-soak") //nolint:usetesting // it outlives a test that fails
	noError(t, err)
	t.Logf("profiles and logs are in %s, and stay there after a failure", evidence)
	lasting := s.node(restarted).guest("EUR")
	var samples []gauges
	var sizes []int // of the lasting cart
	ticker := time.NewTicker(time.Minute / samplesPerMinute)
	defer ticker.Stop()
	for minute := 1; minute <= minutes; minute++ {
		s.changeFiles()
		s.restart(minute%2 == 0)
		for i := range samplesPerMinute {
			<-ticker.C
			s.node(i%3).operate(lasting, "set", soakSKUs[:1], 1+i, "Cart-Durability", "database")
			samples = append(samples, s.measure())
		}
		sizes = append(sizes, s.storedSize(lasting))
		s.keepEvidence(evidence, minute)
		t.Logf("minute %d: %d visits, %d sales, %d webhooks; the lasting cart has %d bytes; %v",
			minute, s.visits.Load(), s.sales.Load(), s.hooks.Load(), sizes[minute-1], medians(samples[len(samples)-samplesPerMinute:]))
	}

	window := min(5, (minutes-warmUp)/3) * samplesPerMinute
	wantLevel(t, medians(samples[warmUp*samplesPerMinute:][:window]), medians(samples[len(samples)-window:]))
	grown := (sizes[minutes-1] - sizes[0]) / (minutes - 1)
	if t.Logf("the lasting cart grew by %d bytes a restart", grown); grown > bytesPerRestart {
		t.Errorf("that is more than %d", bytesPerRestart)
	}
	if s.sales.Load() == 0 || s.hooks.Load() < s.sales.Load() {
		t.Errorf("%d webhooks for %d sales", s.hooks.Load(), s.sales.Load())
	}
	for name, file := range s.node(0).status().Files {
		if file.Changes == 0 || file.LastError != "" {
			t.Errorf("--%s was not read again: %+v", name, file)
		}
	}
	if !t.Failed() {
		noError(t, os.RemoveAll(evidence))
	}
}

// keepEvidence writes down what tells where a leak is: go tool pprof -base heap-10 heap-30.
func (s *soak) keepEvidence(dir string, minute int) {
	n := s.node(0)
	for name, content := range map[string][]byte{
		fmt.Sprint("heap-", minute):       n.page("/debug/pprof/heap"),
		fmt.Sprint("goroutines-", minute): n.page("/debug/pprof/goroutine?debug=1"),
		"log":                             []byte(n.output()),
	} {
		noError(s.t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
}
