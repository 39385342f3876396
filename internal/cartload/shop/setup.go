package shop

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"cartd/internal/cartload/display"
)

// setup is the phase before the first load, in which every shopper gets a cart.
type setup struct {
	shop *shop
	next atomic.Int64 // index of the next shopper
}

// run creates all shoppers' carts in parallel. It returns the first error.
func (o *setup) run(ctx context.Context, senders []*sender) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, snd := range senders {
		all.Go(func() error {
			for i := o.next.Add(1) - 1; i < int64(len(o.shop.shoppers)); i = o.next.Add(1) - 1 {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if err := snd.createFirstCart(ctx, &o.shop.shoppers[i]); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return all.Wait()
}

// Creating a first cart is limited to this many attempts, and to this multiple of the request timeout.
const (
	setupAttempts = 20
	setupTimeouts = 3
)

// createFirstCart creates a shopper's first cart. Unlike measured requests, it retries, so that a server with
// occasional failures can still be measured.
func (s *sender) createFirstCart(ctx context.Context, sh *shopper) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		outcome, err := s.create(sh, sh.target)
		refused := strings.HasPrefix(outcome.Problem, "4")
		givenUp := attempt == setupAttempts || time.Since(began) >= setupTimeouts*s.Timeout || ctx.Err() != nil
		if err == nil || refused || givenUp {
			return err
		}
	}
}

func (o *setup) Position() (done, all int64) {
	all = int64(len(o.shop.shoppers))
	return min(o.next.Load(), all), all
}

func (o *setup) Text() string {
	done, all := o.Position()
	return fmt.Sprintf("%s of %s carts created", display.Thousands(done), display.Thousands(all))
}

func (o *setup) Details() []string { return nil }
