package fakecart

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"

	"cartd/api/client"
)

// Cart is a cart with all its earlier versions. The server's mutex guards it.
type Cart struct {
	ID string
	// Lines holds the quantity of each SKU. A test may edit it to change the cart without creating a new version.
	Lines map[string]int

	currency  string
	prices    map[string]*client.Money
	titles    map[string]*string
	keys      map[string]bool  // idempotency keys of executed writes
	versions  []map[string]int // Lines after each write
	contexts  []string         // Cart-Context of each version; never reused, even after Rollback
	postponed []func()         // late writes; each runs at the next commit

	units  map[string]int // with Regions: the total that each region shows
	missed map[string]int // with Regions: the units that a partition has kept from each region
}

func newCart(id, currency string) *Cart {
	return &Cart{
		ID: id, Lines: map[string]int{}, currency: currency, prices: map[string]*client.Money{}, titles: map[string]*string{},
		keys: map[string]bool{}, versions: []map[string]int{{}}, contexts: []string{id + "@0"},
		units: map[string]int{}, missed: map[string]int{},
	}
}

// Version returns the number of writes in the cart.
func (c *Cart) Version() int { return len(c.versions) - 1 }

// Context returns the Cart-Context from the given number of writes ago, or that of the new cart if there were fewer.
func (c *Cart) Context(ago int) string { return c.contexts[max(0, c.Version()-ago)] }

// OldLines returns the lines from the given number of writes ago.
func (c *Cart) OldLines(ago int) map[string]int { return c.versions[max(0, c.Version()-ago)] }

// Rollback loses the given number of recent writes, along with their contexts.
func (c *Cart) Rollback(writes int) {
	n := max(0, c.Version()-writes) + 1
	c.versions, c.contexts = c.versions[:n], c.contexts[:n]
	c.Lines = maps.Clone(c.OldLines(0))
}

// WriteOld responds with the cart as it was the given number of writes ago, under the given ETag.
func (c *Cart) WriteOld(w http.ResponseWriter, ago int, etag string) {
	w.Header().Set("Cart-Context", c.Context(ago))
	w.Header().Set("ETag", etag)
	writeJSON(w, c.view(c.OldLines(ago)))
}

// view returns the API form of lines, sorted by SKU. A line's id is its SKU.
func (c *Cart) view(lines map[string]int) client.Cart {
	v := client.Cart{ID: c.ID, Currency: c.currency, LineItems: []client.LineItem{}, Subtotal: client.Money{Currency: c.currency}}
	for _, sku := range slices.Sorted(maps.Keys(lines)) {
		if lines[sku] <= 0 {
			continue
		}
		item := client.LineItem{ID: sku, SKU: sku, Quantity: lines[sku], Title: c.titles[sku], UnitPrice: c.prices[sku]}
		if item.UnitPrice != nil {
			item.Subtotal = &client.Money{Amount: int64(item.Quantity) * item.UnitPrice.Amount, Currency: c.currency}
			v.Subtotal.Amount += item.Subtotal.Amount
		}
		v.LineItems = append(v.LineItems, item)
		v.TotalQuantity += int64(item.Quantity)
	}
	return v
}

func (c *Cart) total() (units int) {
	for _, n := range c.Lines {
		units += n
	}
	return units
}

type operation struct {
	Type, SKU string
	Quantity  int
	Title     *string
	UnitPrice *client.Money `json:"unit_price"`
}

// operations returns the operations that a write request stands for.
func (r request) operations() ([]operation, error) {
	switch sku, isLine := strings.CutPrefix(r.resource, "line-items/"); {
	case isLine:
		return []operation{{Type: "remove", SKU: sku}}, nil
	case r.Method == http.MethodDelete:
		return []operation{{Type: "clear"}}, nil
	case r.resource == "operations":
		var batch struct{ Operations []operation }
		err := json.Unmarshal(r.body, &batch)
		return batch.Operations, err
	}
	add := operation{Type: "add"}
	err := json.Unmarshal(r.body, &add)
	return []operation{add}, err
}

// lacksLine reports whether the path of r names a line that is not in the cart.
func (c *Cart) lacksLine(r request) bool {
	sku, isLine := strings.CutPrefix(r.resource, "line-items/")
	return isLine && c.Lines[sku] == 0
}

func (c *Cart) apply(operations []operation) {
	for _, o := range operations {
		switch o.Type {
		case "add":
			if c.Lines[o.SKU] == 0 || o.Title != nil {
				c.titles[o.SKU] = o.Title
			}
			c.Lines[o.SKU] += o.Quantity
			c.prices[o.SKU] = o.UnitPrice
		case "set":
			c.Lines[o.SKU] = o.Quantity
		case "decrement":
			c.Lines[o.SKU] = max(0, c.Lines[o.SKU]-o.Quantity)
		case "remove":
			delete(c.Lines, o.SKU)
		case "clear":
			clear(c.Lines)
		}
	}
}

// commit records the lines as the next version, and then advances the postponed writes.
func (c *Cart) commit() {
	c.versions = append(c.versions, maps.Clone(c.Lines))
	c.contexts = append(c.contexts, fmt.Sprintf("%s@%x", c.ID, rand.Uint64()))
	due := c.postponed
	c.postponed = nil
	for _, write := range due {
		write()
	}
}

// postpone executes the write r after 20 more commits, unless its idempotency key has been used by then. As in an OR-set, a
// postponed removal does not affect lines that changed in the meantime.
func (c *Cart) postpone(r request) {
	operations, err := r.operations()
	if err != nil {
		return
	}
	key, observed, left := r.Header.Get("Idempotency-Key"), maps.Clone(c.Lines), 20
	var write func()
	write = func() {
		left--
		if left > 0 {
			c.postponed = append(c.postponed, write)
			return
		}
		if c.keys[key] || c.lacksLine(r) {
			return
		}
		c.keys[key] = true
		current := maps.Clone(c.Lines)
		c.apply(operations)
		for sku, n := range current {
			if c.Lines[sku] == 0 && observed[sku] != n {
				c.Lines[sku] = n
			}
		}
	}
	c.postponed = append(c.postponed, write)
}
