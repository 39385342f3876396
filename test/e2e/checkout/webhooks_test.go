//go:build e2e

package checkout

import (
	"bytes"
	"encoding/json"
	"net/http"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestWebhooksOutliveTheirSender(t *testing.T) {
	t.Parallel()
	harness.Build(t)
	onBothLedgers(t, func(t *testing.T, storeArgs []string) {
		for _, args := range [][]string{{"webhooks", "resend", "x"}, {"webhooks", "list"}} {
			if code, _, stderr := harness.CartdWithInput(t, "", append(args, storeArgs...)...); code != 1 || !strings.Contains(stderr, "no ledger found") {
				t.Errorf("%v before the first start: exit code %d: %s", args, code, stderr)
			}
		}
		var status, hanging atomic.Int32 // a status of 0 makes the receiver hang
		var delivered sync.Map
		args := append(harness.ReceiveWebhooks(t, func(r *http.Request, body []byte) int {
			code := int(status.Load())
			switch code {
			case 0:
				hanging.Add(1)
				<-r.Context().Done()
				return http.StatusGatewayTimeout
			case http.StatusNoContent:
				delivered.Store(r.Header.Get("Webhook-Id"), body)
			}
			return code
		}), storeArgs...)

		p := harness.StartOn(t, args...)
		first := p.Pay(p.NewPurchase())
		harness.Await(t, "the receiver hangs", func() bool { return hanging.Load() >= 2 })
		second := p.Pay(p.NewPurchase())
		harness.Await(t, "all four webhooks are in flight", func() bool { return hanging.Load() >= 4 })
		p.Kill()

		ids := []string{"checkout_opened_" + first, "checkout_completed_" + first, "checkout_opened_" + second, "checkout_completed_" + second}
		resend := append([]string{"resend"}, ids...)
		if list := cartdWebhooks(t, storeArgs, "list"); strings.Count(list, "checkout_") != len(ids) {
			t.Errorf("want four webhooks in the outbox after the kill:\n%s", list)
		}
		if !*ledgerFull {
			cartdWebhooks(t, storeArgs, resend...) // releases the dead node's leases
		}
		status.Store(http.StatusBadGateway)
		p = harness.StartOn(t, args...)
		harness.Await(t, "all webhooks are resent and fail", func() bool { return strings.Count(cartdWebhooks(t, storeArgs, "list"), "status 502") == len(ids) })
		cartdWebhooks(t, storeArgs, "discard", ids[0])
		if output := cartdWebhooks(t, storeArgs, "discard", "--all", "--type", "checkout.opened"); output != "webhooks discarded: 1\n" {
			t.Errorf("unexpected output of discard --all: %q", output)
		}
		status.Store(http.StatusNoContent)
		cartdWebhooks(t, storeArgs, "resend", ids[0], ids[2])
		cartdWebhooks(t, storeArgs, "resend", "--all")
		harness.Await(t, "all webhooks are delivered", func() bool { return cartdWebhooks(t, storeArgs, "list", "--json") == "" })

		var last struct {
			Type string
			Data json.RawMessage
		}
		for _, id := range ids {
			if body, ok := delivered.Load(id); !ok || json.Unmarshal(body.([]byte), &last) != nil {
				t.Fatalf("webhook %s is missing or malformed: %s", id, body)
			}
		}
		want := bytes.TrimSpace(harness.Expect(t, http.StatusOK, p, "GET", "/v1/checkouts/"+second, "").Body)
		if last.Type != "checkout.completed" || !bytes.Equal(last.Data, want) {
			t.Errorf("got %s with\n%s\nwant checkout.completed with\n%s", last.Type, last.Data, want)
		}
		for _, args := range []string{"discard", "discard --all x", "discard --given-up x", "resend --all --type nonsense"} {
			if code, _, stderr := harness.CartdWithInput(t, "", append(strings.Fields("webhooks "+args), storeArgs...)...); code != 2 {
				t.Errorf("%s: exit code %d: %s", args, code, stderr)
			}
		}
		if code, _, stderr := harness.CartdWithInput(t, "", append([]string{"webhooks", "resend", "x"}, storeArgs...)...); code != 1 || !strings.Contains(stderr, "no such event: x") {
			t.Errorf("resend of an unknown id: exit code %d: %s", code, stderr)
		}
	})
}

// The nodes' role may not create tables, so that this works without a migration.
func TestSaleAtANodeWithoutWebhooks(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	harness.StartOn(t, "--database-url", server.URL).Terminate()
	harness.NoError(t, pgtest.Exec(server.URL, `CREATE ROLE shop LOGIN;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop`))
	url := strings.Replace(server.URL, "cartd@", "shop@", 1)
	var received harness.LogBuffer
	hooks := harness.ReceiveWebhooks(t, func(_ *http.Request, body []byte) int {
		if strings.Contains(string(body), "checkout.completed") {
			_, _ = received.Write(body)
		}
		return http.StatusOK
	})
	sender := harness.StartOn(t, append(hooks, "--database-url", url)...)
	other := harness.StartOn(t, "--database-url", url)
	for _, p := range []*harness.Process{sender, other} {
		id := path.Base(p.SellAll(p.Create(1)))
		harness.Await(t, "the order reaches the shop", func() bool { return strings.Contains(received.String(), id) })
	}
}
