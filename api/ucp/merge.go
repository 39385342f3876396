package ucp

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// cartRequest is the body of a create or an update.
type cartRequest struct {
	Lines   []requestedLine `json:"line_items"`
	Context requestContext  `json:"context"`
}

// requestedLine is a line of a request. parseCart clears units that count items, so the line has the same digest in all releases.
type requestedLine struct {
	ID   string `json:"id"`
	Item struct {
		SKU  string `json:"id"`
		Unit any    `json:"quantity_unit,omitempty"`
	} `json:"item"`
	Quantity float64 `json:"quantity"`                // JSON schemas count 2.0 as an integer
	Unit     any     `json:"quantity_unit,omitempty"` // misplaced, but it must not be ignored
}

// maxQuantity is the largest quantity that UCP allows. The sum of MaxLines of them fits into an int64.
const maxQuantity = 1<<53 - 1

func parseCart(body []byte) (q cartRequest, _ error) {
	if err := decode(body, &q); err != nil {
		return q, err
	}
	switch {
	case q.Lines == nil:
		return q, invalid("the field line_items is required")
	case len(q.Lines) > MaxLines:
		return q, invalid("the request has %d lines; at most %d are allowed", len(q.Lines), MaxLines)
	}
	for i := range q.Lines {
		l := &q.Lines[i]
		l.Item.SKU = rules.CanonicalSKU(l.Item.SKU)
		l.Item.Unit, l.Unit = measure(l.Item.Unit), measure(l.Unit)
		if violation := rules.IdentifierViolation(l.Item.SKU, rules.MaxSKU); violation != "" {
			return q, invalid("the field line_items[%d].item.id %s", i, violation)
		}
		if l.Quantity < 1 || l.Quantity > maxQuantity || l.Quantity != math.Trunc(l.Quantity) {
			return q, invalid("the field line_items[%d].quantity must be an integer from 1 to %d", i, int64(maxQuantity))
		}
	}
	return q, nil
}

// target is a line that the agent has seen or has asked for.
type target struct {
	id           rules.LineID
	sku          string   // empty if the cart has dropped the line
	seen, wanted int64    // 0 if the view or the request does not have the line
	rejection    *message // set if the cart has rejected the change
}

// request adds a requested line to t.
func (t *target) request(l requestedLine) {
	t.wanted += int64(l.Quantity)
	if l.Item.Unit != nil || l.Unit != nil {
		t.rejection = new(lineError(quantityUnavailable, t.sku, "the shop sells only whole items; send their number, without quantity_unit"))
	}
}

// match returns the lines of the view with their requested quantities, followed by the new lines. A requested line matches a line
// of the view by id, or else by SKU and quantity, or else by SKU.
func match(s *rules.State, v view, requested []requestedLine) []target {
	skus := make(map[rules.LineID]string, len(s.Lines))
	for _, l := range s.Lines {
		id, sku := rules.LineOf(l.Key)
		skus[id] = sku
	}
	targets := make([]target, len(v.lines), len(v.lines)+len(requested))
	ids := make([]string, len(v.lines))
	canonical := make([]string, len(v.lines))
	for i, l := range v.lines {
		sku := skus[l.id]
		targets[i] = target{id: l.id, sku: sku, seen: l.quantity}
		ids[i], canonical[i] = publicID(s, l.id, sku), rules.CanonicalSKU(sku)
	}
	isFree := func(i int, l requestedLine) bool { return targets[i].wanted == 0 && canonical[i] == l.Item.SKU }
	passes := []func(i int, l requestedLine) bool{
		func(i int, l requestedLine) bool { return ids[i] == l.ID && canonical[i] == l.Item.SKU },
		func(i int, l requestedLine) bool { return isFree(i, l) && targets[i].seen == int64(l.Quantity) },
		isFree,
	}
	rest := slices.Clone(requested)
	for _, matches := range passes {
		rest = slices.DeleteFunc(rest, func(l requestedLine) bool {
			for i := range v.lines {
				if matches(i, l) {
					targets[i].request(l)
					return true
				}
			}
			return false
		})
	}
	for _, l := range rest {
		id := plainLineID(l.Item.SKU)
		i := slices.IndexFunc(targets, func(t target) bool { return t.id == id })
		if i < 0 {
			i = len(targets)
			targets = append(targets, target{id: id})
		}
		targets[i].sku = l.Item.SKU
		targets[i].request(l)
	}
	return targets
}

// change accumulates the events of one write.
type change struct {
	rules.Outcome
	by rules.Editor
}

func newChange(by rules.Editor, s *rules.State) *change { return &change{rules.Outcome{State: s}, by} }

// apply adds the effect of q to c. It reports whether q had been executed before.
func (c *change) apply(ctx context.Context, q rules.Request) (replayed bool, _ error) {
	if err := c.by.Limits.CheckBatch(q.Steps); err != nil {
		return false, err
	}
	outcome, err := c.by.Apply(ctx, c.State, q)
	if err == nil && outcome.Delta != nil {
		c.add(outcome.Delta, outcome.State)
	}
	return outcome.Replayed, err
}

// record adds an event whose effects write adds. The event neither extends the cart's life nor resets its abandonment timer. It
// depends on all earlier events, so a replica that has a view also has everything that the view covers.
func (c *change) record(write func(crdt.Event, *crdt.Delta)) {
	event := crdt.Event{Replica: c.by.Replica, At: c.State.Lifetime.Updated + 1}
	d := event.Touch(c.State)
	event.Observe(c.State, d)
	write(event, d)
	next, err := c.State.Apply(d)
	if err != nil {
		panic(err) // unreachable: a state contains the base of a delta created from it
	}
	c.add(d, next)
}

func (c *change) write(register, value string) {
	c.record(func(event crdt.Event, d *crdt.Delta) { event.Write(d, register, value, false) })
}

func (c *change) add(d *crdt.Delta, next *rules.State) {
	if c.Delta != nil {
		d = crdt.Merge(c.Delta, d)
	}
	c.Delta, c.State = d, next
}

// merge applies the differences between the agent's view and the requested lines. It skips the lines that the cart rejects.
func (c *change) merge(ctx context.Context, requested []requestedLine) ([]target, error) {
	v, err := storedView(c.State)
	if err != nil {
		return nil, err
	}
	targets := match(c.State, v, requested)
	seen, sold := rules.ContextOf(v.vector), v.soldLines(c.State)
	for _, raises := range []bool{false, true} { // reductions come first, because they can make a raise fit the limits
		for i := range targets {
			t := &targets[i]
			if t.rejection != nil || t.wanted == t.seen || (t.wanted > t.seen) != raises {
				continue
			}
			command := t.command(sold[t.id])
			_, err := c.apply(ctx, rules.Request{Context: seen, Steps: []rules.Step{{Command: command}}})
			if errors.Is(err, rules.ErrBusy) {
				return nil, err
			}
			if err != nil {
				t.rejection = new(t.explain(err, c.by.Limits))
			}
		}
	}
	c.saveRequestedView(targets)
	return targets, nil
}

// command returns the command for the requested quantity, less the units that the shopper has bought meanwhile.
func (t *target) command(sold int64) rules.Command {
	line := rules.LineRef{ID: t.id}
	if t.id == plainLineID(t.sku) {
		line = rules.LineRef{SKU: t.sku}
	}
	if t.wanted <= sold {
		return rules.Remove{Line: line}
	}
	return rules.Set{Line: line, Quantity: t.wanted - sold}
}

// explain returns the message for a line whose command was rejected with err.
func (t *target) explain(err error, limits rules.Limits) message {
	if broken, ok := errors.AsType[*rules.QuantityError](err); ok {
		return quantityError(t.sku, broken)
	}
	if t.wanted > limits.Quantity {
		return quantityError(t.sku, &rules.QuantityError{Limit: rules.LimitMax, Value: limits.Quantity})
	}
	e, _ := errors.AsType[*rules.Error](err)
	e = cmp.Or(e, &rules.Error{Detail: "the cart has rejected it"})
	if e.Reason == rules.QuantityExceeded {
		return lineError(quantityUnavailable, t.sku, e.Detail)
	}
	return lineError(itemUnavailable, t.sku, e.Detail)
}

func quantityError(sku string, broken *rules.QuantityError) message {
	if broken.Limit == rules.LimitMax && broken.Value == 0 {
		return lineError(outOfStock, sku, broken.Detail())
	}
	return lineError(quantityUnavailable, sku, broken.Detail())
}

// saveRequestedView saves the view already if the cart has exactly the requested lines, which spares most updates a second write.
// Any other view must wait for the response: if the request failed, the agent would count as having seen the difference.
func (c *change) saveRequestedView(targets []target) {
	var v rules.View
	v.Read(rules.ID{}, c.State, c.by.Limits)
	shown, _ := shownLines(&v, nil)
	wanted := wantedQuantities(targets)
	differs := func(l rules.LineView) bool { return wanted[l.ID] != l.Quantity }
	if len(wanted) == len(v.Lines) && !slices.ContainsFunc(v.Lines, differs) {
		c.saveView(viewOf(c.State, shown))
	}
}

// wantedQuantities returns the quantity of each requested line.
func wantedQuantities(targets []target) map[rules.LineID]int64 {
	wanted := make(map[rules.LineID]int64, len(targets))
	for _, t := range targets {
		if t.wanted > 0 {
			wanted[t.id] = t.wanted
		}
	}
	return wanted
}
