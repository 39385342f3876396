package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

func restoreWith(t *testing.T, args ...string) string {
	t.Helper()
	code, stdout, stderr := cartd(t, append([]string{"restore"}, args...)...)
	if code != 0 {
		t.Fatalf("restore: exit code %d, %s%s", code, stdout, stderr)
	}
	return stdout
}

// wantOwn checks how many units a customer has, and returns the path of her cart.
func (p *process) wantOwn(customer string, units int64) string {
	p.t.Helper()
	a := p.asCustomer(customer, 200, "GET", ownCart, "")
	if a.cart.TotalQuantity != units {
		p.t.Errorf("%s has %d units, not %d", customer, a.cart.TotalQuantity, units)
	}
	return "/v1/carts/" + a.cart.ID
}

func (p *process) setUnits(path string, units int) {
	p.t.Helper()
	p.mustDo("POST", path+"/operations", fmt.Sprintf(`{"operations":[{"type":"set","sku":"TEE-RED","quantity":%d}]}`, units))
}

// bringGuest has a customer log in with a cart in which a quantity was set, and returns its path.
func (p *process) bringGuest(customer string, units int) string {
	p.t.Helper()
	guest := p.mustDo("POST", "/v1/carts", `{"currency":"EUR"}`).cart
	p.setUnits("/v1/carts/"+guest.ID, units)
	p.asCustomer(customer, 200, "POST", "/v1/me/cart/merge", fmt.Sprintf(`{"cart_id":%q,"token":%q}`, guest.ID, guest.Token))
	return "/v1/carts/" + guest.ID
}

// A disk is lost, and the new node serves customers with a key of its own until the backup is found.
func TestRestoreUnderAnotherCustomerKey(t *testing.T) {
	t.Parallel()
	lost, dir := t.TempDir(), t.TempDir()
	p := start(t, lost)
	hers := p.addToOwn("anna", 1)
	p.setUnits(hers, 2)
	sale := p.sellAll(p.addToOwn("erased later", 1))
	erasedGuest := p.bringGuest("erased later", 5)
	p.addToOwn("erased before", 1)
	p.mustDo("DELETE", "/v1/customers/erased before", "")
	file := mustBackUp(t, lost)
	p.kill()

	p = start(t, dir)
	interim := p.addToOwn("anna", 1)
	p.setUnits(interim, 30)
	guest := p.bringGuest("anna", 400)
	p.mustDo("DELETE", "/v1/customers/erased later", "")
	p.addToOwn("erased later", 7)
	p.addToOwn("erased before", 8)
	paying := p.offerAll(p.addToOwn("newcomer", 9)).header.Get("Location")
	interimFile := mustBackUp(t, dir)

	for _, file := range []string{file, file, interimFile, file} { // again; to the other key, and back
		p.terminate()
		restoreWith(t, "--data-dir", dir, file)
		p = start(t, dir)
		for customer, units := range map[string]int64{"anna": 432, "erased later": 7, "erased before": 8, "newcomer": 9} {
			p.wantOwn(customer, units)
		}
	}
	if now := p.wantOwn("anna", 432); now != hers {
		t.Errorf("her cart was %s, and is %s", hers, now)
	}
	for _, path := range []string{interim, guest} {
		if a := p.must("GET", path, ""); a.status != 410 || !strings.Contains(string(a.body), filepath.Base(hers)) {
			t.Errorf("%s does not lead to her cart: %s", path, a.body)
		}
	}
	p.asCustomer("anna", 410, "GET", interim, "")
	if body := string(p.mustDo("GET", sale, "").body); !strings.Contains(body, "completed") || strings.Contains(body, "erased later") {
		t.Errorf("the sale to a customer who was erased: %s", body)
	}
	p.mustDo("POST", paying+"/complete", "{}")
	await(t, "what was paid leaves her cart", func() bool { return p.asCustomer("newcomer", 200, "GET", ownCart, "").cart.TotalQuantity == 0 })
	p.mustDo("DELETE", "/v1/customers/anna", "")
	for _, path := range []string{interim, guest, erasedGuest} {
		await(t, path+" is erased", func() bool { return p.must("GET", path, "").status == 404 })
	}
}

func TestRestoreKeepsAKeyThatAloneHasMadeCarts(t *testing.T) {
	t.Parallel()
	other, unused, used := t.TempDir(), t.TempDir(), t.TempDir()
	start(t, other).terminate()
	start(t, unused).terminate()
	p := start(t, used)
	p.addToOwn("anna", 1)
	p.terminate()
	keyOf := func(dir string) string { return filetest.Content(t, keyfile.OwnCustomerKey(dir)) }
	for dir, want := range map[string]string{unused: keyOf(other), used: keyOf(used)} {
		if restoreWith(t, "--data-dir", dir, mustBackUp(t, other)); keyOf(dir) != want {
			t.Errorf("the wrong key stays; the store's had made carts: %v", dir == used)
		}
	}
}

func TestShopMovesWithCustomersAndSales(t *testing.T) {
	t.Parallel()
	dir, url, key := t.TempDir(), pgtest.New(t), filepath.Join(t.TempDir(), "key")
	p := start(t, dir)
	hers, sale := p.addToOwn("anna", 2), p.sellAll(p.create(1))
	file := mustBackUp(t, dir)
	if said := restoreWith(t, "--database-url", url, file); !strings.Contains(said, "the nodes need the backup's customer key") {
		t.Errorf("nothing is said of the key:\n%s", said)
	}
	restoreWith(t, "--database-url", url, "--customer-key-file", key, file)
	p = start(t, t.TempDir(), "--database-url", url, "--customer-key-file", key)
	if now := p.wantOwn("anna", 2); now != hers {
		t.Errorf("her cart was %s, and is %s", hers, now)
	}
	p.mustDo("GET", sale, "")

	dir, key = t.TempDir(), newKey(t) // back, and the key is lost
	restoreWith(t, "--data-dir", dir, "--customer-key-file", key, url)
	p = start(t, dir, "--customer-key-file", key)
	p.wantOwn("anna", 2)
	p.mustDo("GET", sale, "")
}

func TestErasureFollowsACartToAnotherKey(t *testing.T) {
	t.Parallel()
	shop, dir, key := t.TempDir(), t.TempDir(), newKey(t)
	p := start(t, shop)
	guest := p.bringGuest("anna", 1)
	p.addToOwn("ben", 1)
	before := mustBackUp(t, shop)
	p.mustDo("DELETE", "/v1/customers/anna", "")
	p.mustDo("DELETE", "/v1/customers/ben", "")
	p.addToOwn("ben", 7)
	after := mustBackUp(t, shop)
	p.terminate()
	for _, file := range []string{before, after, after, before} {
		restoreWith(t, "--data-dir", dir, "--customer-key-file", key, file)
	}
	p = start(t, dir, "--customer-key-file", key)
	p.wantOwn("anna", 0)
	p.wantOwn("ben", 7)
	p.asCustomer("anna", 404, "GET", guest, "")

	standIn := t.TempDir() // where he shops after he has come back
	start(t, standIn).addToOwn("ben", 3)
	restoreWith(t, "--data-dir", shop, mustBackUp(t, standIn))
	start(t, shop).wantOwn("ben", 10)
}

func TestBackupWithoutItsCustomerKeyWarns(t *testing.T) {
	t.Parallel()
	dir, key := t.TempDir(), newKey(t)
	start(t, dir, "--customer-key-file", key).addToOwn("anna", 1)
	for flag, warns := range map[string]bool{"": true, key: false} {
		file := filepath.Join(t.TempDir(), "backup")
		for _, args := range [][]string{{"backup", "--data-dir", dir, "--customer-key-file", flag, file}, {"restore", "--data-dir", t.TempDir(), file}} {
			if code, _, stderr := cartd(t, args...); code != 0 || strings.Contains(stderr, "but not their key") != warns {
				t.Errorf("%s: exit code %d, %s", args, code, stderr)
			}
		}
	}
}
