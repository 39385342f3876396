//go:build e2e

package selling

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"cartd/internal/cartload/result"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// shopFlags returns the flags that connect nodes to the endpoints of cartload replay.
func shopFlags(t *testing.T) (nodes, cartload []string) {
	address, secret := harness.FreeAddress(t), filetest.New(t, harness.NewWebhookSecret())
	return []string{
		"--dev=false", "--rate-limit", "0", "--webhook-secret-file", secret,
		"--catalog-url", "http://" + address + "/catalog", "--quote-url", "http://" + address + "/quote",
	}, []string{"--shop-listen", address, "--shop-secret-file", secret}
}

func runReplay(t *testing.T, args ...string) (output string, err error) {
	_, cartload := harness.Build(t)
	cmd := exec.CommandContext(t.Context(), cartload, append([]string{"replay"}, args...)...)
	cmd.Env = harness.Environment()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// TestReplayThroughOutage replays a synthetic day on one node, with the shop's endpoints down in the middle.
func TestReplayThroughOutage(t *testing.T) {
	t.Parallel()
	nodeArgs, args := shopFlags(t)
	p := harness.Start(t, t.TempDir(), nodeArgs...)
	// Few carts at a time, so that some of them begin and end within the outage.
	replayThroughOutage(t, harness.InventedDay(t), append(args, p.API, "--shop-outage", "1500ms", "--rate", "300", "--concurrency", "4"))
}

// TestReplayRealDayThroughOutage replays a real day on three nodes, with the endpoints down for ten seconds.
func TestReplayRealDayThroughOutage(t *testing.T) {
	t.Parallel()
	days := harness.RealDays(t)
	if len(days) == 0 {
		t.Skip("real invoices not found; set SHARED_DIR to use them")
	}
	nodeArgs, args := shopFlags(t)
	for _, n := range harness.NewCluster(t, 3, pgtest.New(t), append(nodeArgs, "--replicas", "2")...).Nodes {
		args = append(args, n.API)
	}
	replayThroughOutage(t, days[0], append(args, "--shop-outage", "10s", "--rate", "100"))
}

// replayThroughOutage requires that cartload finds every line and total right, and that the checkouts add up to
// [takings].
func replayThroughOutage(t *testing.T, day string, args []string) {
	report := filepath.Join(t.TempDir(), "report.json")
	output, err := runReplay(t, append(args, "--json", report, day)...)
	t.Logf("\n%s", output)
	if err != nil {
		t.Fatalf("cartload: %v", err)
	}
	text, err := os.ReadFile(report)
	harness.NoError(t, err)
	var r result.Result
	harness.NoError(t, json.Unmarshal(text, &r))
	got := r.Replay.Shop
	if got.RowsInOutage == 0 || got.Dropped == 0 || got.QuotesWithoutTotal == 0 {
		t.Errorf("the outage did not affect the replay: %+v", got)
	}
	if orders, pence := takings(t, day); got.Checkouts != orders || got.CheckoutsTotal != pence {
		t.Errorf("got %d checkouts for %d pence, want %d for %d", got.Checkouts, got.CheckoutsTotal, orders, pence)
	}
}

// takings returns the number of orders in a day and the sum of their totals, by the rules in docs/reference/cartload.md.
// It shares no code with cartload. Returns have invoices of their own, and so leave their carts empty.
func takings(t *testing.T, day string) (orders, pence int64) {
	text, err := os.ReadFile(day)
	harness.NoError(t, err)
	rows, err := csv.NewReader(strings.NewReader(string(text))).ReadAll()
	harness.NoError(t, err)
	prices, units, subtotals := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, row := range rows[1:] {
		invoice, sku := row[0], row[1]
		quantity, err := strconv.ParseInt(row[3], 10, 64)
		harness.NoError(t, err)
		pounds, err := strconv.ParseFloat(row[5], 64)
		harness.NoError(t, err)
		if quantity <= 0 {
			continue
		}
		if _, known := prices[sku]; !known {
			prices[sku] = int64(math.Round(100 * pounds))
		}
		units[invoice] += quantity
		subtotals[invoice] += quantity * prices[sku]
	}
	for invoice, subtotal := range subtotals {
		pence += subtotal - subtotal/10 + 495 + units[invoice]
	}
	return int64(len(subtotals)), pence
}

// TestReplayExplainsWrongSettings checks that cartload names the setting that keeps a node from its endpoints.
func TestReplayExplainsWrongSettings(t *testing.T) {
	t.Parallel()
	day := filetest.New(t, "InvoiceNo,StockCode,Description,Quantity,UnitPrice,Country\n1,MUG,Mug,2,14.00,France\n")
	for want, wrong := range map[string][]string{
		"no node called the endpoints": {"--catalog-url=", "--quote-url=", "--webhook-secret-file="},
		"check the nodes' --quote-url": {"--quote-url="},
		"nodes' --webhook-secret-file": {"--webhook-secret-file", filetest.New(t, harness.NewWebhookSecret())},
	} {
		nodeArgs, args := shopFlags(t)
		p := harness.Start(t, t.TempDir(), append(nodeArgs, wrong...)...)
		output, err := runReplay(t, append(args, p.API, "--retry-for", "500ms", day)...)
		if fmt.Sprint(err) != "exit status 1" || !strings.Contains(output, want) {
			t.Errorf("with %q: %v, want exit status 1 and %q:\n%s", wrong, err, want, output)
		}
		p.Kill()
	}
}
