//go:build e2e

package browser

import (
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// agentShop returns the flags of a node for the shop in pay-shop.js, and the environment of its tests. The node must listen
// on the address at.
func agentShop(t *testing.T, at string) (args, env []string) {
	t.Helper()
	const (
		issuer    = "https://login.shop.example/"
		jwtSecret = "a secret that only these tests use"
		products  = "sku,title,price,currency\nMUG,Stoneware mug,14.00,EUR\nTEA,Green tea,6.00,EUR\nLAMP,Brass lamp,45.00,EUR\n"
	)
	readSources(t)
	shop := "http://" + harness.FreeAddress(t)
	args = []string{
		"--products", filetest.New(t, products), "--cors-origin", shop, "--rate-limit", "0",
		"--quote-url", shop + "/quote", "--payment-url", shop + "/payment", "--quote-timeout", "10s", "--ledger-timeout", "10s",
		"--webhook-url", shop + "/webhook", "--webhook-secret-file", filetest.New(t, harness.NewWebhookSecret()),
		"--ucp-url", "http://" + at, "--ucp-cart-url", shop + "/cart#cartd={code}", "--ucp-currency", "EUR", "--ucp-catalog",
		"--jwt-secret-file", filetest.New(t, jwtSecret), "--jwt-issuer", issuer, "--jwt-audience", "cartd",
		"--customer-key-file", harness.NewKey(t),
	}
	return args, []string{"CARTD_URL=" + shop, "CHROMIUM=" + findChromium(t), "CARTD_JWT_ISSUER=" + issuer, "CARTD_JWT_SECRET=" + jwtSecret}
}

// TestHandoff tests data-handoff.
func TestHandoff(t *testing.T) {
	cartd, _ := harness.Build(t)
	at := harness.FreeAddress(t)
	args, env := agentShop(t, at)
	node := start(t, cartd, append([]string{"serve", "--listen", at, "--admin-listen", "127.0.0.1:0", "--data-dir", t.TempDir()}, args...)...)
	runTests(t, "handoff", append(env, "NODE_URL="+node)...)
}

// TestAgentClients lets Shopify's client of UCP and the official client of MCP fill carts on three nodes, and pays for them.
func TestAgentClients(t *testing.T) {
	testutil.SkipUnlessRelease(t)
	at := harness.FreeAddress(t)
	args, env := agentShop(t, at)
	args = append(args, "--dev=false", "--replicas", "2")
	c := harness.NewCluster(t, 2, pgtest.New(t), args...)
	c.Args = append(c.Args, "--listen", at)
	c.Nodes = append(c.Nodes, c.Launch())
	c.AwaitLinked()
	var nodes []string
	for _, n := range c.Nodes {
		nodes = append(nodes, n.API)
	}
	runTests(t, "agents/clients", append(env,
		"NODE_URL="+nodes[0], "NODE_URLS="+strings.Join(nodes, " "), "UCP_HOME="+t.TempDir())...)
}
