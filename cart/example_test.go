package cart_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
)

// A standalone service keeps its carts in SQLite. A request that is retried with the same key counts once.
func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "carts")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	db, err := sqlite.Open(ctx, dir, sqlite.Options{})
	if err != nil {
		log.Fatal(err)
	}
	service := cart.New(cart.Options{Store: db})
	defer service.Close(ctx) //nolint:errcheck // the example discards its carts

	id, token, _, err := service.Create(ctx, cart.Access{}, "EUR", nil, store.Default)
	if err != nil {
		log.Fatal(err)
	}
	add := &cart.Request{
		Cart:   id,
		Access: cart.Access{Token: &token},
		Key:    "add-mugs",
		Steps:  []rules.Step{{Command: rules.Add{Line: rules.LineRef{SKU: "MUG"}, Quantity: 2}}},
	}
	for range 2 {
		result, err := service.Execute(ctx, add)
		if err != nil {
			log.Fatal(err)
		}
		var view rules.View
		view.Read(id, result.State, service.Limits())
		line := view.Lines[0]
		fmt.Printf("%d × %s, durability %v, replayed %t\n", line.Quantity, line.SKU, result.Reached, result.Replayed)
	}
	// Output:
	// 2 × MUG, durability database, replayed false
	// 2 × MUG, durability database, replayed true
}
