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

// opening is the time in which every shopper gets a cart.
type setup struct {
	shop *shop
	next atomic.Int64 // shopper
}

// run returns when all have one, or with the first reason why one has not.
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

// A first cart is asked for so many times, and for so many timeouts, at most.
const (
	setupAttempts = 20
	setupTimeouts = 3
)

// welcome gives a shopper its first cart. Nothing is measured yet, so it asks again: servers that fail now and then are worth a run.
func (s *sender) createFirstCart(ctx context.Context, sh *shopper) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		outcome, err := s.create(sh, sh.target)
		refused := strings.HasPrefix(outcome.Problem, "4")
		if err == nil || refused || attempt == setupAttempts || time.Since(began) >= setupTimeouts*s.Timeout || ctx.Err() != nil {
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
