package node

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/gossip/replication"
	"cartd/internal/node/topics"
	"cartd/internal/ops/status"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// passedAt returns the value of a node whose latest check on a server began at a second of that server's clock.
func passedAt(server uint32, second int) ledgerCheck {
	at := time.Unix(1_800_000_000+int64(second), 123_000)
	return ledgerCheck{passed: sqlledger.HealthCheck{Server: server, At: at.UnixMicro()}, kind: checkIdentified}
}

func (c ledgerCheck) withKind(kind string) ledgerCheck {
	c.kind = kind
	return c
}

func TestCopyWatch(t *testing.T) {
	const own, other, never = 1, 2, -1
	for name, test := range map[string]struct {
		peer        func(second int) ledgerCheck
		first, last int // the seconds at which the alarm is on
	}{
		"a copy":                   {func(s int) ledgerCheck { return passedAt(other, s).coarse() }, 20, 120},
		"a copy with a slow clock": {func(s int) ledgerCheck { return passedAt(other, s-3609).coarse() }, 19, 120},
		"a copy that is stopped":   {func(s int) ledgerCheck { return passedAt(other, min(s, 60)).coarse() }, 20, 85},
		"a copy that is left": {func(s int) ledgerCheck {
			if s > 60 {
				return passedAt(own, s).coarse()
			}
			return passedAt(other, s).coarse()
		}, 20, 60},

		"the same server":                {func(s int) ledgerCheck { return passedAt(own, s).coarse() }, never, never},
		"a peer lost before a failover":  {func(int) ledgerCheck { return passedAt(other, 0).coarse() }, never, never},
		"a slow move during a failover":  {func(s int) ledgerCheck { return passedAt(other, 9+min(s, 12)) }, never, never},
		"a late value after a partition": {func(s int) ledgerCheck { return passedAt(other, 3600*min(s/18, 1)).coarse() }, never, never},
		"stale values that become exact": {func(s int) ledgerCheck { return passedAt(other, min(s/8, 9)) }, never, never},
		"restarts every ten seconds":     {func(s int) ledgerCheck { return passedAt(other+uint32(s/10), s) }, never, never},
		"an older release":               {func(s int) ledgerCheck { return passedAt(other, s).withKind("") }, never, never},
		"a node without a lag":           {func(s int) ledgerCheck { return passedAt(other, s).withKind(checkUnidentified) }, never, never},
	} {
		var w copyWatch
		first, last := never, never
		for second := range 121 {
			announced := []replication.Announcement{{Value: test.peer(second).String(), Node: "10.0.1.7:7946/1f", Region: "us"}}
			w.observe(own, announced, time.Unix(int64(second), 0))
			if w.user() != "10.0.1.7:7946 in us" {
				continue
			}
			if first == never {
				first = second
			}
			last = second
		}
		if first != test.first || last != test.last {
			t.Errorf("%s: got an alarm from second %d to %d, want %d to %d", name, first, last, test.first, test.last)
		}
	}
}

func TestLedgerCheckFormat(t *testing.T) {
	longest := passedAt(1<<32-1, 0)
	if got := parseLedgerCheck(longest.String()); got != longest || len(longest.String()) > 64 {
		t.Errorf("%q was parsed as %+v", longest, got)
	}

	var old ledgerCheck
	const releasedFormat = "%t %d %d"
	_, err := fmt.Sscanf(longest.String(), releasedFormat, &old.waits, &old.passed.Server, &old.passed.At)
	if err != nil || old.passed != longest.passed {
		t.Errorf("an earlier release parses %q as %+v; error: %v", longest, old, err)
	}
	want := ledgerCheck{waits: true, passed: sqlledger.HealthCheck{Server: 7, At: 9}}
	if got := parseLedgerCheck(fmt.Sprintf(releasedFormat, true, 7, 9)); got != want {
		t.Errorf("an earlier release's value was parsed as %+v", got)
	}
}

func TestLedgerCheckChangesRarely(t *testing.T) {
	values := make(map[ledgerCheck]bool)
	for second := range 60 {
		exact := passedAt(1, second)
		if !exact.passed.Covers(exact.coarse().passed) {
			t.Errorf("%v claims a later check than %v", exact.coarse(), exact)
		}
		values[exact.coarse()] = true
	}
	if len(values) != 6 {
		t.Errorf("got %d values in a minute, want 6", len(values))
	}
}

func TestOnlyACurrentCheckRepresentsAnother(t *testing.T) {
	own := passedAt(1, 29).passed
	for check, want := range map[ledgerCheck]bool{
		passedAt(1, 29).coarse():     true,
		passedAt(1, 19).coarse():     true, // its next value is in flight
		passedAt(1, 9).coarse():      false,
		passedAt(2, 29).coarse():     false,
		passedAt(1, 29).withKind(""): false,
	} {
		if got := check.represents(own); got != want {
			t.Errorf("%v: got %v, want %v", check, got, want)
		}
	}
}

func TestSavedRegionsOmitLedgerChecks(t *testing.T) {
	kept := replication.Announcement{Topic: topics.Ledger.Name(), Value: "1"}
	records := []replication.RegionRecord{{Announcements: []replication.Announcement{{Topic: topics.LedgerCheck.Name()}, kept}}}
	if got := withoutLedgerChecks(records)[0].Announcements; len(got) != 1 || got[0] != kept {
		t.Errorf("got %v, want only %v", got, kept)
	}
	if records[0].Announcements[1] != kept {
		t.Error("the core's announcements were modified")
	}
}

// ledgerConfig returns the configuration of a region's first node, with a separate ledger.
func ledgerConfig(t *testing.T, ledgerURL string, lag time.Duration) Config {
	c := regionConfig(t, pgtest.New(t))
	c.Checkout.LedgerURL = ledgerURL
	c.Checkout.LedgerTimeout = 10 * time.Second
	c.DatabaseLag = lag
	return c
}

// startWithLedger starts a peer of seed that has its own URL for the ledger.
func startWithLedger(t *testing.T, seed *Node, ledgerURL string, lag time.Duration) *Node {
	c := peerConfig(t, seed, seed.config.DatabaseURL)
	c.Checkout = seed.config.Checkout
	c.Checkout.LedgerURL = ledgerURL
	c.DatabaseLag = lag
	return mustStart(t, c)
}

// openCheckout opens a checkout for a new cart, and returns the response's status.
func openCheckout(t *testing.T, n *Node) int {
	t.Helper()
	post := func(path, body, context string) (int, http.Header) {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+n.Addr().String()+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		if context != "" {
			r.Header.Set("Cart-Context", context)
		}
		r.Close = true
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		return response.StatusCode, response.Header
	}

	_, created := post("/v1/carts", `{"currency":"EUR","line_items":[{"sku":"MUG","unit_price":{"amount":900,"currency":"EUR"}}]}`, "")
	code, _ := post(created.Get("Location")+"/checkout", "{}", created.Get("Cart-Context"))
	return code
}

func TestCopyOfTheLedgerIsReported(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	original := pgtest.Start(t)
	a := mustStart(t, ledgerConfig(t, original.URL, time.Second))
	await(t, "a checkout opens", func() bool { return openCheckout(t, a) == http.StatusCreated })
	copied := original.Standby(t)
	copied.Promote(t)

	b := startWithLedger(t, a, copied.URL, time.Second)
	for _, n := range []*Node{a, b} {
		awaitSummary(t, status.AtRisk, "exists on two servers", n)
		await(t, "a checkout opens despite the report", func() bool { return openCheckout(t, n) == http.StatusCreated })
	}

	copied.Stop(t)
	await(t, "the report ends", func() bool { return a.checkoutStatus().CopyUsedBy+b.checkoutStatus().CopyUsedBy == "" })
}

// TestOneLedgerIsNoCopy runs nodes that reach one ledger in different ways through its failover. One of them never follows.
func TestOneLedgerIsNoCopy(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	primary := pgtest.Start(t)
	seed := mustStart(t, ledgerConfig(t, primary.URL, time.Second))
	await(t, "a checkout opens", func() bool { return openCheckout(t, seed) == http.StatusCreated })
	standby := primary.Standby(t)
	pooler := primary.Bouncer(t, "pool_mode=transaction", "server_login_retry=0")
	nodes := []*Node{
		seed,
		startWithLedger(t, seed, primary.Either(standby), time.Second),
		startWithLedger(t, seed, pooler.URL("postgres"), time.Second),
		startWithLedger(t, seed, primary.Either(standby), 0),
	}
	wantNoReport := func() {
		began := time.Now()
		await(t, "a report would have appeared", func() bool {
			for i, n := range nodes {
				if user := n.checkoutStatus().CopyUsedBy; user != "" {
					t.Fatalf("node %d reports a copy at %s", i, user)
				}
			}
			return time.Since(began) > 3*checkPeriod
		})
	}
	wantNoReport()
	await(t, "only one node announces the server", func() bool {
		others, _ := nodes[3].region.Announcements(topics.LedgerCheck.Name())
		return len(slices.DeleteFunc(others, func(a replication.Announcement) bool { return parseLedgerCheck(a.Value).kind == "" })) == 1
	})

	primary.Kill(t)
	standby.Promote(t)
	pooler.Lead(t, standby)
	await(t, "the nodes use the promoted server", func() bool {
		return nodes[1].sales.shared.Health().Identified && nodes[2].sales.shared.Health().Identified
	})
	wantNoReport()
}

func TestFullDiskOfTheLedgerIsReported(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	c := standaloneConfig(t)
	c.Dev = true
	c.Checkout.LedgerURL = pgtest.New(t)
	c.Checkout.LedgerTimeout = 10 * time.Second
	n := mustStart(t, c)
	await(t, "a checkout opens", func() bool { return openCheckout(t, n) == http.StatusCreated })
	failWith := func(code string) {
		runSQL(t, c.Checkout.LedgerURL, `CREATE OR REPLACE FUNCTION fail() RETURNS TRIGGER LANGUAGE plpgsql AS
				$$ BEGIN RAISE 'No space left on device' USING ERRCODE = '`+code+`'; END $$;
			CREATE OR REPLACE TRIGGER fail BEFORE INSERT ON cartd_ledger_offers FOR EACH ROW EXECUTE FUNCTION fail()`)
		if got := openCheckout(t, n); got != http.StatusServiceUnavailable {
			t.Fatalf("opening a checkout got %d, want 503", got)
		}
	}

	const outOfMemory, diskFull = "53200", "53100"
	failWith(outOfMemory)
	if got := n.checkoutStatus().DiskError; got != "" {
		t.Errorf("another error is reported as a full disk: %s", got)
	}

	failWith(diskFull)
	awaitSummary(t, status.AtRisk, "checkouts cannot be saved, because the disk", n)
	runSQL(t, c.Checkout.LedgerURL, "DROP TRIGGER fail ON cartd_ledger_offers")
	if got := openCheckout(t, n); got != http.StatusCreated || !n.Ready() {
		t.Errorf("during the report, opening a checkout got %d; ready: %v", got, n.Ready())
	}
}
