package handbook

import (
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/handbook"
)

// newServer starts the node of docs/one-server.md, without a proxy.
func newServer(t *testing.T, o *handbook.Operator) *machine {
	t.Helper()
	m := newMachine(t, o)
	m.write(filepath.Join(o.Dir, "products.csv"), limitedProducts)
	o.Section("Start the node").Run("cartd init")
	return m
}

// agentsWith returns a scenario that turns on agents as docs/agents.md says. serveHTTPS adds that page's route to the shop's site.
func agentsWith(serveHTTPS func(*machine)) func(*testing.T, *handbook.Operator) {
	return func(t *testing.T, o *handbook.Operator) {
		m := newServer(t, o)
		m.write(filepath.Join(o.Dir, "agents.env"), o.Section("Turn it on").Block("CARTD_UCP_URL"))
		o.Start("cat agents.env >> /etc/cartd/cartd.env; systemctl stop cartd; systemctl start cartd").Succeeds()
		serveHTTPS(m)

		const endpoint = cartsURL + "/ucp/2026-08-25"
		if profile := o.Start("curl -fsS " + shopURL + "/.well-known/ucp").Succeeds(); !strings.Contains(profile, endpoint) {
			t.Errorf("the shop's profile does not name %s: %s", endpoint, profile)
		}
		cart := o.Start("curl -fsS " + endpoint + `/carts -H 'UCP-Agent: profile="https://agent.example/profile"' ` +
			`--json '{"line_items":[{"item":{"id":"MUG"},"quantity":1}]}'`).Succeeds()
		if !strings.Contains(cart, shopURL+"/cart#cartd=") {
			t.Errorf("the agent's cart has no link to the cart page: %s", cart)
		}
	}
}

// limitTotalTraffic uses the nginx file of docs/overload.md, with a limit that the test can reach.
func limitTotalTraffic(t *testing.T, o *handbook.Operator) {
	const burst = 5
	m := newServer(t, o)
	lower := strings.NewReplacer("rate=1000r/s", "rate=1r/m", "burst=1000", "burst=5")
	m.write("/etc/nginx/conf.d/cartd-limit.conf", lower.Replace(o.Section("Limit the total traffic").Block("limit_req")))
	serveWithNginx(m)
	startBackEnd(t, o)

	statusOf := func(url string) string {
		return o.Start("curl -s -o /dev/null -w '%{http_code}' " + url).Succeeds()
	}
	for range burst + 1 {
		statusOf(cartsURL + "/readyz")
	}
	for url, wantLimited := range map[string]bool{
		cartsURL + "/v1/carts/any":     true,
		cartsURL + "/v1/checkouts/any": false,
		shopURL:                        false,
	} {
		status := statusOf(url)
		if limited := status == "503"; limited != wantLimited {
			t.Errorf("%s has status %s, want limited to be %t", url, status, wantLimited)
		}
	}
}
