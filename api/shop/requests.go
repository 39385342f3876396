package shop

import (
	"context"
	"errors"
	"net/http"

	"cartd/api/client"
)

var errNotCartd = errors.New("shop: the response is not from cartd; check Payments.URL")

// read updates c.checkout.
func (c *collector) read(ctx context.Context) error {
	response, err := c.carts.GetCheckoutWithResponse(ctx, c.id)
	if err != nil {
		return err
	}
	return c.update(response.JSON200)
}

func (c *collector) update(checkout *client.Checkout) error {
	if checkout == nil || checkout.ID != c.id {
		return errNotCartd
	}
	c.checkout = checkout
	return nil
}

// start starts an attempt, or finds the pending one.
func (c *collector) start(ctx context.Context) error {
	response, err := c.carts.StartPaymentWithResponse(ctx, c.id)
	if err != nil {
		return err
	}
	attempt := response.JSON201
	if attempt == nil {
		attempt = response.JSON200
	}
	if attempt == nil {
		return errNotCartd
	}
	c.checkout.Payment = &client.Payment{
		Attempt: attempt.Attempt, State: attempt.State, IdempotencyKey: &attempt.IdempotencyKey, Reference: attempt.Reference,
		StartedAt: orZero(attempt.StartedAt), Managed: attempt.Managed,
	}
	return nil
}

// fail fails the pending attempt, which p belongs to, and updates c.checkout.
func (c *collector) fail(ctx context.Context, p Payment) error {
	response, err := c.carts.FailPaymentWithResponse(ctx, c.id, p.Attempt)
	if err != nil {
		return err
	}
	if orZero(response.JSON200).State != client.PaymentStateFailed {
		return c.read(ctx) // the checkout was closed meanwhile, perhaps by an earlier attempt's late payment
	}
	if orZero(c.checkout.Payment).Attempt == p.Attempt {
		c.checkout.Payment.State = client.PaymentStateFailed
	}
	return nil
}

// complete completes the checkout. attempt is nil for a total of zero.
func (c *collector) complete(ctx context.Context, attempt *int) error {
	body := client.CheckoutCompletion{Attempt: attempt}
	if c.OrderID != nil {
		id, err := c.OrderID(ctx, c.checkout)
		if err != nil {
			return err
		}
		body.OrderID = &id
	}
	return c.sendCompletion(ctx, body)
}

func (c *collector) sendCompletion(ctx context.Context, body client.CheckoutCompletion) error {
	response, err := c.carts.CompleteCheckoutWithResponse(ctx, c.id, body)
	if err != nil {
		return err
	}
	return c.update(response.JSON200)
}

// conflictIn returns the problem in err if its status is 409, and nil otherwise.
func conflictIn(err error) *client.Problem {
	if p, ok := errors.AsType[*client.Problem](err); ok && p.Status == http.StatusConflict {
		return p
	}
	return nil
}

func orZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}
