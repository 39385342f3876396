package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"

	"cartd/api"
	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/sqlite"
)

// serve starts an API server with a temporary store. Call stop to shut it down.
func serve() (url string, stop func()) {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "carts")
	must(err)
	store, err := sqlite.Open(ctx, dir, sqlite.Options{})
	must(err)
	service := cart.New(cart.Options{Store: store})
	node := httptest.NewServer(api.New(api.Options{Service: service}))
	return node.URL, func() {
		node.Close()
		must(service.Close(ctx))
		must(os.RemoveAll(dir))
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func Example() {
	ctx := context.Background()
	url, stop := serve() // in a real program, the URL of a cartd node
	defer stop()

	session := new(client.Session)
	carts, err := client.NewClientWithResponses(url, client.WithHTTPClient(session))
	must(err)
	created, err := carts.CreateCartWithResponse(ctx, client.CartCreate{Currency: "EUR"})
	must(err)
	id := created.JSON201.ID

	// The quantity defaults to 1.
	added, err := carts.AddLineItemWithResponse(ctx, id, client.LineItemAdd{SKU: "TEE-RED"})
	must(err)
	fmt.Println(added.JSON200.LineItems[0].SKU, added.JSON200.TotalQuantity)

	// A rejected request returns a *client.Problem.
	_, err = carts.UpdateLineItemWithResponse(ctx, id, added.JSON200.LineItems[0].ID, client.LineItemPatch{Quantity: new(10_000)})
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		fmt.Println(problem.Type, problem.Errors[0].Pointer)
	}
	// Output:
	// TEE-RED 1
	// /problems/validation-failed /quantity
}

// shopper returns a session, a client that uses it, and the ID of a new cart that contains one mug.
func shopper(url string) (*client.Session, *client.ClientWithResponses, client.CartID) {
	session := new(client.Session)
	carts, err := client.NewClientWithResponses(url, client.WithHTTPClient(session))
	must(err)
	created, err := carts.CreateCartWithResponse(context.Background(), client.CartCreate{Currency: "EUR", LineItems: []client.LineItemAdd{{SKU: "MUG"}}})
	must(err)
	return session, carts, created.JSON201.ID
}

func ExampleCartPatch() {
	ctx := context.Background()
	url, stop := serve()
	defer stop()
	_, carts, id := shopper(url)

	_, err := carts.UpdateCartWithResponse(ctx, id, client.CartPatch{
		Note: new("Ring twice"), Email: new("ada@shop.example"), Metadata: client.MetadataPatch{"channel": new("app")},
	})
	must(err)
	// Nil fields, here the note, are unchanged.
	patched, err := carts.UpdateCartWithResponse(ctx, id, client.CartPatch{Email: client.Null, Metadata: client.NullMetadata})
	must(err)
	fmt.Println(*patched.JSON200.Note, patched.JSON200.Email, patched.JSON200.Metadata)
	// Output: Ring twice <nil> map[]
}

func ExampleSession_Follow() {
	ctx := context.Background()
	url, stop := serve()
	defer stop()
	session, carts, id := shopper(url)
	phone, err := client.NewClientWithResponses(url, client.WithHTTPClient(&client.Session{Token: session.Token}))
	must(err)

	for cart, err := range session.Follow(ctx, carts, id) {
		must(err)
		fmt.Println(cart.TotalQuantity)
		switch cart.TotalQuantity {
		case 1:
			_, err = phone.AddLineItemWithResponse(ctx, id, client.LineItemAdd{SKU: "MUG", Quantity: new(2)})
		case 3: // the session has seen all three units, so this removes them all
			_, err = carts.RemoveLineItemWithResponse(ctx, id, cart.LineItems[0].ID)
		default:
			return
		}
		must(err)
	}
	// Output:
	// 1
	// 3
	// 0
}
