//go:build release

package upgrade

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
)

// agentStoriesOf returns a release's stories that need the flags of agentArgs.
func agentStoriesOf(release released.Release) []story {
	all := []story{(*shop).agentLinkIsClaimedLater, (*shop).agentAndGuestShareACart, (*shop).guestBuysAgentCart}
	if slices.Contains(released.Since(released.Twelfth), release) {
		all = append(all, (*shop).agentKeepsStatelessMCP)
	}
	return all
}

func agentArgs(t *testing.T) []string {
	products := filetest.New(t, "sku,title,price,currency\nMUG,Mug,10.00,EUR\nTEE,Tee,25.00,EUR\n")
	return []string{
		"--products", products,
		"--ucp-url", "http://127.0.0.1", "--ucp-cart-url", "http://127.0.0.1/cart#cartd={code}", "--ucp-currency", "EUR",
	}
}

// agentLinkIsClaimedLater checks that the next release accepts an agent's link, and that no later one gives the cart away again.
func (s *shop) agentLinkIsClaimedLater() func() {
	agent := s.newAgentCart()
	claim := sync.OnceValue(func() harness.HeldCart { return s.claim(agent) })
	return func() {
		s.awaitQuantities(claim(), harness.Quantities{"MUG": 2})
		if again := s.handOff(agent); again.Cart.Token != "" {
			s.t.Errorf("a second claim got %s, want no token", again.Body)
		}
	}
}

// agentAndGuestShareACart checks that an agent's update at the next release keeps the guest's line, and hides the guest's email.
func (s *shop) agentAndGuestShareACart() func() {
	agent := s.newAgentCart()
	c := s.claim(agent)
	filled := s.node().Insist("PATCH", c.Path(), personalData, c.As...)
	s.node().Operate(c, "add", "TEE", 1, contextOf(filled)...)
	return sync.OnceFunc(func() {
		updated := s.askForMugs("PUT", agent.path(), 3)
		if strings.Contains(string(updated.Body), "ada@shop.example") {
			s.t.Errorf("the agent has read the guest's email: %s", updated.Body)
		}
		s.awaitQuantities(c, harness.Quantities{"MUG": 3, "TEE": 1})
	})
}

// guestBuysAgentCart checks that the claimed token still reads the order, and that the agent does not bring back the sold mugs.
func (s *shop) guestBuysAgentCart() func() {
	agent := s.newAgentCart()
	c := s.claim(agent)
	filled := s.node().Insist("PATCH", c.Path(), personalData, c.As...)
	opened := s.succeed("POST", c.Path()+"/checkout", opening, append(contextOf(filled), s.BackEnd...)...)
	p := purchase{id: opened.Cart.ID, cart: c}
	s.payOnSecondAttempt(p)
	s.awaitQuantities(c, nil)
	update := sync.OnceFunc(func() { s.askForMugs("PUT", agent.path(), 3) })
	return func() {
		s.succeed("GET", p.path(), "", c.As...)
		update()
		s.awaitQuantities(c, harness.Quantities{"MUG": 1})
	}
}

// agentKeepsStatelessMCP checks that the next release still offers MCP 2026-07-28, and serves a cart that was created with it.
func (s *shop) agentKeepsStatelessMCP() func() {
	created := s.callTool("create_cart", `"cart":{"line_items":[{"item":{"id":"MUG"},"quantity":2}]}`)
	return func() {
		harness.Await(s.t, "the nodes offer MCP "+statelessMCP, func() bool {
			return strings.Contains(string(s.callMCP("server/discover", "", "").Body), statelessMCP)
		})

		got := s.callTool("get_cart", fmt.Sprintf(`"id":%q`, created.ID))
		if len(got.LineItems) != 1 || got.LineItems[0].Quantity != 2 {
			s.t.Errorf("got the cart %+v, want two mugs", got)
		}
	}
}

const statelessMCP = "2026-07-28"

// callMCP sends a request of the stateless version of MCP. params is empty, or has JSON members that each end in a comma.
func (s *shop) callMCP(method, tool, params string) harness.Response {
	s.t.Helper()
	const meta = `{"io.modelcontextprotocol/protocolVersion":"` + statelessMCP + `","io.modelcontextprotocol/clientCapabilities":{}}`
	body := fmt.Sprintf(`{"jsonrpc":"2.0","id":"1","method":%q,"params":{%s"_meta":%s}}`, method, params, meta)
	return s.succeed("POST", "/ucp/2026-08-25/mcp", body, "MCP-Protocol-Version", statelessMCP, "Mcp-Method", method, "Mcp-Name", tool)
}

// toolCart is the cart in the result of an MCP tool.
type toolCart struct {
	ID        string
	LineItems []struct{ Quantity int } `json:"line_items"`
}

// callTool calls an MCP tool that returns a cart. arguments has JSON members.
func (s *shop) callTool(tool, arguments string) toolCart {
	s.t.Helper()
	const meta = `{"ucp-agent":{"profile":"http://127.0.0.1/agent.json"}}`
	a := s.callMCP("tools/call", tool, fmt.Sprintf(`"name":%q,"arguments":{"meta":%s,%s},`, tool, meta, arguments))

	type result struct{ StructuredContent toolCart }
	c := harness.Decode[struct{ Result result }](s.t, a).Result.StructuredContent
	if c.ID == "" { // MCP reports errors with status 200
		s.t.Fatalf("%s: %s", tool, a.Body)
	}
	return c
}

const agentCarts = "/ucp/2026-08-25/carts"

// agentCart is a cart as its agent knows it. The agent's link for the shopper has the same id and key.
type agentCart struct{ id, key string }

func (c agentCart) path() string { return agentCarts + "/cart_" + c.id + "." + c.key }

// newAgentCart has an agent create a cart with two mugs.
func (s *shop) newAgentCart() agentCart {
	s.t.Helper()
	created := s.askForMugs("POST", agentCarts, 2)
	id, key, _ := strings.Cut(strings.TrimPrefix(created.Cart.ID, "cart_"), ".")
	return agentCart{id: id, key: key}
}

// askForMugs sends an agent's request whose only line is the given number of mugs.
func (s *shop) askForMugs(method, path string, quantity int) harness.Response {
	s.t.Helper()
	body := fmt.Sprintf(`{"line_items":[{"item":{"id":"MUG"},"quantity":%d}]}`, quantity)
	a := s.succeed(method, path, body, "UCP-Agent", `profile="http://127.0.0.1/agent.json"`)
	if a.Cart.ID == "" { // UCP reports errors with status 200
		s.t.Fatalf("%s %s: %s", method, path, a.Body)
	}
	return a
}

func (s *shop) handOff(c agentCart) harness.Response {
	s.t.Helper()
	return s.succeed("POST", "/v1/carts/"+c.id+"/handoff", fmt.Sprintf(`{"key":%q,"claim":true}`, c.key))
}

// claim takes over a new cart of an agent as a guest, and waits until every node accepts the guest's token.
func (s *shop) claim(c agentCart) harness.HeldCart {
	s.t.Helper()
	claimed := harness.HeldCart{ID: c.id, As: []string{"Cart-Token", s.handOff(c).Cart.Token}}
	s.awaitQuantities(claimed, harness.Quantities{"MUG": 2})
	return claimed
}
