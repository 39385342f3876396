//go:build release

package soak

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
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
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
	"cartd/test/internal/variant"
)

var (
	soakTime  = flag.Duration("soak.time", 0, "how long TestSoak runs; 0 skips it")
	soakStore = flag.String("soak.store", "postgres", "the store for TestSoak: postgres, or sqlite for a local store on each node")
	soakLeak  = flag.Bool("soak.leak", false, "plant leaks, to check that TestSoak detects them")
)

const (
	soakShoppers = 200
	// soakWarmUp is the time to reach a steady state, in which every kind of data is deleted as fast as it is created.
	soakWarmUp       = 5 * time.Minute
	samplesPerMinute = 6
	// restarted is the index of the only node that is restarted. The others must run for long to reveal a leak.
	restarted = 2
	// bytesPerRestart limits a cart's mean growth. Each restart adds an entry to its version vector, and a context
	// checkpoint later repeats those entries in one step.
	bytesPerRestart = 32
)

func soakProgram(t *testing.T) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "cartd")
	variant.Soak(t, *soakLeak).Build("cmd/cartd", program)
	return program
}

// soak is a region that runs with shortened timers, so that an hour simulates years.
type soak struct {
	*harness.Cluster
	t                    *testing.T
	random               *mathrand.Rand
	merchant             *harness.Merchant
	program, database    string
	dirs                 [3]string
	products, secrets    string // file paths
	certificates         string // directory
	settings             []string
	visits, sales, hooks atomic.Int64
}

func newSoak(t *testing.T) *soak {
	t.Helper()
	server := pgtest.Start(t, "autovacuum=on", "autovacuum_naptime=5s")
	s := &soak{
		Cluster: &harness.Cluster{T: t, Key: harness.NewKey(t)}, t: t, merchant: harness.NewMerchant(t), program: soakProgram(t), database: server.URL,
		products: filetest.New(t, ""), secrets: filetest.New(t, ""), certificates: t.TempDir(), random: testutil.Rand(t),
	}
	t.Setenv("GOGC", fmt.Sprint(soakGOGC))      // disables the nodes' heap ballast, which would make a leak look small
	t.Setenv("GODEBUG", "memprofilerate=32768") // sample more often, because the heaps are small
	t.Setenv("GOMAXPROCS", "1")                 // on a busy machine, garbage collector threads would wait for each other
	if *soakStore == "postgres" {
		s.URL = server.URL
	}
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { s.hooks.Add(1) }))
	t.Cleanup(receiver.Close)
	s.changeFiles()
	s.settings = s.merchant.Args("--catalog", s.products, "--rate-limit", "10000", "--rate-burst", "10000",
		"--tls-cert", filepath.Join(s.certificates, "shop.crt"), "--tls-key", filepath.Join(s.certificates, "shop.key"),
		"--ledger-url", server.URL, "--checkout-ttl", "1m", "--abandoned-after", "30s", "--webhook-url", receiver.URL, "--webhook-secret-file", s.secrets)
	for i := range s.dirs {
		s.dirs[i] = t.TempDir()
		s.Nodes = append(s.Nodes, s.start(i, harness.FreeAddress(t)))
	}
	s.AwaitLinked()
	return s
}

func (s *soak) start(i int, gossipAt string) *harness.ClusterNode {
	s.Args = slices.Concat(s.settings, []string{"--data-dir", s.dirs[i]})
	return s.LaunchProgram(s.program, gossipAt)
}

func (s *soak) restart(kill bool) {
	n := s.Node(restarted)
	if kill {
		n.Kill()
	} else if code := n.Terminate(); code != 0 {
		s.t.Errorf("exit code %d:\n%s", code, n.Output())
	}
	s.Set(restarted, s.start(restarted, n.Gossip))
	s.AwaitLinked()
}

// changeFiles modifies every file that the nodes reload. The credentials and products in use stay valid.
func (s *soak) changeFiles() {
	after := func(lines int, path, last string) {
		kept := strings.Split(filetest.Content(s.t, path), "\n")[:lines]
		filetest.Replace(s.t, path, strings.Join(append(kept, last), "\n"))
	}
	_, line := harness.APIKey(s.t, "--scope", "admin")
	after(2, s.merchant.APIKeys, line)
	after(1, s.Key, gossip.GenerateKey().Text())
	_, spare, err := ed25519.GenerateKey(nil)
	harness.NoError(s.t, err)
	filetest.Replace(s.t, s.merchant.JWKS, harness.JWKS(s.merchant.Signer, spare))
	filetest.Replace(s.t, s.products, filetest.Products(soakSKUs)+rand.Text()+",,900,EUR,\n")
	filetest.Replace(s.t, s.secrets, "whsec_"+base64.StdEncoding.EncodeToString([]byte(rand.Text())))
	filetest.WriteCertificate(s.t, s.certificates, "shop")
}

// TestSoak creates, merges, sells and purges carts, while every minute files change and a node is stopped or killed.
// The region's resource use in the last minutes must match that in the first minutes after soakWarmUp.
func TestSoak(t *testing.T) {
	warmUp, minutes := int(soakWarmUp/time.Minute), int(*soakTime/time.Minute)
	switch {
	case *soakTime == 0:
		t.Skip("takes half an hour; run make soak")
	case minutes < warmUp+3:
		t.Fatalf("-soak.time must be at least %d minutes", warmUp+3)
	case *soakStore != "postgres" && *soakStore != "sqlite":
		t.Fatalf("-soak.store is %q, want postgres or sqlite", *soakStore)
	}
	s := newSoak(t)
	ctx, stopShoppers := context.WithCancel(t.Context())
	var shopping sync.WaitGroup
	defer shopping.Wait()
	defer stopShoppers()
	for i := range soakShoppers {
		shopping.Go(func() { s.shop(ctx, i) })
	}

	profileDir, err := os.MkdirTemp("", "cartd-soak") //nolint:usetesting // it outlives a test that fails
	harness.NoError(t, err)
	t.Logf("profiles and logs are in %s, which is kept if the test fails", profileDir)
	longLived := s.Node(restarted).Guest("EUR")
	var samples []gauges
	var sizes []int // stored size of the long-lived cart, by minute
	ticker := time.NewTicker(time.Minute / samplesPerMinute)
	defer ticker.Stop()
	for minute := 1; minute <= minutes; minute++ {
		s.changeFiles()
		s.restart(minute%2 == 0)
		for i := range samplesPerMinute {
			<-ticker.C
			s.Node(i%3).Operate(longLived, "set", soakSKUs[:1], 1+i, "Cart-Durability", "database")
			samples = append(samples, s.measure())
		}
		sizes = append(sizes, s.storedSize(longLived))
		s.saveProfiles(profileDir, minute)
		t.Logf("minute %d: %d visits, %d sales, %d webhooks; the long-lived cart has %d bytes; %v",
			minute, s.visits.Load(), s.sales.Load(), s.hooks.Load(), sizes[minute-1], medians(samples[len(samples)-samplesPerMinute:]))
	}

	window := min(5, (minutes-warmUp)/3) * samplesPerMinute
	wantStable(t, medians(samples[warmUp*samplesPerMinute:][:window]), medians(samples[len(samples)-window:]))
	grown := (sizes[minutes-1] - sizes[0]) / (minutes - 1)
	t.Logf("the long-lived cart grew by %d bytes per restart", grown)
	if grown > bytesPerRestart {
		t.Errorf("want at most %d bytes per restart", bytesPerRestart)
	}
	if s.sales.Load() == 0 || s.hooks.Load() < s.sales.Load() {
		t.Errorf("%d webhooks for %d sales", s.hooks.Load(), s.sales.Load())
	}
	for name, file := range s.Node(0).Status().Files {
		if file.Changes == 0 || file.LastError != "" {
			t.Errorf("--%s was not reloaded: %+v", name, file)
		}
	}
	if !t.Failed() {
		harness.NoError(t, os.RemoveAll(profileDir))
	}
}

// saveProfiles writes the first node's profiles and log to dir. To locate a leak, compare two minutes: go tool pprof
// -base heap-10 heap-30.
func (s *soak) saveProfiles(dir string, minute int) {
	n := s.Node(0)
	for name, content := range map[string][]byte{
		fmt.Sprint("heap-", minute):       n.Page("/debug/pprof/heap"),
		fmt.Sprint("goroutines-", minute): n.Page("/debug/pprof/goroutine?debug=1"),
		"log":                             []byte(n.Output()),
	} {
		harness.NoError(s.t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
}
