//go:build release && linux

package bench

import (
	"bufio"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func growingOperations() []growing {
	return slices.Concat(onLongCarts(), onLongCheckouts(), withLongRequests(), onManyCarts(), onManyOrders(), onManyProducts())
}

// onLongCarts leaves room for one more line below --max-lines.
func onLongCarts() []growing {
	ofLines := func(name string, prepare func(s *growthShop, c harness.HeldCart) func()) growing {
		return growing{name, "lines", 99, 8, func(s *growthShop, size int) func() { return prepare(s, s.guestWith(size)) }}
	}
	request := func(name, method, suffix, body string) growing {
		return ofLines(name, func(s *growthShop, c harness.HeldCart) func() {
			return func() { s.call(method, c.Path()+suffix, body, c.As...) }
		})
	}
	ofLine := func(name, method, body string) growing {
		return ofLines(name, func(s *growthShop, c harness.HeldCart) func() {
			read := s.call("GET", c.Path(), "", c.As...)
			path := c.Path() + "/line-items/" + read.Cart.LineItems[0].ID
			return func() { s.call(method, path, body, append(c.As, "Cart-Context", read.Header.Get("Cart-Context"))...) }
		})
	}
	byStaff := func(name, suffix string) growing {
		return ofLines(name, func(s *growthShop, c harness.HeldCart) func() {
			return func() { s.call("GET", c.Path()+suffix, "", s.Office...) }
		})
	}

	return []growing{
		request("read", "GET", "", ""),
		request("add", "POST", "/line-items", `{"sku":"SKU-001500"}`),
		ofLine("set-quantity", "PATCH", `{"quantity":3}`),
		ofLine("remove", "DELETE", ""),
		request("patch", "PATCH", "", `{"note":"Ring twice"}`),
		request("code", "PUT", "/discount-codes/SPRING", ""),
		request("clear", "DELETE", "/line-items", ""),
		request("delete", "DELETE", "", ""),
		request("quote", "POST", "/quote", ""),
		byStaff("explain", "/explanation"),
		byStaff("obstacles", "/obstacles"),
		ofLines("events", func(s *growthShop, c harness.HeldCart) func() {
			return func() { s.readFirstEvent(c) }
		}),
		ofLines("merge", func(s *growthShop, c harness.HeldCart) func() {
			own := s.customer(rand.Text())
			s.operate(own, "add", 0, len(s.call("GET", c.Path(), "", c.As...).Cart.LineItems))
			return func() { s.call("POST", harness.MergePath, c.Merging(), own.As...) }
		}),
		ofLines("open", func(s *growthShop, c harness.HeldCart) func() {
			opening := s.opening(c)
			return func() { s.call("POST", c.Path()+"/checkout", "", opening...) }
		}),
		{"add-after-removals", "removals", 300, 8, func(s *growthShop, size int) func() {
			c := s.node.Guest("EUR")
			for i := 0; i < size; i += maxBatch {
				s.operate(c, "add", i%1500, i%1500+maxBatch)
				s.operate(c, "remove", i%1500, i%1500+maxBatch)
			}
			return func() { s.operate(c, "add", 0, 1) }
		}},
	}
}

func (s *growthShop) readFirstEvent(c harness.HeldCart) {
	request, err := http.NewRequestWithContext(s.b.Context(), "GET", s.node.API+c.Path()+"/events", nil)
	harness.NoError(s.b, err)
	request.Header.Set(c.As[0], c.As[1])
	response, err := http.DefaultClient.Do(request)
	harness.NoError(s.b, err)
	defer response.Body.Close()

	for stream, line := bufio.NewReader(response.Body), ""; !strings.HasPrefix(line, "data:"); {
		line, err = stream.ReadString('\n')
		harness.NoError(s.b, err)
	}
}

func onLongCheckouts() []growing {
	request := func(name, method, suffix, body string) growing {
		return growing{name, "lines", 99, 8, func(s *growthShop, size int) func() {
			path := s.open(s.guestWith(size))
			key := s.BackEnd
			if suffix == "/erase" {
				key = s.Office
			}
			return func() { s.call(method, path+suffix, body, key...) }
		}}
	}

	return []growing{
		request("read-checkout", "GET", "", ""),
		request("start-payment", "POST", "/payments", "{}"),
		request("complete", "POST", "/complete", "{}"),
		request("cancel", "POST", "/cancel", "{}"),
		request("erase-checkout", "POST", "/erase", "{}"),
		{"pay-and-settle", "lines", 99, 8, func(s *growthShop, size int) func() {
			if s.flags == nil {
				endpoint := harness.StartPaymentEndpoint(s.b)
				endpoint.Report("status", "paid")
				receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
				s.b.Cleanup(receiver.Close)
				s.flags = append(endpoint.Args(), "--webhook-url", receiver.URL)
			}
			c := s.guestWith(size)
			path := s.open(c)
			return func() {
				s.call("POST", path+"/pay", "{}", c.As...)
				s.call("POST", path+"/settle", "{}", c.As...)
			}
		}},
		{"failed-payments", "attempts", 5, 8, func(s *growthShop, size int) func() {
			path := s.open(s.guestWith(3))
			return func() {
				for attempt := range size {
					s.call("POST", path+"/payments", fmt.Sprintf(`{"reference":%q}`, rand.Text()), s.BackEnd...)
					s.call("POST", fmt.Sprintf("%s/payments/%d/fail", path, attempt+1), "{}", s.BackEnd...)
				}
			}
		}},
	}
}

const agentAPI = "/ucp/2026-08-25"

var asAgent = []string{"UCP-Agent", `profile="https://agent.example/profile"`}

func withLongRequests() []growing {
	request := func(name string, usual int, path, format, element string, headers ...string) growing {
		return growing{name, "products", usual, 40, func(s *growthShop, size int) func() {
			body := fmt.Sprintf(format, joined(size, func(i int) string { return fmt.Sprintf(element, growthSKU(i)) }))
			return func() { s.call("POST", path, body, headers...) }
		}}
	}
	query := func(name, path string, headers func(*growthShop) []string) growing {
		return growing{name, "products", 5, 40, func(s *growthShop, size int) func() {
			skus := joined(size, func(i int) string { return "sku=" + growthSKU(10*i+9) })
			return func() { s.call("GET", path+"?currency=EUR&"+strings.ReplaceAll(skus, ",", "&"), "", headers(s)...) }
		}}
	}

	return []growing{
		request("create", 20, "/v1/carts", `{"currency":"EUR","line_items":[%s]}`, `{"sku":%q}`),
		{"batch", "operations", 10, 40, func(s *growthShop, size int) func() {
			c := s.node.Guest("EUR")
			return func() { s.operate(c, "add", 0, size) }
		}},
		query("availability", "/v1/availability", func(*growthShop) []string { return nil }),
		request("agent-cart", 5, agentAPI+"/carts", `{"line_items":[%s]}`, `{"item":{"id":%q},"quantity":1}`, asAgent...),
		request("agent-lookup", 5, agentAPI+"/catalog/lookup", `{"ids":[%s]}`, "%q", asAgent...),
	}
}

const sharedEmail = "orders@company.example"

func onManyCarts() []growing {
	ofCarts := func(name string, prepare func(s *growthShop, size int) func()) growing {
		return growing{name, "carts", 1000, 1, func(s *growthShop, size int) func() {
			body := `{"currency":"EUR","line_items":[` + joined(5, func(i int) string { return fmt.Sprintf(`{"sku":%q}`, growthSKU(i)) }) + "]}"
			for range size {
				c := harness.HeldByGuest(s.call("POST", "/v1/carts", body))
				s.call("PATCH", c.Path(), fmt.Sprintf(`{"email":%q}`, sharedEmail), c.As...)
			}
			return prepare(s, size)
		}}
	}
	list := func(name, query string) growing {
		return ofCarts(name, func(s *growthShop, size int) func() {
			return func() { s.wantListed(size, "carts", "/v1/carts?limit=100"+query) }
		})
	}

	return []growing{
		list("list-carts", ""),
		list("list-carts-by-email", "&email="+sharedEmail),
		ofCarts("audit", func(s *growthShop, _ int) func() {
			return func() {
				s.command("audit", "--wait", "--rate", "1000000", "--admin", strings.TrimPrefix(s.node.Admin, "http://"))
			}
		}),
		ofCarts("vacuum", func(s *growthShop, _ int) func() {
			if s.database != nil {
				s.b.Skip("only for a data directory")
			}
			return func() {
				s.stop()
				s.command(append([]string{"vacuum"}, s.store...)...)
			}
		}),
		ofCarts("backup-and-restore", func(s *growthShop, _ int) func() {
			return func() {
				if s.database != nil { // pg_dump makes its backups, and the source of a restore is a database
					s.command("restore", s.database.URL, "--database-url", pgtest.New(s.b))
					return
				}

				backup := filepath.Join(s.b.TempDir(), "backup")
				s.command(append([]string{"backup", backup}, s.store...)...)
				s.command("restore", backup, "--data-dir", s.b.TempDir())
			}
		}),
	}
}

func onManyOrders() []growing {
	ofOrders := func(name string, cart func(*growthShop) harness.HeldCart, run func(s *growthShop, size int)) growing {
		return growing{name, "orders", 100, 1, func(s *growthShop, size int) func() {
			for range size {
				s.order(cart(s), sharedEmail)
			}
			return func() { run(s, size) }
		}}
	}
	guests := func(s *growthShop) harness.HeldCart { return s.node.Guest("EUR") }
	ada := func(s *growthShop) harness.HeldCart { return s.customer("ada") }
	list := func(query string) func(*growthShop, int) {
		return func(s *growthShop, size int) { s.wantListed(size, "checkouts", "/v1/checkouts?limit=50"+query) }
	}
	command := func(args ...string) func(*growthShop, int) {
		return func(s *growthShop, _ int) { s.command(args...) }
	}

	undelivered := func(s *growthShop) harness.HeldCart {
		if s.flags == nil {
			s.flags = harness.ReceiveWebhooks(s.b, func(*http.Request, []byte) int { return http.StatusInternalServerError })
			s.stop()
			s.start()
		}
		return guests(s)
	}

	return []growing{
		ofOrders("list-webhooks", undelivered, func(s *growthShop, _ int) {
			s.command(append([]string{"webhooks", "list"}, s.store...)...)
		}),
		ofOrders("list-tasks", undelivered, func(s *growthShop, _ int) { s.countListed("tasks", "/v1/tasks?limit=50") }),
		ofOrders("merge-customers", ada, func(s *growthShop, _ int) {
			s.call("POST", harness.CustomerPath("grace")+"/merge", `{"from_customer_id":"ada"}`, s.BackEnd...)
		}),
		ofOrders("list-checkouts", guests, list("")),
		ofOrders("list-checkouts-by-email", guests, list("&email="+sharedEmail)),
		ofOrders("list-checkouts-by-customer", ada, list("&customer_id=ada")),
		ofOrders("checkouts-as-csv", guests, command("checkouts", "list", "--csv")),
		ofOrders("export-customer", ada, command("customers", "export", "ada")),
		ofOrders("erase-customer", ada, command("customers", "erase", "ada")),
		ofOrders("export-guest", guests, command("guests", "export", sharedEmail, "--yes")),
		ofOrders("erase-guest", guests, command("guests", "erase", sharedEmail, "--yes")),
	}
}

func onManyProducts() []growing {
	check := func(format string) growing {
		return growing{"check-" + format, "products", 20_000, 1, func(s *growthShop, size int) func() {
			name := s.productsFile(format, size)
			return func() { s.command("products", "check", name) }
		}}
	}

	return []growing{
		check("csv"), check("jsonl"), check("xml"),
		{"list-sales-limits", "products", 20_000, 1, func(s *growthShop, size int) func() {
			s.products = s.productsFile("csv", size)
			return func() { s.command("holds", "list") }
		}},
		{"agent-search", "products", 20_000, 1, func(s *growthShop, size int) func() {
			s.products = s.productsFile("csv", size)
			return func() { s.call("POST", agentAPI+"/catalog/search", `{"query":"mug a"}`, asAgent...) }
		}},
	}
}
