package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	api "cartd/api/client"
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
	if c.row == len(c.invoice.rows) { // the shopper looks at the cart, whether or not the shop is up
		sent := c.replayed()
		_, err := c.quote(ctx, sent)
		outcome := c.settle(result.Browse, err)
		c.finish(sent)
		return outcome
	}
	row := c.invoice.rows[c.row]
	c.row++
	if c.backEnd != nil {
		c.backEnd.countRow()
	}
	kind := result.Add
	if row.quantity < 0 {
		kind = result.Decrement
	}
	outcome := c.settle(kind, sendRow(ctx, c.cart, row, c.backEnd == nil))
	if c.cart != nil && c.row == len(c.invoice.rows) && c.backEnd == nil {
		c.finish(c.replayed())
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
	mayHaveApplied := kind != result.Browse && !errors.As(err, &rejected)
	if kind == result.Create || mayHaveApplied {
		c.givenUp.Add(1)
		c.cart = nil
	}
	return outcome
}

// replayed returns the current cart with the state that it must have after all its rows.
func (c *invoiceSender) replayed() replayed {
	inv := c.invoice
	if c.backEnd != nil {
		inv.rows = c.backEnd.catalog.priced(inv.rows)
	}
	return replayed{
		invoice: invoice{file: inv.file, number: inv.number, country: inv.country},
		region:  c.entryRegion(inv.country),
		handle:  c.cart,
		want:    expect(inv.rows),
	}
}

// finish queues a completely sent cart for reading back.
func (c *invoiceSender) finish(sent replayed) {
	c.carts.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.done = append(c.done, sent)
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
// cart. Without withPrice, an add leaves the price and title to the catalog.
func sendRow(ctx context.Context, h *cartHandle, r row, withPrice bool) error {
	key := "row-" + strconv.Itoa(r.line)
	if r.quantity < 0 {
		return h.decrement(ctx, key, r.sku, int(-r.quantity))
	}
	quantity := int(r.quantity)
	item := api.LineItemAdd{SKU: r.sku, Quantity: &quantity}
	if withPrice {
		item.UnitPrice = &api.Money{Amount: r.price, Currency: currency}
		if r.title != "" {
			item.Title = &r.title
		}
	}
	return h.add(ctx, key, item)
}
