// This program uses the released Go client to create a cart on the node whose URL is its argument.
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"example.test/shop/cartd.git/api/client"
)

func main() {
	carts, err := client.NewClientWithResponses(os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	created, err := carts.CreateCartWithResponse(context.Background(), client.CartCreate{Currency: "EUR"})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(created.StatusCode(), created.JSON201.Currency)
}
