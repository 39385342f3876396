//go:build e2e

package partition

import "github.com/anishathalye/porcupine"

const rushLimit = 3

// rushDemands is the quantity that each shopper of a rush wants.
var rushDemands = [...]int{1, 1, 2, 2, 3, 1}

// holdCall is a request of a rush, together with its outcome.
type holdCall struct {
	verb          string
	shopper       int
	outcome       string
	attempt       int // that was started or failed
	sold, pending int // in a response to "usage"
}

// holdsModel is the sequential specification of checkouts that share only a key.
var holdsModel = porcupine.Model{
	Init: func() any { return holders{} },
	Step: func(state, call, _ any) (bool, any) {
		s, c := state.(holders), call.(holdCall)
		want := s.apply(c)
		return c == want || c.outcome == unknown, s
	},
}

// holders has the checkout of each shopper.
type holders [len(rushDemands)]struct {
	state    string // "open", "pending", "completed" or "cancelled"
	attempts int
}

func (s *holders) quantity(state string) (sum int) {
	for i, h := range s {
		if h.state == state {
			sum += rushDemands[i]
		}
	}
	return sum
}

// apply executes c, and returns it with the outcome that it must have.
func (s *holders) apply(c holdCall) holdCall {
	h := &s[c.shopper]
	sold, pending := s.quantity("completed"), s.quantity("pending")
	fits := h.state == "pending" || sold+pending+rushDemands[c.shopper] <= rushLimit
	closed := h.state == "completed" || h.state == "cancelled"
	switch {
	case c.verb == "usage":
		c.outcome, c.sold, c.pending = "", sold, pending
	case c.verb == "open" && fits:
		h.state, c.outcome = "open", "open"
	case c.verb == "open":
		c.outcome = "checkout-conflict"
	case c.verb == "complete" && h.state == "completed":
		c.outcome = "completed"
	case closed:
		c.outcome = "checkout-closed"
	case c.verb == "cancel":
		h.state, c.outcome = "cancelled", "cancelled"
	case c.verb == "fail":
		h.state, c.outcome = "open", "failed"
	case !fits:
		c.outcome = "hold-unavailable"
	case c.verb == "complete":
		h.state, c.outcome = "completed", "completed"
	default:
		if h.state != "pending" {
			h.attempts++
		}
		h.state, c.outcome = "pending", "pending"
		c.attempt = h.attempts
	}
	return c
}
