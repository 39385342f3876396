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

// cashier makes a cart of one invoice after the other, a request at a time. A row that is refused changes nothing and the next
// one follows; after one that was not acknowledged nobody knows what the cart holds, so it is given up.
type invoiceSender struct {
	*Replay
	invoice invoice
	row     int         // that comes next
	cart    *cartHandle // of the invoice; nil: there is none yet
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

// settle returns the outcome of a request, which counts for the target of its last attempt.
func (c *invoiceSender) settle(kind int, err error) driver.Outcome {
	outcome, target := driver.Outcome{Kind: kind}, c.cart.lastTarget
	if err != nil {
		outcome = c.failed(kind, err)
	}
	outcome.Target = target
	return outcome
}

// failed notes what became of a request. With that a cart may end, and the run with what is not about that cart.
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

// finish keeps a cart that was sent whole, to be read back.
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

// outcomeOf returns what a request came to, and whether err is about that request alone, so that others may do better.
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

// enters returns the region that takes the invoices of a country.
func (r *Replay) entryRegion(country string) *endpoint.Region {
	return &r.regions[max(0, slices.Index(r.size.countries, country))%len(r.regions)]
}

// sendRow sends one row. Its line number is its key: keys count per cart.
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
