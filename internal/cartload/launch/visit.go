package launch

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"uuid"

	"cartd/internal/base/retry"
)

// visit sends what the elements send, from the first add to the last field of the form. A shopper who does not buy leaves
// before the form.
func (s *shopper) visit(ctx context.Context, skus ...string) *refusal {
	if s.buys {
		s.tally.count(&s.tally.result.Visits.Buyers)
	}
	var created struct{ ID, Token string }
	if refused := s.do(ctx, stepCart, "POST", "/v1/carts", object{"currency": s.Currency}, &created); refused != nil {
		return refused
	}
	s.cart = "/v1/carts/" + created.ID
	hasAPIKey := s.client.Header.Get("Authorization") != ""
	if !hasAPIKey {
		s.token = created.Token
	}
	s.follow(ctx)
	for i, sku := range skus {
		if refused := s.add(ctx, sku); refused != nil {
			return refused
		}
		retry.Sleep(ctx, s.ThinkTime)
		leaves := !s.buys && i == len(skus)-1
		if leaves {
			return nil
		}
		s.viewPage(ctx)
	}
	if s.late {
		s.tally.count(&s.tally.result.LateUnwarned)
	}
	return s.fillForm(ctx)
}

// add adds one unit, and waits for the quote. The shopper continues even if that has no total.
func (s *shopper) add(ctx context.Context, sku string) *refusal {
	s.tally.count(&s.tally.result.Visits.Adds)
	body := object{"operations": []object{{"type": "add", "operation_id": uuid.NewV4().String(), "sku": sku, "quantity": 1}}}
	if refused := s.do(ctx, stepAdd, "POST", s.cart+"/operations", body, nil); refused != nil {
		return refused
	}
	refused := s.quote(ctx)
	if s.quoted.Quote.Total != nil {
		s.tally.count(&s.tally.result.Visits.AddsWithTotal)
	}
	return refused
}

// viewPage goes to another page, which reads the cart and opens its own event stream.
func (s *shopper) viewPage(ctx context.Context) {
	s.follow(ctx)
	s.inBackground(ctx, func(ctx context.Context, s *shopper) { _ = s.do(ctx, stepPage, "GET", s.cart, nil, nil) })
}

// fillForm saves each field, and requests a quote while the shopper types the next one. The caller requests the last quote.
func (s *shopper) fillForm(ctx context.Context) *refusal {
	for i, edit := range formEdits(s.Details) {
		if i > 0 {
			s.inBackground(ctx, func(ctx context.Context, s *shopper) { _ = s.quote(ctx) })
			retry.Sleep(ctx, s.ThinkTime)
		}
		if refused := s.do(ctx, stepAddress, "PATCH", s.cart, edit, nil); refused != nil {
			return refused
		}
	}
	return nil
}

// formEdits splits details into the updates that a form saves. The first has the country and everything outside the shipping
// address. Each further one adds a field to the address.
func formEdits(details string) []object {
	var first object
	_ = json.Unmarshal([]byte(details), &first) // the command has validated it
	edits := []object{first}
	address, ok := first["shipping_address"].(object)
	if !ok {
		return edits
	}
	entered := object{"country": address["country"]}
	delete(address, "country")
	first["shipping_address"] = maps.Clone(entered)
	for _, field := range slices.Sorted(maps.Keys(address)) {
		entered[field] = address[field]
		edits = append(edits, object{"shipping_address": maps.Clone(entered)})
	}
	return edits
}
