//go:build e2e

package backup

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func restoreWith(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := harness.Cartd(t, append([]string{"restore"}, args...)...)
	if code != 0 {
		t.Fatalf("restore: exit code %d, %s%s", code, stdout, stderr)
	}
	return stdout
}

// wantOwn checks the total quantity in a customer's cart, and returns the cart's path.
func wantOwn(p *harness.Process, customer string, units int64) string {
	p.T.Helper()
	a := p.AsCustomer(customer, 200, "GET", harness.OwnCart, "")
	if a.Cart.TotalQuantity != units {
		p.T.Errorf("%s has %d units, want %d", customer, a.Cart.TotalQuantity, units)
	}
	return "/v1/carts/" + a.Cart.ID
}

func setUnits(p *harness.Process, path string, units int) {
	p.T.Helper()
	p.MustDo("POST", path+"/operations", fmt.Sprintf(`{"operations":[{"type":"set","sku":"TEE-RED","quantity":%d}]}`, units))
}

// mergeGuest creates a guest cart, sets a quantity in it and merges it into the customer's cart. It returns the guest
// cart's path.
func mergeGuest(p *harness.Process, customer string, units int) string {
	p.T.Helper()
	guest := p.MustDo("POST", "/v1/carts", `{"currency":"EUR"}`).Cart
	setUnits(p, "/v1/carts/"+guest.ID, units)
	p.AsCustomer(customer, 200, "POST", "/v1/me/cart/merge", fmt.Sprintf(`{"cart_id":%q,"token":%q}`, guest.ID, guest.Token))
	return "/v1/carts/" + guest.ID
}

// TestRestoreUnderAnotherCustomerKey simulates a lost disk. The replacement node serves customers with a new customer
// key until the backup is restored.
func TestRestoreUnderAnotherCustomerKey(t *testing.T) {
	t.Parallel()
	lost, dir := t.TempDir(), t.TempDir()
	p := harness.Start(t, lost)
	customerCart := p.AddToOwn("anna", 1)
	setUnits(p, customerCart, 2)
	sale := p.SellAll(p.AddToOwn("erased later", 1))
	erasedGuest := mergeGuest(p, "erased later", 5)
	p.AddToOwn("erased before", 1)
	p.MustDo("DELETE", "/v1/customers/erased before", "")
	file := mustBackUp(t, lost)
	p.Kill()

	p = harness.Start(t, dir)
	interim := p.AddToOwn("anna", 1)
	setUnits(p, interim, 30)
	guest := mergeGuest(p, "anna", 400)
	p.MustDo("DELETE", "/v1/customers/erased later", "")
	p.AddToOwn("erased later", 7)
	p.AddToOwn("erased before", 8)
	paying := p.OfferAll(p.AddToOwn("newcomer", 9)).Header.Get("Location")
	interimFile := mustBackUp(t, dir)

	for _, file := range []string{file, file, interimFile, file} { // restore twice, then switch to the other key and back
		p.Terminate()
		restoreWith(t, "--data-dir", dir, file)
		p = harness.Start(t, dir)
		for customer, units := range map[string]int64{"anna": 432, "erased later": 7, "erased before": 8, "newcomer": 9} {
			wantOwn(p, customer, units)
		}
	}
	if now := wantOwn(p, "anna", 432); now != customerCart {
		t.Errorf("the customer's cart moved from %s to %s", customerCart, now)
	}
	for _, path := range []string{interim, guest} {
		if a := p.Must("GET", path, ""); a.Status != 410 || !strings.Contains(string(a.Body), filepath.Base(customerCart)) {
			t.Errorf("%s does not point to the customer's cart: %s", path, a.Body)
		}
	}
	p.AsCustomer("anna", 410, "GET", interim, "")
	if body := string(p.MustDo("GET", sale, "").Body); !strings.Contains(body, "completed") || strings.Contains(body, "erased later") {
		t.Errorf("want a completed sale without the erased customer's id, got %s", body)
	}
	p.MustDo("POST", paying+"/complete", "{}")
	harness.Await(t, "the sold lines are cleared", func() bool { return p.AsCustomer("newcomer", 200, "GET", harness.OwnCart, "").Cart.TotalQuantity == 0 })
	p.MustDo("DELETE", "/v1/customers/anna", "")
	for _, path := range []string{interim, guest, erasedGuest} {
		harness.Await(t, path+" is erased", func() bool { return p.Must("GET", path, "").Status == 404 })
	}
}

func TestRestoreReplacesOnlyAnUnusedCustomerKey(t *testing.T) {
	t.Parallel()
	other, unused, used := t.TempDir(), t.TempDir(), t.TempDir()
	harness.Start(t, other).Terminate()
	harness.Start(t, unused).Terminate()
	p := harness.Start(t, used)
	p.AddToOwn("anna", 1)
	p.Terminate()
	keyOf := func(dir string) string { return filetest.Content(t, keyfile.OwnCustomerKey(dir)) }
	for dir, want := range map[string]string{unused: keyOf(other), used: keyOf(used)} {
		restoreWith(t, "--data-dir", dir, mustBackUp(t, other))
		if keyOf(dir) != want {
			t.Errorf("restore kept the wrong customer key (store's key had created carts: %v)", dir == used)
		}
	}
}

func TestShopMovesWithCustomersAndSales(t *testing.T) {
	t.Parallel()
	dir, url, key := t.TempDir(), pgtest.New(t), filepath.Join(t.TempDir(), "key")
	p := harness.Start(t, dir)
	customerCart, sale := p.AddToOwn("anna", 2), p.SellAll(p.Create(1))
	file := mustBackUp(t, dir)
	if output := restoreWith(t, "--database-url", url, file); !strings.Contains(output, "the nodes need the backup's customer key") {
		t.Errorf("restore does not mention the customer key:\n%s", output)
	}
	restoreWith(t, "--database-url", url, "--customer-key-file", key, file)
	p = harness.Start(t, t.TempDir(), "--database-url", url, "--customer-key-file", key)
	if now := wantOwn(p, "anna", 2); now != customerCart {
		t.Errorf("the customer's cart moved from %s to %s", customerCart, now)
	}
	p.MustDo("GET", sale, "")

	dir, key = t.TempDir(), harness.NewKey(t) // move back to SQLite, without the original key
	restoreWith(t, "--data-dir", dir, "--customer-key-file", key, url)
	p = harness.Start(t, dir, "--customer-key-file", key)
	wantOwn(p, "anna", 2)
	p.MustDo("GET", sale, "")
}

func TestErasureFollowsACartToAnotherKey(t *testing.T) {
	t.Parallel()
	shop, dir, key := t.TempDir(), t.TempDir(), harness.NewKey(t)
	p := harness.Start(t, shop)
	guest := mergeGuest(p, "anna", 1)
	p.AddToOwn("ben", 1)
	before := mustBackUp(t, shop)
	p.MustDo("DELETE", "/v1/customers/anna", "")
	p.MustDo("DELETE", "/v1/customers/ben", "")
	p.AddToOwn("ben", 7)
	after := mustBackUp(t, shop)
	p.Terminate()
	for _, file := range []string{before, after, after, before} {
		restoreWith(t, "--data-dir", dir, "--customer-key-file", key, file)
	}
	p = harness.Start(t, dir, "--customer-key-file", key)
	wantOwn(p, "anna", 0)
	wantOwn(p, "ben", 7)
	p.AsCustomer("anna", 404, "GET", guest, "")

	interim := t.TempDir() // a node where ben shops after the erasure
	harness.Start(t, interim).AddToOwn("ben", 3)
	restoreWith(t, "--data-dir", shop, mustBackUp(t, interim))
	wantOwn(harness.Start(t, shop), "ben", 10)
}

func TestBackupWithoutItsCustomerKeyWarns(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), harness.NewKey(t)
	harness.Start(t, dir, "--customer-key-file", key).AddToOwn("anna", 1)
	for flag, warns := range map[string]bool{"": true, key: false} {
		file := filepath.Join(t.TempDir(), "backup")
		for _, args := range [][]string{{"backup", "--data-dir", dir, "--customer-key-file", flag, file}, {"restore", "--data-dir", t.TempDir(), file}} {
			if code, _, stderr := harness.Cartd(t, args...); code != 0 || strings.Contains(stderr, "but not their key") != warns {
				t.Errorf("%s: exit code %d, %s", args, code, stderr)
			}
		}
	}
}
