//go:build release

package upgrade

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// TestUpgradeRollingShop takes a shop that the latest release's cartd init --shop has set up through an upgrade and a rollback,
// one node at a time, without editing its settings. Old and new nodes apply their own defaults meanwhile.
func TestUpgradeRollingShop(t *testing.T) {
	forLatestRelease(t, func(t *testing.T, release released.Release) {
		t.Run("one server", func(t *testing.T) {
			t.Parallel()
			testInitializedServer(t, release)
		})
		t.Run("region", func(t *testing.T) {
			t.Parallel()
			testInitializedRegion(t, release)
		})
		t.Run("region with only the required settings", func(t *testing.T) {
			t.Parallel()
			testInitializedRegion(t, release, "CARTD_MAX_QUEUE_DELAY")
		})
	})
}

func testInitializedServer(t *testing.T, release released.Release) {
	s := initShop(t, release, "--in-place")
	delete(s.settings, "CARTD_LISTEN") // the harness chooses the ports
	s.checkSettings()

	d := &standalone{t: t, args: s.flags()}
	s.nodes = d.run(release.Program(t))
	for _, step := range changesOf(t, release) {
		s.sellAcross(func() { s.nodes = d.run(step.to) })
	}
	s.wantAllSold()
}

// testInitializedRegion runs three nodes in three zones. It leaves the omitted variables to the nodes' defaults.
func testInitializedRegion(t *testing.T, release released.Release, omitted ...string) {
	url := pgtest.New(t)
	s := initShop(t, release, "--nodes", "127.0.0.1,127.0.0.2,127.0.0.3", "--proxy", "127.0.0.1", "--database-url", url)
	delete(s.settings, "CARTD_JOIN") // the harness chooses the ports
	for _, name := range omitted {
		delete(s.settings, name)
	}
	s.checkSettings()

	argsOf := func(node int) []string {
		return append(s.flags(), "--zone", fmt.Sprint("zone-", node), "--drain-time", "200ms")
	}
	r := mixedRegion{&harness.Cluster{T: t, URL: url, Key: s.settings["CARTD_CLUSTER_KEY_FILE"]}}
	for i := range 3 {
		r.Args = argsOf(i)
		r.Nodes = append(r.Nodes, r.LaunchProgram(release.Program(t), harness.FreeAddress(t)))
	}
	r.AwaitLinked()
	s.nodes = r.processes()

	for _, step := range changesOf(t, release) {
		for i := range r.Nodes {
			t.Logf("%s of node %d", step.name, i)
			s.sellAcross(func() {
				r.Args = argsOf(i)
				r.install(i, step.to)
				s.nodes = r.processes()
			})
			r.wantNoRejectedPayloads()
		}
	}
	s.wantAllSold()
}

// initializedShop is a shop with the files of cartd init --shop, and the back end that they require.
type initializedShop struct {
	*shop
	bank     *bank
	settings harness.Variables
	sold     []purchase
}

// initShop runs a release's cartd init --shop with further flags, and adds a product with a sales limit.
func initShop(t *testing.T, release released.Release, flags ...string) *initializedShop {
	t.Helper()
	s := &initializedShop{shop: &shop{t: t, inbox: newInbox(t)}, bank: startBank(t)}
	dir := filepath.Join(t.TempDir(), "setup")
	args := append([]string{"init", dir, "--shop", s.startBackEnd(), "--url", "https://carts.shop.example"}, flags...)
	runCommand(t, release.Program(t), args...)

	etc := filepath.Join(dir, "etc")
	s.settings = harness.ReadVariables(t, filepath.Join(etc, "cartd.env"))
	for name, value := range s.settings {
		if file, ok := strings.CutPrefix(value, "/etc/cartd/"); ok {
			s.settings[name] = filepath.Join(etc, file)
		}
	}
	const products = "sku,title,price,currency,sales_limit\nMUG,Mug,10.00,EUR,1000\n"
	harness.NoError(t, os.WriteFile(s.settings["CARTD_PRODUCTS"], []byte(products), 0o600))

	backEndKey := harness.ReadVariables(t, filepath.Join(dir, "backend.env"))["CARTD_API_KEY"]
	adminKey, _, _ := strings.Cut(filetest.Content(t, filepath.Join(dir, "admin.key")), "\n")
	s.Merchant = &harness.Merchant{
		BackEnd: []string{"Authorization", "Bearer " + backEndKey},
		Office:  []string{"Authorization", "Bearer " + adminKey},
	}
	return s
}

func runCommand(t *testing.T, program string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Env = harness.Environment()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}

// startBackEnd serves the shop's endpoints, and returns the shop's address.
func (s *initializedShop) startBackEnd() string {
	mux := http.NewServeMux()
	mux.HandleFunc("POST /cartd/payment", s.bank.serve)
	mux.HandleFunc("POST /cartd/quote", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"adjustments":[{"type":"shipping","label":"Standard","amount":%d}]}`, harness.ShopShipping)
	})
	mux.HandleFunc("POST /cartd/webhook", func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return // the sender has stopped
		}
		w.WriteHeader(s.inbox.receive(r, body))
	})

	server := httptest.NewServer(mux)
	s.t.Cleanup(server.Close)
	return server.URL
}

// flags returns the shop's settings, with the allowances that a test on a busy machine needs.
func (s *initializedShop) flags() []string {
	return slices.Concat(s.settings.Flags(), withoutDev, patientWithShop)
}

// checkSettings requires that this build's cartd check accepts the shop's settings.
func (s *initializedShop) checkSettings() {
	s.t.Helper()
	runCommand(s.t, currentProgram(s.t), append([]string{"check", "--offline"}, s.settings.Flags()...)...)
}

// sellAcross leaves purchases at each of their stages, calls restart, and finishes them. Successive requests go to different nodes.
func (s *initializedShop) sellAcross(restart func()) {
	s.t.Helper()
	var filled, opened, paying []purchase
	for first := range s.nodes {
		s.turn = first
		filled = append(filled, s.fillCart())
		opened = append(opened, s.openAsGuest(s.fillCart()))

		p := s.openAsGuest(s.fillCart())
		s.pay(p, "card", 1)
		paying = append(paying, p)
	}

	restart()

	for first, p := range filled {
		s.turn = first
		opened = append(opened, s.openAsGuest(p))
	}
	for _, p := range opened {
		s.pay(p, "card", 1)
		paying = append(paying, p)
	}
	for _, p := range paying {
		s.bank.charge(p, 1)
		s.settle(p)
		s.sold = append(s.sold, p)
	}
}

// fillCart begins a guest's purchase with two mugs, an email and an address. It has no checkout yet, and its opening holds
// the cart's context.
func (s *initializedShop) fillCart() purchase {
	s.t.Helper()
	c := s.node().Guest("EUR")
	added := s.node().Operate(c, "add", "MUG", 2)
	filled := s.succeed("PATCH", c.Path(), personalData, slices.Concat(contextOf(added), c.As)...)
	return purchase{cart: c, opening: contextOf(filled)}
}

// openAsGuest quotes the cart of a purchase from fillCart, and opens a checkout.
func (s *initializedShop) openAsGuest(p purchase) purchase {
	s.t.Helper()
	_, headers := s.node().Quote(p.cart, p.opening...)
	p.id = s.succeed("POST", p.cart.Path()+"/checkout", harness.ExpectedTotal(purchaseTotal), headers...).Cart.ID
	return p
}

// wantAllSold checks that every purchase is an order, and has reached the shop with its total and its address.
func (s *initializedShop) wantAllSold() {
	s.t.Helper()
	for _, p := range s.sold {
		s.bank.wantSold(s.shop, p, 1)
		if order := s.inbox.await(p.id); order.ShippingAddress == nil || order.Total.Amount != purchaseTotal {
			s.t.Errorf("the shop received %+v, want an address and a total of %d", order, purchaseTotal)
		}
	}

	limits := s.succeed("GET", "/v1/sales-limits", "", s.Office...)
	items := harness.Decode[struct{ Items []struct{ Sold int } }](s.t, limits).Items
	if want := 2 * len(s.sold); len(items) != 1 || items[0].Sold != want {
		s.t.Errorf("got the limits %s, want %d units sold", limits.Body, want)
	}
}
