package shop

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"cartd/api/client"
)

const (
	// maxBatch is the maximum number of operations that cartd accepts in one request.
	maxBatch = 100
	// maxBatchSize is the maximum size of the operations in one request, in bytes. The rest of cartd's 64 KiB limit is for the
	// enclosing JSON.
	maxBatchSize = 63 << 10
)

// A RejectedItem is an item that [Shopper.AddAll] could not add.
type RejectedItem struct {
	// Index is the item's position in the list that was passed.
	Index int
	Item  client.LineItemAdd
	// Problem has the reason, in its Type and Detail.
	Problem *client.Problem
}

// ItemsOf converts lines, such as those of an earlier checkout, to items for [Shopper.AddAll]. The items are added at current
// prices.
func ItemsOf(lines []client.LineItem) []client.LineItemAdd {
	items := make([]client.LineItemAdd, len(lines))
	for i, line := range lines {
		items[i] = client.LineItemAdd{SKU: line.SKU, Options: line.Options, Quantity: &line.Quantity, Metadata: line.Metadata}
	}
	return items
}

// AddAll adds any number of items, for example for a quick order or a reorder. It skips the items that cartd rejects, such as an
// unknown SKU or a quantity above the stock, and returns them in order. Let the shopper correct only the rejected items: submitting
// the whole list in a new form would add the accepted items again.
//
// After an error, some items may have been added. If the form has a [Shopper.FormState], submitting it again adds only the others.
func (s *Shopper) AddAll(ctx context.Context, items []client.LineItemAdd) (*client.Cart, []RejectedItem, error) {
	key := s.nextKey("add all", items)
	own, err := s.loadForWriting(ctx, key)
	if err != nil {
		return nil, nil, err
	}
	rejected, err := s.addAll(ctx, own, items, key)
	if err != nil {
		return nil, nil, err
	}
	s.recordProgress()

	if len(rejected) == len(items) { // no response contained the cart
		cart, err := s.Cart(ctx)
		return cart, rejected, err
	}
	s.show(own.Cart)
	return own.Cart, rejected, nil
}

// addAll adds items to own in batches. Each operation's ID derives from key, so an item is added only once, even if a retry puts it
// in another batch.
func (s *Shopper) addAll(ctx context.Context, own *ownCart, items []client.LineItemAdd, key string) ([]RejectedItem, error) {
	b := bulkAdd{shopper: s, own: own, items: items, key: key}
	var batch []int
	batchSize := 0
	for i := range items {
		content, err := json.Marshal(b.operation(i))
		if err != nil {
			return nil, err
		}
		if len(content) > maxBatchSize {
			b.reject(i, reject(client.ProblemBodyTooLarge, http.StatusRequestEntityTooLarge, "The item is too large."))
			continue
		}
		if len(batch) == maxBatch || batchSize+len(content) > maxBatchSize {
			if err := b.send(ctx, batch); err != nil {
				return nil, err
			}
			batch, batchSize = nil, 0
		}
		batch = append(batch, i)
		batchSize += len(content)
	}
	if err := b.send(ctx, batch); err != nil {
		return nil, err
	}

	slices.SortFunc(b.rejected, func(x, y RejectedItem) int { return cmp.Compare(x.Index, y.Index) })
	return b.rejected, nil
}

// A bulkAdd is one call of addAll. A batch is a list of indexes into items.
type bulkAdd struct {
	shopper  *Shopper
	own      *ownCart
	items    []client.LineItemAdd
	key      string
	rejected []RejectedItem
}

func (b *bulkAdd) operation(i int) client.Operation {
	item := b.items[i]
	return client.Operation{
		Type: client.OperationTypeAdd, OperationID: new(deriveKey(b.key, i, item)),
		SKU: &item.SKU, Options: item.Options, Quantity: item.Quantity, Metadata: item.Metadata,
		UnitPrice: item.UnitPrice, Adjustable: item.Adjustable, HoldPrice: item.HoldPrice, Title: item.Title, ImageURL: item.ImageURL,
	}
}

func (b *bulkAdd) reject(i int, p *client.Problem) {
	b.rejected = append(b.rejected, RejectedItem{Index: i, Item: b.items[i], Problem: p})
}

// send adds a batch. A batch is atomic, so after a rejection it is sent again without the invalid items.
func (b *bulkAdd) send(ctx context.Context, batch []int) error {
	for len(batch) > 0 {
		var body client.OperationBatch
		for _, i := range batch {
			body.Operations = append(body.Operations, b.operation(i))
		}
		results, err := b.own.api.ApplyOperations(ctx, b.own.ID, body, client.Seen(b.own.Context))
		if err == nil {
			b.shopper.wrote(b.own, &results.Cart)
			return nil
		}

		p := Rejection(err)
		blamesItems := p != nil && (p.Status == http.StatusUnprocessableEntity || p.Type == client.ProblemCurrencyMismatch)
		if !blamesItems {
			return err
		}
		rest := b.rejectNamed(batch, p)
		if len(rest) == len(batch) {
			return b.bisect(ctx, batch, p)
		}
		batch = rest
	}
	return nil
}

// rejectNamed rejects the items that p points to, and returns the rest of the batch.
func (b *bulkAdd) rejectNamed(batch []int, p *client.Problem) (rest []int) {
	for position, i := range batch {
		prefix := "/operations/" + strconv.Itoa(position)
		at := slices.IndexFunc(p.Errors, func(e client.FieldError) bool { return strings.HasPrefix(e.Pointer+"/", prefix+"/") })
		if at < 0 {
			rest = append(rest, i)
			continue
		}

		fault := p.Errors[at]
		own := client.Problem{Type: p.Type, Status: p.Status, Title: p.Title, Instance: p.Instance, Detail: asSentence(fault.Detail)}
		if at == 0 {
			own = *p // the other fields, such as MaxQuantity, describe the first error
		}
		own.Errors = []client.FieldError{{Pointer: strings.TrimPrefix(fault.Pointer, prefix), Detail: fault.Detail}}
		b.reject(i, &own)
	}
	return rest
}

// bisect finds the invalid items of a batch if the problem p does not identify them, and adds the valid items.
func (b *bulkAdd) bisect(ctx context.Context, batch []int, p *client.Problem) error {
	if len(batch) == 1 {
		b.reject(batch[0], p)
		return nil
	}
	half := len(batch) / 2
	if err := b.send(ctx, batch[:half]); err != nil {
		return err
	}
	return b.send(ctx, batch[half:])
}
