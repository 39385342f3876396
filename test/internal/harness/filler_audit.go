package harness

import (
	"context"
	"fmt"
	"net/http"

	"cartd/internal/base/retry"
)

// Audit reads every cart from one of the nodes, and returns an error unless the cart has each acknowledged line once, and
// no line that was refused with [MemoryFull]. A cart that differs is read again from the same node until ctx is done. No
// write may be in progress.
func (f *Filler) Audit(ctx context.Context, nodes []string) error {
	carts := f.allCarts()
	correct := make([]bool, len(carts))
	check := func(i int) error {
		if correct[i] {
			return nil
		}
		err := f.auditCart(ctx, nodes[i%len(nodes)], carts[i])
		correct[i] = err == nil
		return err
	}

	finding := forEachIndex(len(carts), check)
	for finding != nil && retry.Sleep(ctx, fillerRetryDelay) {
		err := forEachIndex(len(carts), check)
		interrupted := err != nil && ctx.Err() != nil
		if !interrupted {
			finding = err
		}
	}
	if finding == nil {
		return nil
	}

	wrong := 0
	for _, ok := range correct {
		if !ok {
			wrong++
		}
	}
	return fmt.Errorf("%d of %d carts are wrong, such as %w", wrong, len(carts), finding)
}

func (f *Filler) auditCart(ctx context.Context, node string, cart *filledCart) error {
	url := node + cart.path
	a, err := f.send(ctx, "GET", url, "", http.Header{})
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return fmt.Errorf("%s: got %d %s", url, a.Status, a.Body)
	}

	if err := compareLines(cart.lines, a.Quantities()); err != nil {
		return fmt.Errorf("%s: %w", url, err)
	}
	return nil
}
