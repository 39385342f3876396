//go:build e2e

package node

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// TestAccess checks that a node takes prices from its catalog, and accepts explicit prices only with an API key that
// has not been revoked.
func TestAccess(t *testing.T) {
	key, line := harness.APIKey(t, "--scope", "storefront", "--name", "shop")
	keys := filetest.New(t, line)
	catalog := filetest.New(t, "sku,title,price,currency,image_url\nTEE,Tee,2500,EUR,\n")
	n := harness.StartPublic(t, "--api-keys-file", keys, "--catalog", catalog)
	create := func(body string, key string) (status int, response string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.Addr().String()+"/v1/carts", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		if key != "" {
			r.Header.Set("Authorization", "Bearer "+key)
		}
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return a.StatusCode, string(text)
	}
	const priced = `{"currency":"EUR","line_items":[{"sku":"TEE","unit_price":{"amount":100,"currency":"EUR"}}]}`
	if status, a := create(`{"currency":"EUR","line_items":[{"sku":"TEE","quantity":2}]}`, ""); status != http.StatusCreated || !strings.Contains(a, `"subtotal":{"amount":5000,`) {
		t.Errorf("catalog price: got %d %s, want 201 with a subtotal of 5000", status, a)
	}
	if status, a := create(priced, ""); status != http.StatusUnprocessableEntity {
		t.Errorf("explicit price without a key: got %d %s, want 422", status, a)
	}
	if status, a := create(priced, key); status != http.StatusCreated || !strings.Contains(a, `"subtotal":{"amount":100,`) || !strings.Contains(a, `"title":"Tee"`) {
		t.Errorf("explicit price with a key: got %d %s, want 201 with a subtotal of 100 and the catalog's title", status, a)
	}
	filetest.Replace(t, keys, "")
	harness.Await(t, "the key is revoked", func() bool {
		status, _ := create(priced, key)
		return status == http.StatusUnauthorized
	})
}
