package ucp

import (
	"context"

	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/cart/store"
	"cartd/crdt"
)

// handoffResponse is the schema Handoff of cartd's own API.
type handoffResponse struct {
	Currency string        `json:"currency"`
	Lines    []handoffLine `json:"line_items"`
	Token    *string       `json:"token"`
}

type handoffLine struct {
	SKU      string `json:"sku"`
	Quantity int64  `json:"quantity"`
}

// HandOff returns the JSON of a cart's lines without options, for the shopper who has opened the agent's link. If claim is true and
// the cart has no claim yet, it also has a token. A cart that ref does not open is [rules.ErrNotFound].
func (s *Service) HandOff(ctx context.Context, ref Ref, claim bool, want store.Durability) ([]byte, error) {
	var token *string
	state, err := s.read(ctx, ref)
	if err == nil && claim && handoff.Claims(state) == "" {
		token, err = s.claim(ctx, ref, want)
	}
	if isGone(err) {
		return nil, rules.ErrNotFound
	} else if err != nil {
		return nil, err
	}
	var v rules.View
	v.Read(ref.Cart, state, s.carts.Limits())
	response := handoffResponse{Currency: v.Currency, Lines: []handoffLine{}, Token: token}
	for _, l := range v.Lines {
		if l.ID == plainLineID(l.SKU) {
			response.Lines = append(response.Lines, handoffLine{l.SKU, l.Quantity})
		}
	}
	return encode(response), nil
}

// claim returns a new token for the cart, or nil if a concurrent request was first.
func (s *Service) claim(ctx context.Context, ref Ref, want store.Durability) (granted *string, err error) {
	token := rules.NewToken()
	err = s.edit(ctx, ref, want, func(c *change) error {
		if handoff.Claims(c.State) == "" {
			c.record(func(event crdt.Event, d *crdt.Delta) { handoff.Claim(event, d, token) })
			granted = new(token.String())
		}
		return nil
	})
	return granted, err
}
