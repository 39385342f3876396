//go:build e2e

package region

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestDefaultDurabilityAfterARegionIsForgotten(t *testing.T) {
	t.Parallel()
	key, url := strings.TrimSpace(harness.Keygen(t)), pgtest.New(t)
	common := []string{"--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--durability", "regions=2", "--replicas", "2"}
	us := harness.StartMember(t, key, nil, slices.Concat(common, []string{"--region", "us", "--database-url", pgtest.New(t)})...)
	joinsUS := []string{"--join-wan", us.Debug().WANAddress}
	var eu []*harness.Member
	start := func(args ...string) {
		m := harness.StartMember(t, key, eu, slices.Concat(common, []string{"--region", "eu", "--database-url", url}, args)...)
		m.WantReady()
		eu = append(eu, m)
	}
	for range 3 { // one of them forwards the writes
		start(joinsUS...)
	}
	path := eu[0].Create(1)
	wantReached := func(regions string) {
		t.Helper()
		for _, m := range eu {
			if got := m.Add(path); !strings.HasSuffix(got, "; regions="+regions) {
				t.Errorf("Cart-Durability is %q, want regions=%s", got, regions)
			}
		}
	}
	wantRejected := func(headers ...string) {
		t.Helper()
		for _, m := range eu {
			a := m.Must("POST", path+"/line-items", `{"sku":"TEE-RED"}`, headers...)
			if a.Status != http.StatusServiceUnavailable || a.Problem.Type != "/problems/not-durable" {
				t.Errorf("got %d %s, want 503 not-durable", a.Status, a.Body)
			}
		}
	}
	wantReached("2")

	us.Halt()
	eu[0].AwaitStatus(t, "--durability regions=2 needs 2 regions, and this node reaches 1; if us is permanently lost, run cartd regions forget us")
	wantRejected()

	harness.Await(t, "us is forgotten", func() bool {
		code, _, _ := harness.Cartd(t, "regions", "forget", "us", "--admin", strings.TrimPrefix(eu[0].Admin, "http://"))
		return code == 0
	})
	wantReached("1")
	wantRejected("Cart-Durability", "regions=2")
	eu[0].AwaitStatus(t, "--durability regions=2 falls back to regions=1")

	for _, args := range [][]string{joinsUS, nil} { // only the database remembers that us was forgotten
		for _, m := range eu {
			m.Halt()
		}
		eu = nil
		start(args...)
		wantReached("1")
		wantRejected("Cart-Durability", "regions=2")
	}

	harness.StartMember(t, key, nil, slices.Concat(common,
		[]string{"--region", "us", "--database-url", pgtest.New(t), "--join-wan", eu[0].Debug().WANAddress})...)
	harness.Await(t, "writes wait for us again", func() bool { return strings.HasSuffix(eu[0].Add(path), "; regions=2") })
}

func TestForgetARegionAfterARestart(t *testing.T) {
	t.Parallel()
	for name, wan := range map[string][]string{"with --join-wan": joinsNothing, "without": {"--wan-listen", "127.0.0.1:0"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			in, url := newInstallation(t), pgtest.New(t)
			args := append(stores(url, url), "--durability", "regions=2")
			us := in.start("us", nil, stores(pgtest.New(t), pgtest.New(t)), []string{"--wan-listen", "127.0.0.1:0"})
			eu := in.start("eu", nil, args, []string{"--wan-listen", "127.0.0.1:0", "--join-wan", us.Debug().WANAddress})
			eu.AwaitStatus(t, "the nodes use different ledgers")
			eu.Halt()
			us.Halt()

			forget := func(region string) (code int, stderr string) {
				code, _, stderr = harness.Cartd(t, "regions", "forget", region, "--admin", eu.AdminAddr().String())
				return code, stderr
			}
			for range 2 { // the second time, the region is already forgotten
				eu = in.start("eu", nil, args, wan)
				eu.WantReady()
				if code, stderr := forget("ap"); code != 1 || !strings.Contains(stderr, "no remote region named ap") {
					t.Errorf("forgetting an unknown region: exit code %d: %s", code, stderr)
				}
				if code, stderr := forget("us"); code != 0 {
					t.Fatalf("exit code %d: %s", code, stderr)
				}
				in.wantSelling(eu)
				eu.AwaitStatus(t, "--durability regions=2 falls back to regions=1")
				eu.Halt()
			}
		})
	}
}

func TestForgetAThirdRegionAfterTwoRestarts(t *testing.T) {
	t.Parallel()
	key := strings.TrimSpace(harness.Keygen(t))
	start := func(region, dir string, joins ...string) *harness.Member {
		args := []string{"--region", region, "--data-dir", dir, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--durability", "regions=3"}
		return harness.StartMember(t, key, nil, append(args, joins...)...)
	}
	awaitReached := func(m *harness.Member, regions int) {
		t.Helper()
		harness.Await(t, "the other regions are reached", func() bool {
			known := m.Debug().Regions
			return len(known) == regions && !slices.ContainsFunc(known, func(r status.Region) bool { return !r.Reachable })
		})
	}
	euDir, usDir := t.TempDir(), t.TempDir()
	us := start("us", usDir)
	eu := start("eu", euDir, "--join-wan", us.Debug().WANAddress)
	ap := start("ap", t.TempDir(), "--join-wan", us.Debug().WANAddress)
	awaitReached(eu, 2)
	awaitReached(us, 2)
	ap.Halt()
	for range 2 {
		eu.Halt()
		us.Halt()
		us = start("us", usDir)
		eu = start("eu", euDir, "--join-wan", us.Debug().WANAddress)
		awaitReached(eu, 1)
		awaitReached(us, 1)
	}

	if code, _, stderr := harness.Cartd(t, "regions", "forget", "ap", "--admin", us.AdminAddr().String()); code != 0 {
		t.Fatalf("exit code %d: %s", code, stderr)
	}
	for _, m := range []*harness.Member{us, eu} {
		m.AwaitStatus(t, "--durability regions=3 falls back to regions=2")
	}
	eu.Add(eu.Create(1))
}
