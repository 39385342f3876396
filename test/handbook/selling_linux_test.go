package handbook

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

func TestHandbookLimitedStock(t *testing.T) {
	followPage(t, readPage(t, "limited-stock.md"),
		handbook.Scenario{Name: "ten", Run: sellOnlyTen, Sections: []string{"Limit a product"}})
}

func TestHandbookPrivacy(t *testing.T) {
	page := readPage(t, "privacy.md")
	page.Says(t, "Retention",
		"a guest's cart "+handbook.Duration(rules.TimeToLive+rules.TimeToPurge),
		"a customer's cart after "+handbook.Duration(rules.CustomerTimeToLive+rules.TimeToPurge))
	followPage(t, page, handbook.Scenario{Name: "request", Run: exportAndErase, Sections: []string{
		"From the command line", "Erase a customer", "Erase a guest",
	}})
}

// initializedShop is a node with the settings of cartd init --shop.
type initializedShop struct {
	*harness.Process
	authorization string // of the back end
}

// startInitializedShop runs cartd init --shop in the operator's directory, and starts a node that sells products.
func startInitializedShop(t *testing.T, o *handbook.Operator, products string) initializedShop {
	t.Helper()
	backEnd := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(backEnd.Close)
	o.Start("cartd init --in-place --no-quote --no-payment --url http://127.0.0.1:8080 --shop " + backEnd.URL).Succeeds()
	harness.NoError(t, os.WriteFile(filepath.Join(o.Dir, "cartd-setup/etc/products.csv"), []byte(products), 0o600))

	const serve = `set -a; . cartd-setup/etc/cartd.env; exec "$0" serve --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0`
	cartd, _ := harness.Build(t)
	cmd := exec.Command("bash", "-c", serve, cartd)
	cmd.Dir = o.Dir
	p := harness.LaunchCommand(t, cmd)
	if p.API == "" {
		t.Fatalf("cartd did not start:\n%s", p.Output())
	}
	o.Set("CARTD_URL", p.API)
	key := o.Start(`. cartd-setup/backend.env; printf %s "$CARTD_API_KEY"`).Succeeds()
	return initializedShop{p, "Bearer " + key}
}

// open fills a cart for ada@example.com, opens a checkout, expects the given status, and returns the checkout's path.
// Without a customer, the cart is a guest's.
func (s initializedShop) open(customer, sku string, units, status int) string {
	s.T.Helper()
	headers := []string{"Authorization", s.authorization}
	var created harness.Response
	if customer == "" {
		created = postUntil(s.Process, http.StatusCreated, "/v1/carts", `{"currency":"EUR"}`, headers...)
	} else {
		headers = append(headers, "Cart-Customer", customer)
		created = s.Insist("GET", "/v1/me/cart?currency=EUR", "", headers...)
	}
	cart := "/v1/carts/" + created.Cart.ID
	s.Insist("POST", cart+"/line-items", fmt.Sprintf(`{"sku":%q,"quantity":%d}`, sku, units), headers...)
	filled := s.Insist("PATCH", cart, `{"email":"ada@example.com"}`, headers...)
	headers = append(headers, "Cart-Context", filled.Header.Get("Cart-Context"))
	return "/v1/checkouts/" + postUntil(s.Process, status, cart+"/checkout", "", headers...).Cart.ID
}

// buy completes a checkout from open, and returns its path.
func (s initializedShop) buy(customer, sku string, units int) string {
	s.T.Helper()
	checkout := s.open(customer, sku, units, http.StatusCreated)
	postUntil(s.Process, http.StatusOK, checkout+"/complete", "{}", "Authorization", s.authorization)
	return checkout
}

func sellOnlyTen(t *testing.T, o *handbook.Operator) {
	steps := o.Section("Limit a product")
	shop := startInitializedShop(t, o, steps.Block("sales_limit"))
	shop.open("", "SHOE", 11, http.StatusConflict)
	if got, want := steps.Run("cartd holds list"), steps.Block("PENDING"); got != want {
		t.Errorf("got the table:\n%s\nwant:\n%s", got, want)
	}
	shop.buy("", "SHOE", 10)
	shop.open("", "SHOE", 1, http.StatusConflict)
	shop.buy("", "MUG", 11)
}

func exportAndErase(t *testing.T, o *handbook.Operator) {
	shop := startInitializedShop(t, o, "sku,title,price,currency\nMUG,Mug,14.00,EUR\n")
	ofCustomer := shop.buy("4711", "MUG", 1)
	ofSecondID := shop.buy("4711-wishlist", "MUG", 1)
	ofGuest := shop.buy("", "MUG", 1)
	o.Set("CARTD_API_KEY_FILE", "cartd-setup/admin.key")

	if listed := o.Section("From the command line").Run("cartd checkouts list"); !strings.Contains(listed, "4711 <ada@example.com>") {
		t.Errorf("the lists do not show the customer id:\n%s", listed)
	}
	o.Section("Erase a customer").Run("--dry-run")
	o.Section("Erase a customer").Run("cartd customers erase 4711\n")
	confirm := filepath.Join(o.Dir, "confirm.sh") // answers the prompts of all later commands
	harness.NoError(t, os.WriteFile(confirm, []byte("exec < <(yes)\n"), 0o600))
	o.Set("BASH_ENV", confirm)
	o.Section("Erase a guest").Run("cartd guests erase")

	for checkout, export := range map[string]string{ofCustomer: "customer.json", ofGuest: "guest.json", ofSecondID: ""} {
		for _, file := range []string{"customer.json", "guest.json"} {
			exported, err := os.ReadFile(filepath.Join(o.Dir, file))
			harness.NoError(t, err)
			if got, want := strings.Contains(string(exported), path.Base(checkout)), file == export; got != want {
				t.Errorf("%s is in %s: got %t, want %t", checkout, file, got, want)
			}
		}
		order := string(shop.Insist("GET", checkout, "", "Authorization", shop.authorization).Body)
		if !strings.Contains(order, `"sku":"MUG"`) {
			t.Errorf("the order lost its line: %s", order)
		}
		if got, want := strings.Contains(order, "ada@example.com"), checkout == ofSecondID; got != want {
			t.Errorf("the order has the email: got %t, want %t: %s", got, want, order)
		}
	}
}
