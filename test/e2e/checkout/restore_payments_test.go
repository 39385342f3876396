//go:build e2e

package checkout

import (
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/api/client"
	"cartd/api/shop"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// startTransfer returns the path of a new checkout, and the page of its pending payment.
func startTransfer(t *testing.T, p *harness.Process) (path, page string) {
	t.Helper()
	purchase := p.NewPurchase()
	path = "/v1/checkouts/" + harness.Expect(t, http.StatusCreated, p, "POST", purchase.Path()+"/checkout", "", purchase.Opening...).Cart.ID
	paying := harness.Expect(t, http.StatusOK, p, "POST", path+"/pay", harness.PayByTransfer)
	return path, *harness.Decode[client.PaymentResult](t, paying).URL
}

func TestBackupCarriesWatches(t *testing.T) {
	t.Parallel()
	onBothLedgers(t, func(t *testing.T, storeArgs []string) {
		provider := harness.StartProvider(t, time.Millisecond)
		args := append([]string{"--products", filetest.New(t, "sku,price,currency\nTEE-RED,25.00,EUR\n")}, provider.Args...)
		old, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup.db")
		p := harness.Start(t, old, args...)
		pending, pendingPage := startTransfer(t, p)
		older, olderPage := startTransfer(t, p)
		p.MustDo("POST", older+"/cancel", "")
		mustCartd(t, "backup", "--data-dir", old, backup)
		p.Kill()
		provider.Move(pendingPage, shop.PaymentOpen, shop.PaymentPaid)
		provider.Move(olderPage, shop.PaymentOpen, shop.PaymentPaid)

		mustCartd(t, slices.Concat([]string{"restore", backup}, storeArgs)...)
		p = harness.StartOn(t, slices.Concat(storeArgs, args)...)
		harness.Await(t, "the pending payment has bought its order", func() bool {
			_, orders := provider.Books()
			return orders[strings.TrimPrefix(pending, "/v1/checkouts/")] == pendingPage
		})
		harness.Await(t, "the older refund is left to staff", func() bool { return strings.Contains(p.Output(), "withholding the refund of a payment") })
		p.MustDo("POST", older+"/settle", "")

		newer, newerPage := startTransfer(t, p)
		p.MustDo("POST", newer+"/cancel", "")
		provider.Move(newerPage, shop.PaymentOpen, shop.PaymentPaid)
		p.MustDo("POST", newer+"/settle", "")
		charges, _ := provider.Books()
		for page, want := range map[string]bool{pendingPage: false, olderPage: false, newerPage: true} {
			if got := charges[page].Refunded; got != want {
				t.Errorf("%s is refunded: got %t, want %t", page, got, want)
			}
		}
	})
}
