package sim

import (
	"context"
	"testing"
	"time"

	"cartd/cart"
)

// TestCartFromLaggingStandbyCatchesUp makes a restarted node read a cart from the standby, while it cannot hear the peers
// that have the newer state. The database stays down, and the shopper sends no context.
func TestCartFromLaggingStandbyCatchesUp(t *testing.T) {
	t.Setenv("NODES", "3")
	t.Setenv("LOG", "all")
	sum := simulateScript(t, "1", func(w *world) {
		w.addLaggingStandbys()
		w.bootAll()
		r := w.regions[0]

		guest := w.newGuest("guest")
		guest.add(r)
		w.sleep(2*standbyLag, nil)
		guest.add(r)
		w.sleep(3*time.Second, nil)

		// A node that has only replicated a cart's changes drops them once they are saved. A read makes it keep the cart.
		if lines := guest.linesAt(r.machines[0].process); lines != 2 {
			w.fail("convergence", "a peer shows %d lines before the outage, want 2", lines)
			return
		}

		restarted := r.machines[2]
		restarted.process.exit()
		w.boot(restarted)
		w.until(15*time.Second, w.healthy)
		w.sleep(6*time.Second, nil) // for the node to measure the standby's lag

		w.breakDatabase(r.database)
		w.sleep(outageGrace, nil)
		w.network.blocked[0][2], w.network.blocked[1][2] = true, true
		guest.linesAt(restarted.process)
		w.network.blocked[0][2], w.network.blocked[1][2] = false, false

		const limit = 30 * time.Second
		for deadline := w.now + limit; guest.linesAt(restarted.process) != 2; w.sleep(2*time.Second, nil) {
			if w.now > deadline {
				w.fail("convergence", "the node still shows the standby's cart after %v", limit)
				return
			}
		}
	})
	if sum["lagging standby reads"] == 0 {
		t.Error("no node read an old cart from the standby")
	}
}

// linesAt reads the visitor's cart at n without a context. It returns the number of lines, or 0 if the read fails.
func (v *visitor) linesAt(n *node) (lines int) {
	err := v.world.runRequest(n, func(ctx context.Context, s *cart.Service) error {
		state, err := s.Read(ctx, v.id, v.access, nil)
		if err == nil {
			lines = len(state.Lines)
		}
		return err
	})
	v.world.trace("%s reads %d lines at %s: %v", v.name, lines, n.name(), err)
	return lines
}
