package shop_test

import (
	"context"
	"fmt"
	"slices"

	"cartd/api/client"
	"cartd/api/shop"
)

func ExampleEndpoints_Catalog() {
	endpoints, err := shop.NewEndpoints(secret) // the contents of --webhook-secret-file
	must(err)
	products := map[string]shop.Product{
		"MUG": {SKU: "MUG", Title: "Mug", UnitPrice: 1400, MaxQuantity: new(int64(12))},
	}
	handler := endpoints.Catalog(func(_ context.Context, r shop.CatalogRequest) (shop.CatalogResponse, error) {
		var response shop.CatalogResponse
		for _, item := range r.Items {
			if p, ok := products[item.SKU]; ok && r.Currency == "EUR" {
				response.Items = append(response.Items, p)
			}
		}
		return response, nil
	})

	// Serve the handler at --catalog-url. This is a request as cartd signs and sends it:
	fmt.Println(post(handler, `{"type":"catalog.lookup","currency":"EUR","items":[{"sku":"MUG","options":{}},{"sku":"GONE","options":{}}]}`))
	// Output: 200 {"items":[{"sku":"MUG","unit_price":1400,"title":"Mug","max_quantity":12}]}
}

func ExampleEndpoints_Quote() {
	endpoints, err := shop.NewEndpoints(secret)
	must(err)
	handler := endpoints.Quote(func(_ context.Context, r shop.QuoteRequest) (shop.QuoteResponse, error) {
		var q shop.QuoteResponse
		if slices.Contains(r.Cart.DiscountCodes, "SPRING") {
			q.Adjustments = append(q.Adjustments, shop.Adjustment{Type: shop.Discount, Label: "Spring sale", Amount: -r.Cart.Subtotal.Amount / 10})
		}
		if r.Cart.ShippingAddress == nil {
			q.Messages = append(q.Messages, shop.Message{Code: "address_missing", Severity: shop.SeverityError})
		} else {
			q.Adjustments = append(q.Adjustments, shop.Adjustment{Type: shop.Shipping, Label: "Standard", Amount: 490})
		}
		return q, nil
	})

	fmt.Println(post(handler, `{"type":"cart.quote","purpose":"display","cart":{"discount_codes":["SPRING"],"subtotal":{"amount":2800,"currency":"EUR"}}}`))
	// Output: 200 {"adjustments":[{"type":"discount","label":"Spring sale","amount":-280}],"messages":[{"code":"address_missing","severity":"error"}]}
}

func ExampleEndpoints_Payment() {
	endpoints, err := shop.NewEndpoints(secret)
	must(err)
	states := make(map[string]shop.PaymentState) // stands in for your provider's API
	handler := endpoints.Payment(func(_ context.Context, r shop.PaymentRequest) (shop.PaymentResponse, error) {
		id := r.Reference
		switch r.Action {
		case shop.ActionCreate:
			if r.Fields["terms"] == "" {
				return shop.PaymentResponse{State: shop.PaymentFailed, Message: "Please accept the terms."}, nil
			}
			// Give the provider r.Amount, and the return URL "https://shop.example/cart?cartd_checkout=" + r.CheckoutID.
			id = "pay_1"
			states[id] = shop.PaymentOpen
		case shop.ActionCancel:
			if states[id] == shop.PaymentOpen {
				states[id] = shop.PaymentFailed
			}
		case shop.ActionRefund:
			states[id] = shop.PaymentFailed
		}
		response := shop.PaymentResponse{State: states[id], Reference: id}
		if response.State == shop.PaymentOpen {
			response.URL = "https://pay.example/" + id
		}
		return response, nil
	})

	fmt.Println(post(handler, `{"type":"payment","action":"create","amount":"14.00","fields":{"terms":"on"}}`))
	states["pay_1"] = shop.PaymentPaid // the shopper pays
	fmt.Println(post(handler, `{"type":"payment","action":"status","reference":"pay_1"}`))
	// Output:
	// 200 {"state":"open","reference":"pay_1","url":"https://pay.example/pay_1"}
	// 200 {"state":"paid","reference":"pay_1"}
}

func ExampleEndpoints_Webhook() {
	var (
		payments *shop.Payments // see the example of Payments.Pay
		provider shop.Provider
	)
	endpoints, err := shop.NewEndpoints(secret)
	must(err)
	handler := endpoints.Webhook(shop.Webhooks{
		CheckoutCompleted: func(_ context.Context, e shop.Event[client.Checkout]) error {
			// An event can arrive twice, so store the order under the checkout's ID.
			fmt.Println("order", *e.Data.OrderID, "for", e.Data.Total.Amount)
			return nil
		},
		CheckoutExpired: func(ctx context.Context, e shop.Event[client.Checkout]) error {
			_, err := payments.Cancel(ctx, e.Data.ID, provider)
			return err
		},
	})

	post(handler, `{"type":"checkout.completed","data":{"order_id":"A-1042","total":{"amount":3010,"currency":"EUR"}}}`)
	// Output: order A-1042 for 3010
}

func ExamplePayments_Pay() {
	ctx := context.Background()
	server := startCartd()
	defer server.stop()
	checkoutID := server.openCheckouts(1, euros(1400))[0]
	bank := newBank() // its cards implement shop.Provider

	payments := &shop.Payments{URL: "http://127.0.0.1:8080", APIKey: server.key, HTTP: server}
	show := func(r shop.Result, err error) {
		must(err) // after shop.ErrUnknownOutcome, tell the shopper to wait, and call Resume later
		switch r.Outcome {
		case shop.Completed:
			fmt.Println("Thank you. You paid", r.Checkout.Total.Amount, "cents.")
		case shop.Declined:
			fmt.Println(r.Message, "Try another card.")
		case shop.ActionRequired:
			fmt.Println("Continue at", r.URL)
		default:
			fmt.Println("The checkout is", r.Outcome)
		}
	}
	show(payments.Pay(ctx, checkoutID, bank.card(shop.StateDeclined)))
	second := bank.card(shop.StateActionRequired)
	show(payments.Pay(ctx, checkoutID, second))

	bank.finish(shop.StateActionRequired, shop.StatePaid) // the shopper passes 3-D Secure and returns
	show(payments.Resume(ctx, checkoutID, second))
	// Output:
	// Insufficient funds. Try another card.
	// Continue at https://bank.example/verify
	// Thank you. You paid 1400 cents.
}
