// cart.go

package main

import (
	"strconv"
	"strings"

	"cartd/api/client"
	"cartd/api/shop"
)

func (s *server) cart(v *visit) error {
	quoted, err := v.shopper.Quote(v.r.Context())
	if err != nil {
		return err
	}

	messages := make(map[string][]string) // by the ID of their line, or "" for the whole cart
	for _, m := range quoted.Quote.Messages {
		line := ""
		if m.LineItemID != nil {
			line = *m.LineItemID
		}
		messages[line] = append(messages[line], m.Detail)
	}
	return v.render("cart", map[string]any{"Cart": quoted, "Messages": messages})
}

func (s *server) add(v *visit) error {
	_, err := v.shopper.Add(v.r.Context(), client.LineItemAdd{SKU: v.r.FormValue("sku")})
	return v.redirect("/cart", err)
}

func (s *server) setQuantity(v *visit) error {
	quantity, err := strconv.Atoi(v.r.FormValue("quantity"))
	if err != nil {
		v.notices = []string{"Enter the quantity as a number."}
		return s.cart(v)
	}
	_, err = v.shopper.UpdateLine(v.r.Context(), v.r.FormValue("line"), client.LineItemPatch{Quantity: &quantity})
	return v.redirect("/cart", err)
}

func (s *server) setDelivery(v *visit) error {
	field := func(name string) *string { return new(strings.TrimSpace(v.r.FormValue(name))) }
	_, err := v.shopper.Update(v.r.Context(), client.CartPatch{
		Email: field("email"),
		ShippingAddress: &client.Address{
			Name: field("name"), Line1: field("street"), PostalCode: field("postal_code"), City: field("city"), Country: "DE",
		},
	})
	return v.redirect("/cart", err)
}

// checkOut freezes what the cart page showed, and sends the shopper to the bank.
func (s *server) checkOut(v *visit) error {
	checkout, err := v.shopper.OpenCheckout(v.r.Context())
	if err != nil {
		return err
	}
	result, err := v.shopper.Pay(v.r.Context(), checkout.ID, nil)
	if err != nil {
		return err
	}
	if result.Status == client.PaymentResultStatusActionRequired {
		return v.redirect(*result.URL, nil)
	}
	return v.redirect("/orders/"+result.Checkout.ID, nil)
}

// order is the page to which the bank sends the shopper back.
func (s *server) order(v *visit) error {
	result, err := v.shopper.Settle(v.r.Context(), v.r.PathValue("id"))
	if err != nil {
		return err
	}
	return v.render("order", result)
}

func (s *server) orderAgain(v *visit) error {
	checkout, err := v.shopper.Checkout(v.r.Context(), v.r.PathValue("id"))
	if err != nil {
		return err
	}
	_, rejected, err := v.shopper.AddAll(v.r.Context(), shop.ItemsOf(checkout.LineItems))
	if err != nil || len(rejected) == 0 {
		return v.redirect("/cart", err)
	}
	for _, r := range rejected {
		v.notices = append(v.notices, r.Item.SKU+": "+r.Problem.Detail)
	}
	return s.cart(v)
}
