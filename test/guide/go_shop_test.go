//go:build release && unix

package guide

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

func TestGoShop(t *testing.T) {
	blocks := readBlocks(t, goShopGuide)
	for i, b := range blocks {
		blocks[i].text = strings.ReplaceAll(b.text, "/path/to/cartd", "'"+testutil.Path()+"'")
	}
	p := newProject(t, nil, blocks)
	p.followThrough("exec ./shop")
	p.awaitServers()

	// A guest clicks twice, asks for too much, is declined, and then pays.
	v := newVisitor(t, p.url)
	v.add("Ballpoint pen")
	v.open("/")
	stapler := v.form("Stapler")
	v.submit(stapler)
	v.submit(stapler)
	v.press("Stapler", "quantity", "6")
	v.wantText(`role="alert"`)
	v.wantText("<b>18.10 EUR</b>")
	v.enterAddress()
	if strings.Contains(v.page, "Ada <b>") {
		t.Error("the page has the shopper's name as HTML")
	}
	v.press("Order and pay")
	v.press("Decline", "pay", "")
	v.wantText("Not paid")

	v.open("/cart")
	order := v.form("Order and pay")
	v.submit(order)
	v.press("Pay 18.10 EUR")
	v.wantText("You paid 18.10 EUR")
	v.submit(order)
	v.wantText("You paid 18.10 EUR")
	awaitOrderFiles(t, p.dir, 1)

	wantRedirectOfProvidersPost(t, p.url+v.at.Path)

	stranger := newVisitor(t, p.url)
	stranger.open(v.at.Path)
	stranger.wantText("There is no such checkout.")

	// The guest orders again, and logs in before paying.
	v.press("Order again")
	v.wantText("Enter your email and address.")
	v.logIn()
	v.wantText("Customer discount")
	v.enterAddress()
	v.press("Order and pay")
	v.press("Pay 16.78 EUR")
	awaitOrderFiles(t, p.dir, 2)
	v.open("/")
	v.wantText("16.78 EUR")

	v.add("Copy paper")
	v.press("Log out")
	v.open("/cart")
	v.wantText("Your cart is empty.")

	p.followThrough("cartd check")
	p.wantAllFollowed()
}

// wantRedirectOfProvidersPost checks that a POST from another site leads to a GET of the same page, which has the shopper's cookies.
func wantRedirectOfProvidersPost(t *testing.T, page string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, page, strings.NewReader("result=paid"))
	harness.NoError(t, err)
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	r.Close = true

	response, err := http.DefaultTransport.RoundTrip(r)
	harness.NoError(t, err)
	defer response.Body.Close()
	if to := response.Header.Get("Location"); response.StatusCode != http.StatusSeeOther || to != r.URL.Path {
		t.Errorf("got %s with the location %q, want a redirect to %s", response.Status, to, r.URL.Path)
	}
}

// awaitOrderFiles waits until the shop in dir has exactly n orders, and returns their files.
func awaitOrderFiles(t *testing.T, dir string, n int) (files []string) {
	t.Helper()
	harness.Await(t, "the webhook has delivered the orders", func() bool {
		var err error
		files, err = filepath.Glob(filepath.Join(dir, "orders", "*.json"))
		harness.NoError(t, err)
		return len(files) >= n
	})
	if len(files) != n {
		t.Fatalf("the shop has the orders %v, want %d", files, n)
	}
	return files
}
