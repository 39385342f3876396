package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

// outboxWithOrder returns a ledger in dir whose outbox has the opening and the completion of one checkout.
func outboxWithOrder(t *testing.T, dir string, givenUp bool) (l *sqlledger.Ledger, orderEvent string) {
	t.Helper()
	l, err := sqlite.Open(t.Context(), dir, sqlledger.Options{Webhooks: true})
	if err != nil {
		t.Fatal(err)
	}
	shop := ledgertest.Shop{TB: t, Ledger: l}
	t.Cleanup(func() { shop.Check(l.Close()) })
	shop.Buy(ledgertest.Fresh(""))

	now := time.Now().Add(time.Minute)
	events, err := l.Lease(t.Context(), now, now.Add(time.Hour), 2, 0)
	shop.Check(err)
	for _, e := range events {
		if e.Type == sqlledger.Completed {
			orderEvent = e.ID
		}
		if givenUp {
			shop.Check(l.Settle(t.Context(), []sqlledger.Outcome{{ID: e.ID, Lease: e.Due}}))
		}
	}
	return l, orderEvent
}

func TestDiscardKeepsPaidOrdersUnlessNamed(t *testing.T) {
	t.Parallel()
	const opened, completed = sqlledger.Opened, sqlledger.Completed
	type types = []sqlledger.EventType
	for name, test := range map[string]struct {
		args         string
		givenUp      bool
		left         types
		mentionsKept bool
	}{
		"all":                         {args: "discard --all", left: types{completed}, mentionsKept: true},
		"all that were given up":      {args: "discard --all --given-up", givenUp: true, left: types{completed}, mentionsKept: true},
		"none was given up":           {args: "discard --all --given-up", left: types{completed, opened}},
		"orders by type":              {args: "discard --all --type checkout.completed", left: types{opened}},
		"an order by id":              {args: "discard ID", left: types{opened}},
		"another type":                {args: "discard --all --type checkout.opened", left: types{completed}},
		"orders that were given up":   {args: "discard --all --given-up --type checkout.completed", givenUp: true, left: types{opened}},
		"resending includes an order": {args: "resend --all", givenUp: true, left: types{completed, opened}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			l, id := outboxWithOrder(t, dir, test.givenUp)
			args := strings.Fields("webhooks " + strings.Replace(test.args, "ID", id, 1))
			code, stdout, stderr := cartd(t, append(args, "--data-dir", dir)...)
			if code != 0 || strings.Contains(stderr, "webhooks of paid orders kept: 1;") != test.mentionsKept {
				t.Errorf("exit code %d: %s%s", code, stdout, stderr)
			}
			if args[1] == "resend" && stdout != "webhooks queued: 2\n" {
				t.Errorf("resend printed %q, want two queued webhooks", stdout)
			}

			events, err := l.Undelivered(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			var left types
			for _, e := range events {
				left = append(left, e.Type)
			}
			slices.Sort(left)
			if !slices.Equal(left, test.left) {
				t.Errorf("the outbox has %v, want %v", left, test.left)
			}
		})
	}
}
