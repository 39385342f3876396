package node

import (
	"encoding/hex"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api"
	"cartd/cart/checkout/webhook"
	"cartd/cart/rules"
	"cartd/internal/jwtauth"
	"cartd/internal/ops/status"
	"cartd/internal/testutil"
)

func TestSettingsThatDifferAreNoted(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	seed := mustStart(t, regionConfig(t, ""))
	c := peerConfig(t, seed, "")
	c.Limits.Lines = 7
	peer := mustStart(t, c)
	awaitSummary(t, status.OK, "ok", seed, peer)
	_, summary, _ := statusOf(t, seed, peer)
	want := "--max-lines differs at " + peer.region.Status().Self.GossipAddr + ": 7, but 1000"
	if !strings.Contains(summary, want) || strings.Count(summary, "differs") != 1 {
		t.Errorf("want only the note %q in: %s", want, summary)
	}
}

// withSecret derives all of a node's secrets and its products from 32 bytes.
func withSecret(t *testing.T, c Config, secret string) Config {
	t.Helper()
	c.DataDir = t.TempDir()
	url := "http://127.0.0.1:1/" + secret // never called
	c.Shop.QuoteURL, c.Checkout.WebhookURL = url, url
	c.Checkout.WebhookSecrets = webhook.Secrets{[]byte(secret)}
	c.Customers.Key = new(rules.CustomerKey([]byte(secret)))
	tokens, err := jwtauth.SecretKey([]byte(secret))
	if err != nil {
		t.Fatal(err)
	}
	c.Customers.Providers = []TokenProvider{{Provider: jwtauth.Provider{Issuer: "shop", Secret: tokens}}}
	c.APIKeys, err = api.ParseKeys(hex.EncodeToString([]byte(secret)) + " admin")
	if err != nil {
		t.Fatal(err)
	}
	c.Catalog.File = filepath.Join(t.TempDir(), "products.csv")
	writeProduct(t, c.Catalog.File, secret)
	return c
}

func writeProduct(t *testing.T, file, title string) {
	t.Helper()
	if err := os.WriteFile(file, []byte("sku,title,price,currency\nMUG,"+title+",14.00,EUR\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	settled := time.Now().Add(-time.Minute)
	if err := os.Chtimes(file, settled, settled); err != nil {
		t.Fatal(err)
	}
}

func differingSettings(a, b *Node) string {
	var flags []string
	others := b.settingsStatus(b.Status())
	for _, s := range a.settingsStatus(a.Status()) {
		if !slices.Contains(others, s) {
			flags = append(flags, s.Flag)
		}
	}
	return strings.Join(flags, " ")
}

func TestSettingsCompareContentsAndConcealSecrets(t *testing.T) {
	t.Parallel()
	c, secret := regionConfig(t, ""), strings.Repeat("hush", 8)
	n, alike := mustStart(t, withSecret(t, c, secret)), mustStart(t, withSecret(t, c, secret))
	other := mustStart(t, withSecret(t, c, strings.Repeat("else", 8)))
	if got := differingSettings(n, alike); got != "" {
		t.Errorf("nodes with equal contents differ in %s", got)
	}
	const want = "api-keys products quote-url customer-key jwt-secret webhook-url webhook-secret"
	if got := differingSettings(n, other); got != want {
		t.Errorf("got the differences %q, want %q", got, want)
	}
	_, _, document := statusOf(t, n)
	if found := regexp.MustCompile(`hush|[0-9a-f]{64}`).FindString(document); found != "" {
		t.Errorf("the status has a secret or its plain hash: %s", found)
	}
	writeProduct(t, alike.config.Catalog.File, "Mug")
	await(t, "the reloaded products differ", func() bool { return differingSettings(n, alike) == "products" })
}

// perNodeFlags are the flags of cartd serve in which nodes may differ.
const perNodeFlags = `listen data-dir bind platform-env admin-listen tls-cert tls-key dev-host shop-page back-office-page
	trusted-proxy trusted-hops client-ip-header proxy-protocol idle-timeout allow-http memory products-fallback database-fsync-elsewhere audit-rate
	join gossip-listen link-listen advertise-host zone drain-time flush-time join-wan advertise-wan-host quote-timeout quote-concurrency
	rate-limit rate-burst client-streams daily-carts daily-bytes daily-payments ucp-platform
	max-connections max-in-flight max-queue-delay max-streams log-requests otlp-endpoint`

func TestSettingsCoverEveryFlag(t *testing.T) {
	reference, err := os.ReadFile("../../docs/configuration.md") // generated from the flags
	if err != nil {
		t.Fatal(err)
	}
	n := mustStart(t, regionConfig(t, ""))
	listed := strings.Fields(perNodeFlags)
	for _, s := range n.sharedSettings(n.Status()) {
		listed = append(listed, s.flag)
	}
	flags := map[string]bool{"legacy-pricing": true} // hidden, but 0.11.0 compares it
	for _, row := range regexp.MustCompile("(?m)^\\| `--([a-z-]+)` \\| `CARTD_").FindAllSubmatch(reference, -1) {
		flags[strings.TrimSuffix(string(row[1]), "-file")] = true
	}
	for _, flag := range listed {
		if !flags[flag] {
			t.Errorf("--%s is listed twice, or is no flag of cartd serve", flag)
		}
		delete(flags, flag)
	}
	for flag := range flags {
		t.Errorf("add --%s to sharedSettings if nodes must agree on it, and otherwise to perNodeFlags", flag)
	}
}
