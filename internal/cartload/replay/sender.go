package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"cartd/api"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

// invoiceSender sends invoices as carts, one request at a time. A rejected row changes nothing, so the sender continues
// with the next row. After an unacknowledged row the cart's contents are unknown, so the sender gives that cart up.
type invoiceSender struct {
	*Replay
	invoice invoice
	row     int         // index of the next row
	cart    *cartHandle // the current invoice's cart; nil until it is created
}

func (c *invoiceSender) do(ctx context.Context) driver.Outcome {
	if c.cart == nil {
		inv, ok := c.next()
		if !ok {
			return driver.Outcome{End: true}
		}
		c.invoice, c.row = inv, 0
		cart, err := c.client.create(ctx, c.entryRegion(inv.country).Targets)
		c.cart = cart
		return c.settle(result.Create, err)
	}
	row := c.invoice.rows[c.row]
	c.row++
	kind := result.Add
	if row.quantity < 0 {
		kind = result.Decrement
	}
	outcome := c.settle(kind, sendRow(ctx, c.cart, row))
	if c.cart != nil && c.row == len(c.invoice.rows) {
		c.finish()
	}
	return outcome
}

// settle converts a request's error into an outcome, attributed to the target of its last attempt.
func (c *invoiceSender) settle(kind int, err error) driver.Outcome {
	outcome, target := driver.Outcome{Kind: kind}, c.cart.lastTarget
	if err != nil {
		outcome = c.failed(kind, err)
	}
	outcome.Target = target
	return outcome
}

// failed records a failed request. It gives up the cart if necessary, and stops the whole run if the error is not
// specific to this request.
func (c *invoiceSender) failed(kind int, err error) driver.Outcome {
	outcome, recoverable := outcomeOf(kind, err)
	if !recoverable {
		c.stop(err)
		c.cart = nil
		return outcome
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.invoice.rows[max(0, c.row-1)]
	c.failures = append(c.failures, fmt.Sprintf("%s:%d invoice %s: %v", c.invoice.file, at.line, c.invoice.number, err))
	var rejected *rejection
	if kind == result.Create || !errors.As(err, &rejected) {
		c.givenUp.Add(1)
		c.cart = nil
	}
	return outcome
}

// finish queues a completely sent cart for reading back.
func (c *invoiceSender) finish() {
	inv := c.invoice
	c.carts.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done = append(c.done, replayed{
		invoice: invoice{file: inv.file, number: inv.number, country: inv.country},
		region:  c.entryRegion(inv.country),
		handle:  c.cart,
		want:    expect(inv.rows),
	})
	c.cart = nil
}

// outcomeOf converts an error into an outcome. recoverable is true if the error concerns only this request, so that the
// run can continue.
func outcomeOf(kind int, err error) (o driver.Outcome, recoverable bool) {
	var rejected *rejection
	var lost *unacknowledged
	switch {
	case errors.Is(err, errNoResponse):
	case errors.As(err, &rejected):
		return driver.Outcome{Kind: kind, Problem: rejected.problem}, true
	case errors.As(err, &lost):
		return driver.Outcome{Kind: kind, Problem: "not acknowledged"}, true
	}
	return driver.Outcome{End: true}, false
}

// entryRegion returns the region that receives a country's invoices.
func (r *Replay) entryRegion(country string) *endpoint.Region {
	return &r.regions[max(0, slices.Index(r.size.countries, country))%len(r.regions)]
}

// sendRow sends one row. The row's line number serves as its idempotency key, which only has to be unique within the
// cart.
func sendRow(ctx context.Context, h *cartHandle, r row) error {
	key := "row-" + strconv.Itoa(r.line)
	if r.quantity < 0 {
		return h.decrement(ctx, key, r.sku, int(-r.quantity))
	}
	quantity := int(r.quantity)
	item := api.LineItemAdd{
		SKU:       r.sku,
		Quantity:  &quantity,
		UnitPrice: &api.Money{Amount: r.price, Currency: currency},
	}
	if r.title != "" {
		item.Title = &r.title
	}
	return h.add(ctx, key, item)
}
