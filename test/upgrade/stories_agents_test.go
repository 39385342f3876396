//go:build release

package upgrade

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

// agentStories need the flags of agentArgs.
var agentStories = []story{
	(*shop).agentLinkIsClaimedLater,
	(*shop).agentAndGuestShareACart,
	(*shop).guestBuysAgentCart,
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
