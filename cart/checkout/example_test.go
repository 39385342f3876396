package checkout_test

import (
	"context"
	"errors"
	"fmt"
	"os"

	"cartd/cart"
	"cartd/cart/checkout"
	ledgerdb "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	cartdb "cartd/cart/sqlite"
	"cartd/cart/store"
)

// A guest opens a checkout and keeps shopping. The sale covers only the units that the guest saw at the opening.
func Example() {
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "checkout-example")
	check(err)
	defer func() { check(os.RemoveAll(dir)) }()

	// A single node keeps its carts and its ledger in SQLite.
	db, err := cartdb.Open(ctx, dir, cartdb.Options{})
	check(err)
	ledger, err := ledgerdb.Open(ctx, dir, sqlledger.Options{})
	check(err)
	carts := cart.New(cart.Options{Store: db})
	defer func() { check(errors.Join(carts.Close(ctx), ledger.Close())) }()
	checkouts := checkout.New(checkout.Options{Carts: carts, Ledger: ledger})
	// A server would also start checkouts.Run in a goroutine.

	// The shop's back end creates a cart with two mugs.
	backEnd := cart.Access{Trusted: true}
	addMugs := func(n int64) []rules.Step {
		price := rules.Details{UnitPrice: &rules.Money{Amount: 1400, Currency: "EUR"}}
		return []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "MUG"}, Quantity: n, Details: price}}}
	}
	id, token, created, err := carts.Create(ctx, backEnd, "EUR", addMugs(2), store.Default)
	check(err)
	guest := cart.Access{Token: &token}

	// The guest opens a checkout with the context of the cart as it was displayed.
	var view rules.View
	view.Read(id, created.State, carts.Limits())
	seen, err := rules.ParseContext(id, string(view.AppendContext(nil, rules.DefaultContextSize)))
	check(err)
	opened, err := checkouts.Open(ctx, checkout.OpenRequest{Cart: id, Access: guest, Context: seen})
	check(err)
	fmt.Printf("%s: %d mugs for %d cents\n", opened.State, opened.TotalQuantity, opened.Subtotal)

	// Another mug is added during the payment.
	_, err = carts.Execute(ctx, &cart.Request{Cart: id, Access: backEnd, Steps: addMugs(1)})
	check(err)

	// After the payment, the back end completes the checkout.
	sale, err := checkouts.Complete(ctx, opened.ID, backEnd, "order-1", 0)
	check(err)
	fmt.Printf("%s: %d mugs in %s\n", sale.State, sale.TotalQuantity, sale.OrderID)

	state, err := carts.Read(ctx, id, guest, nil)
	check(err)
	view.Read(id, state, carts.Limits())
	fmt.Println("left in the cart:", view.TotalQuantity)

	// Output:
	// open: 2 mugs for 2800 cents
	// completed: 2 mugs in order-1
	// left in the cart: 1
}
