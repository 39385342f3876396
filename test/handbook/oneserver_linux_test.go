package handbook

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	shopHost       = "shop.example"
	cartsHost      = "carts.shop.example"
	shopURL        = "https://" + shopHost
	cartsURL       = "https://" + cartsHost
	backEndAddress = "127.0.0.1:3000"

	limitedProducts = "sku,title,price,currency,sales_limit\nMUG,Enamel mug,14.00,EUR,\nPRINT,Signed print,90.00,EUR,1\n"
)

func TestHandbookOneServer(t *testing.T) {
	t.Parallel()
	common := []string{"Start the node", "Connect your back end", "Make a test purchase", "Back up", "Restore on an empty machine"}
	scenarios := []handbook.Scenario{
		{Name: "caddy", Sections: append([]string{"With Caddy"}, common...), Run: oneServerWith(serveWithCaddy)},
		{Name: "nginx", Sections: append([]string{"With nginx"}, common...), Run: oneServerWith(serveWithNginx)},
		{Name: "heartbeat", Sections: []string{"Hear of problems"}, Run: hearOfProblems},
		{Name: "agents-caddy", Run: agentsWith(serveWithCaddy)},
		{Name: "agents-nginx", Run: agentsWith(serveWithNginx)},
		{Name: "crowd-caddy", Run: crowdWith(serveWithCaddy)},
		{Name: "crowd-nginx", Run: crowdWith(serveWithNginx)},
		{Name: "traffic-limit", Run: limitTotalTraffic},
	}
	page := readPage(t, "one-server.md")
	page.Covered(t, scenarios...)
	kept := regexp.MustCompile(`KEEP_BACKUPS=(\d+)`).FindStringSubmatch(testutil.ReadFile(t, "deploy/package/cartd-backup.service"))[1]
	readPage(t, "backup.md").Says(t, "Backing up a data directory", "newest "+kept)
	followIsolated(t, readPage(t, "one-server.md", "agents.md", "overload.md"), scenarios...)
}

func TestHandbookCluster(t *testing.T) {
	t.Parallel()
	nodes := handbook.Scenario{Name: "nodes", Sections: []string{"Start the nodes"}, Run: deployCluster}
	proxy := handbook.Scenario{Name: "haproxy", Sections: []string{"Serve HTTPS with HAProxy"}, Run: clusterWithHAProxy}
	page := readPage(t, "cluster.md")
	page.Covered(t, nodes, proxy)
	t.Run(nodes.Name, func(t *testing.T) {
		testutil.SkipUnlessRelease(t)
		t.Parallel()
		harness.Build(t)
		page.Follow(t, nodes, harness.Dir())
	})
	followIsolated(t, page, proxy)
}

// followIsolated runs each scenario in namespaces of its own, in the release tier.
func followIsolated(t *testing.T, page *handbook.Page, scenarios ...handbook.Scenario) {
	t.Helper()
	for _, s := range scenarios {
		t.Run(s.Name, func(t *testing.T) {
			testutil.SkipUnlessRelease(t)
			t.Parallel()
			if !isIsolated() {
				rerunIsolated(t)
				return
			}
			harness.Build(t)
			harness.NoError(t, os.Chmod(harness.Dir(), 0o755)) // the node runs as another user
			page.Follow(t, s, harness.Dir())
		})
	}
}

// oneServerWith returns a scenario that follows the whole page. serveHTTPS follows the section of one proxy.
func oneServerWith(serveHTTPS func(*machine)) func(*testing.T, *handbook.Operator) {
	return func(t *testing.T, o *handbook.Operator) {
		m := newMachine(t, o)
		m.write(filepath.Join(o.Dir, "products.csv"), limitedProducts)
		wantPrintedStepsOnPage(t, "docs/one-server.md", o.Section("Start the node").Run("cartd init"))
		serveHTTPS(m)
		orders := startBackEnd(t, o)
		o.Section("Connect your back end").Run("cartd check")

		output := o.Section("Make a test purchase").Run("cartd status")
		if !regexp.MustCompile(`(?m)^ok\b`).MatchString(output) || strings.Contains(output, "--trusted-proxy") {
			t.Errorf("the status is not ok, or has a note:\n%s", output)
		}
		var order client.Checkout
		harness.Await(t, "the back end receives the order", func() bool {
			received, ok := orders.Load("test")
			order, _ = received.(client.Checkout)
			return ok
		})
		if want := int64(harness.ShopPrice + harness.ShopShipping); order.Total.Amount != want {
			t.Errorf("the order's total is %d, want %d with the back end's shipping", order.Total.Amount, want)
		}

		s := newStorefront(m)
		s.wantProxyWorks()
		s.wantLimitOfOne()
		ada := s.customer("ada")
		cart := "/v1/carts/" + ada.expect(http.StatusOK, "GET", "/v1/me/cart?currency=EUR", "").Cart.ID
		ada.expect(http.StatusOK, "POST", cart+"/line-items", `{"sku":"MUG","quantity":3}`)

		o.Section("Back up").Run("systemctl")
		o.Section("Back up").Run("sudo tar")
		m.replace()
		o.Section("Restore on an empty machine").Run("cartd restore")
		serveHTTPS(m)

		if got := s.customer("ada").expect(http.StatusOK, "GET", "/v1/me/cart?currency=EUR", ""); got.Cart.TotalQuantity != 3 {
			t.Errorf("the customer's cart was not restored: %s", got.Body)
		}
		if got := s.backEnd().expect(http.StatusOK, "GET", "/v1/checkouts/"+order.ID, ""); !strings.Contains(string(got.Body), `"order_id":"test"`) {
			t.Errorf("the order was not restored: %s", got.Body)
		}
		s.wantSoldOut()
	}
}

// printedCommand matches a command in the output of cartd init that needs root.
var printedCommand = regexp.MustCompile(`(?m)^  (sudo .*)$`)

func wantPrintedStepsOnPage(t *testing.T, page, output string) {
	t.Helper()
	commands := printedCommand.FindAllStringSubmatch(output, -1)
	if len(commands) == 0 {
		t.Errorf("cartd init printed no steps:\n%s", output)
	}
	for _, command := range commands {
		if !strings.Contains(testutil.ReadFile(t, page), "\n"+command[1]+"\n") {
			t.Errorf("cartd init prints a step that the page lacks: %s", command[1])
		}
	}
}

// serveWithCaddy adds cartd to a Caddy that already serves the shop. Caddy's certificates come from the machine's
// authority instead of ACME.
func serveWithCaddy(m *machine) {
	m.write("/etc/caddy/root.crt", m.authority.certificate)
	m.write("/etc/caddy/root.key", m.authority.key)
	m.write("/etc/caddy/Caddyfile", fmt.Sprintf(`{
	local_certs
	skip_install_trust
	pki {
		ca local {
			root {
				cert /etc/caddy/root.crt
				key /etc/caddy/root.key
			}
		}
	}
}
%s {
	%s
	reverse_proxy %s
}`, shopHost, m.o.Section("Turn it on").Block("reverse_proxy"), backEndAddress))
	m.o.Section("With Caddy").Run("Caddyfile")
	harness.Await(m.t, "Caddy has the shop's certificate", func() bool {
		_, code := m.o.Start("curl -s " + shopURL).Wait()
		return code == 0
	})
}

// serveWithNginx adds cartd to Debian's configuration of nginx, which already serves the shop as its default site.
func serveWithNginx(m *machine) {
	issue := func(host string) {
		certificate, key := m.authority.issue(m.t, host)
		m.write("/etc/letsencrypt/live/"+host+"/fullchain.pem", certificate)
		m.write("/etc/letsencrypt/live/"+host+"/privkey.pem", key)
	}
	issue(shopHost)
	m.write("/etc/nginx/sites-enabled/shop", fmt.Sprintf(`server {
	listen 443 ssl default_server;
	ssl_certificate /etc/letsencrypt/live/%[1]s/fullchain.pem;
	ssl_certificate_key /etc/letsencrypt/live/%[1]s/privkey.pem;
	location / { proxy_pass http://%s; }
	%s
}`, shopHost, backEndAddress, m.o.Section("Turn it on").Block("proxy_pass")))
	m.o.StandIn("certbot", func(args ...string) error {
		if !strings.Contains(strings.Join(args, " "), "-d "+cartsHost+" ") {
			return errors.New("the certificate is not for cartd's host")
		}
		issue(cartsHost)
		return nil
	})
	m.o.Section("With nginx").Run("nginx.conf")
}

// startBackEnd serves the shop's endpoints behind the machine's proxy. It returns the paid orders by their order id.
func startBackEnd(t *testing.T, o *handbook.Operator) *sync.Map {
	t.Helper()
	handler, orders := newBackEnd(t, o)
	listener, err := net.Listen("tcp", backEndAddress)
	harness.NoError(t, err)
	server := &http.Server{Handler: handler}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(listener) }) // it ends with ErrServerClosed
	t.Cleanup(func() {
		server.Close()
		serving.Wait()
	})
	return orders
}

// clusterWithHAProxy installs a cluster of one node, and puts the proxy that cartd init writes in front of it.
func clusterWithHAProxy(t *testing.T, o *handbook.Operator) {
	m := newMachine(t, o)
	m.write(filepath.Join(o.Dir, "products.csv"), limitedProducts)
	database := pgtest.Start(t)
	harness.NoError(t, os.Chmod(database.Dir(), 0o755)) // the node connects to the socket there as another user
	steps := o.Start(fmt.Sprintf("cartd init --shop %s --url %s --no-quote --nodes 127.0.0.7 --proxy 127.0.0.1 --database-url '%s'",
		shopURL, cartsURL, database.URL)).Succeeds()
	o.Start(`systemd-sysusers
install -g cartd -m 640 -t /etc/cartd products.csv cartd-setup/etc/* cartd-setup/127.0.0.7/*
systemctl enable --now cartd`).Succeeds()
	certificate, key := m.authority.issue(t, cartsHost)
	pemFile := regexp.MustCompile(`/etc/haproxy/\S+\.pem`).FindString(steps)
	m.write(pemFile, certificate+key)
	wantPrintedStepsOnPage(t, "docs/cluster.md", steps)
	section := o.Section("Serve HTTPS with HAProxy")
	section.Says(pemFile)
	section.Run("haproxy.cfg")
	s := newStorefront(m)
	s.wantSeparateLimits()
	s.wantLiveStream()
	s.wantLimitOfOne()
}
