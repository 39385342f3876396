package launch

import (
	"context"
	"math/rand/v2"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/cartclient"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

// RunGuests sends the visits of [Options.Elements] without a sales limit or an API key. Each guest adds two of skus. Buyers pay
// through the shop's payment endpoint, so that must be simulated. They give up o.RetryFor after the form's last field.
func RunGuests(ctx context.Context, servers endpoint.Servers, o Options, skus []string) *result.Launch {
	o.Elements = true
	o.Clients = o.Shoppers // nobody waits for a client, so none is released
	c := newCrowd(servers, o)
	c.tally.start(&o, servers.Targets())
	c.arrive(ctx, func(s *shopper) {
		refused := s.visit(ctx, skus[rand.IntN(len(skus))], skus[rand.IntN(len(skus))])
		if refused == nil && s.buys {
			refused = s.order(ctx)
		}
		if refused != nil {
			s.tally.refused(s.step, refused)
		}
	})
	return c.tally.finish()
}

// order takes a buyer from the filled form to the paid order.
func (s *shopper) order(ctx context.Context) *refusal {
	ctx, cancel := context.WithTimeout(ctx, s.RetryFor)
	defer cancel()
	id, refused := s.openCheckout(ctx)
	for s.triesAgain(refused) && retry.Sleep(ctx, cartclient.Jitter(tryAgainAfter)) {
		id, refused = s.openCheckout(ctx)
	}
	if refused != nil {
		return refused
	}
	if refused := s.do(ctx, stepAttempt, "POST", checkoutPath(id)+"/pay", nil, nil); refused != nil {
		return refused
	}
	for retry.Sleep(ctx, s.PayTime) {
		var settled struct{ Checkout struct{ State string } }
		if refused := s.do(ctx, stepCompletion, "POST", checkoutPath(id)+"/settle", nil, &settled); refused != nil {
			return refused
		}
		if settled.Checkout.State == "completed" {
			s.tally.sold()
			return nil
		}
	}
	return interrupted
}
