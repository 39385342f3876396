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
type opening struct {
	shop *shop
	next atomic.Int64 // shopper
}

// run returns when all have one, or with the first reason why one has not.
func (o *opening) run(ctx context.Context, senders []*sender) error {
	all, ctx := errgroup.WithContext(ctx)
	for _, z := range senders {
		all.Go(func() error {
			for i := o.next.Add(1) - 1; i < int64(len(o.shop.shoppers)); i = o.next.Add(1) - 1 {
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
				if err := z.welcome(ctx, &o.shop.shoppers[i]); err != nil {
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
	openingAttempts = 20
	openingTimeouts = 3
)

// welcome gives a shopper its first cart. Nothing is measured yet, so it asks again: servers that fail now and then are worth a run.
func (s *sender) welcome(ctx context.Context, z *shopper) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		outcome, err := s.create(z, z.target)
		refused := strings.HasPrefix(outcome.Problem, "4")
		if err == nil || refused || attempt == openingAttempts || time.Since(began) >= openingTimeouts*s.Timeout || ctx.Err() != nil {
			return err
		}
	}
}

func (o *opening) Position() (done, all int64) {
	all = int64(len(o.shop.shoppers))
	return min(o.next.Load(), all), all
}

func (o *opening) Text() string {
	done, all := o.Position()
	return fmt.Sprintf("%s of %s carts created", display.Thousands(done), display.Thousands(all))
}

func (o *opening) Details() []string { return nil }
