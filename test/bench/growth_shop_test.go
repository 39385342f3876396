//go:build release && linux

package bench

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartd/test/internal/harness"
)

// maxBatch is the most operations that one request may have.
const maxBatch = 100

func growthSKU(i int) string { return fmt.Sprintf("SKU-%06d", i) }

// joined returns n elements, separated by commas.
func joined(n int, element func(i int) string) string {
	elements := make([]string, n)
	for i := range elements {
		elements[i] = element(i)
	}
	return strings.Join(elements, ",")
}

// productsFile writes n products with random titles and prices. In CSV, every tenth has a sales limit.
func (s *growthShop) productsFile(format string, n int) string {
	layout := map[string]struct{ start, product, end string }{
		"csv":   {"sku,title,price,currency,sales_limit\n", "%s,%s,%d.90,EUR,%s\n", ""},
		"jsonl": {"", `{"sku":%q,"title":%q,"price":"%d.90","currency":"EUR"}%.0s` + "\n", ""},
		"xml": {
			`<rss xmlns:g="http://base.google.com/ns/1.0"><channel>`,
			"<item><g:id>%s</g:id><title>%s</title><g:price>%d.90 EUR</g:price></item>%.0s\n",
			"</channel></rss>",
		},
	}[format]

	text := []byte(layout.start)
	for i := range n {
		limit := ""
		if i%10 == 9 {
			limit = "1000000"
		}
		text = fmt.Appendf(text, layout.product, growthSKU(i), "Mug "+rand.Text()[:5+mathrand.N(20)], 1+mathrand.N(90), limit)
	}

	name := filepath.Join(s.b.TempDir(), "products."+format)
	harness.NoError(s.b, os.WriteFile(name, append(text, layout.end...), 0o600))
	return name
}

// call sends a request that must succeed.
func (s *growthShop) call(method, path, body string, headers ...string) harness.Response {
	response := s.node.Must(method, path, body, headers...)
	if response.Status >= http.StatusMultipleChoices {
		s.b.Fatalf("%s %s: got %d %.500s", method, path, response.Status, response.Body)
	}
	return response
}

// operate applies one kind of operation to the products from first up to end.
func (s *growthShop) operate(c harness.HeldCart, kind string, first, end int) {
	for ; first < end; first += maxBatch {
		operations := joined(min(maxBatch, end-first), func(i int) string {
			return fmt.Sprintf(`{"type":%q,"sku":%q}`, kind, growthSKU(first+i))
		})
		s.call("POST", c.Path()+"/operations", `{"operations":[`+operations+`]}`, c.As...)
	}
}

func (s *growthShop) guestWith(lines int) harness.HeldCart {
	c := s.node.Guest("EUR")
	s.operate(c, "add", 0, lines)
	return c
}

func (s *growthShop) customer(name string) harness.HeldCart {
	return s.node.CartOf(s.Login(name, time.Hour), "EUR")
}

// opening returns the headers that open a checkout for the cart as it is now.
func (s *growthShop) opening(c harness.HeldCart) []string {
	seen := s.call("GET", c.Path(), "", c.As...).Header.Get("Cart-Context")
	return slices.Concat(c.As, []string{"Cart-Context", seen, "Idempotency-Key", rand.Text()})
}

// open opens a checkout, and returns its path.
func (s *growthShop) open(c harness.HeldCart) string {
	return "/v1/checkouts/" + s.call("POST", c.Path()+"/checkout", "", s.opening(c)...).Cart.ID
}

// order fills a cart with three lines and an email, and sells it.
func (s *growthShop) order(c harness.HeldCart, email string) {
	s.operate(c, "add", 0, 3)
	s.call("PATCH", c.Path(), fmt.Sprintf(`{"email":%q}`, email), c.As...)
	s.call("POST", s.open(c)+"/complete", "{}", s.BackEnd...)
}

func (s *growthShop) wantListed(want int, field, path string) {
	if got := s.countListed(field, path); got != want {
		s.b.Fatalf("%s: got %d %s, want %d", path, got, field, want)
	}
}

// countListed reads all pages of a list, and returns the number of elements in their field.
func (s *growthShop) countListed(field, path string) (got int) {
	for query := ""; ; {
		var page map[string]json.RawMessage
		harness.NoError(s.b, json.Unmarshal(s.call("GET", path+query, "", s.Office...).Body, &page))
		var elements []json.RawMessage
		harness.NoError(s.b, json.Unmarshal(page[field], &elements))
		got += len(elements)

		var cursor string
		if next, found := page["next_cursor"]; found {
			harness.NoError(s.b, json.Unmarshal(next, &cursor))
		}
		if cursor == "" {
			return got
		}
		query = "&cursor=" + url.QueryEscape(cursor)
	}
}
