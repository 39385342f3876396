// Package client provides a Go client for the cartd HTTP API. Its request and response types are generated from the OpenAPI
// document. Choose by what your program does:
//
//   - A back end or a job, with an API key and many carts, uses a [BackEnd].
//   - A server that renders a shop's pages uses the Storefront of package shop, which adds cookies and logins to a BackEnd.
//   - An app that keeps one shopper's cart uses a [Session].
//
// # Types for a shop
//
// Most of this package is generated. With a Storefront, a shop needs only these types:
//
//   - To show a cart: [Cart], [LineItem] and [Money]. A [QuotedCart] adds a [Quote], with each [Adjustment] and [Message].
//   - To change it: [LineItemAdd], [LineItemPatch], [CartPatch] and [Address].
//   - To sell it: [Checkout] and [PaymentResult].
//   - To explain a rejection: [Problem].
//
// # Back ends
//
// A [BackEnd] is safe for concurrent use. It retries failed requests with the same Idempotency-Key, so that each write is applied
// once. Its methods return the body of the response:
//
//	backEnd, err := client.NewBackEnd("http://127.0.0.1:8080", apiKey)
//	cart, err := backEnd.CreateCart(ctx, client.CartCreate{Currency: "EUR", LineItems: []client.LineItemAdd{{SKU: "MUG"}}})
//	quoted, err := backEnd.QuoteCart(ctx, cart.ID, client.Seen(cart.Context))
//	checkout, err := backEnd.OpenCheckout(ctx, cart.ID, client.Seen(quoted.Context), client.ExpectQuote(quoted.Quote))
//
// To set other headers, such as If-Match or Cart-Durability, pass [Header] to a method.
//
// # Errors
//
// If the server rejects a request of a [BackEnd] or a [Session], the method returns an error that wraps a [*Problem]:
//
//	if client.ProblemTypeOf(err) == client.ProblemLineLimit {
//		// The cart is full.
//	}
//
// # Sessions
//
// A [Session] tracks one cart for one goroutine. It sends the cart's token and the latest Cart-Context with each request, and retries
// like a BackEnd. Install it in a [ClientWithResponses], whose methods return the body in the field JSON200 or JSON201:
//
//	session := new(client.Session)
//	carts, err := client.NewClientWithResponses("http://127.0.0.1:8080", client.WithHTTPClient(session))
//
// Without a session, a ClientWithResponses only sends requests: it does not retry, and the caller must check each response's status.
// The remaining sections name its methods. BackEnd has the same ones, without the suffix WithResponse.
//
// # Updating and following a cart
//
// In a [CartPatch], nil fields are unchanged and [Null] deletes a field. [Session.Follow] yields the cart each time it
// changes. For large carts, [Minimal] and [Cart.Update] avoid transferring unchanged lines after each write.
//
// # Customers
//
// To log a customer in, set [Session.JWT]. Then call [Session.Merge] to merge the guest cart into the customer's cart,
// or [ClientWithResponses.GetMyCartWithResponse] if there is no guest cart. A server with an API key sets
// [Session.ShopperKey] and [Session.Customer] instead of the JWT, or calls [BackEnd.ForCustomer].
//
// # Quotes and checkout
//
// [ClientWithResponses.QuoteCartWithResponse] returns the cart with current prices and its total.
// [ClientWithResponses.OpenCheckoutWithResponse] opens a checkout for the cart as the session last saw it; pass
// [ExpectQuote] with the quote that the shopper saw. If the cart or its prices have changed, the returned [Problem]
// contains the current cart and quote. Show them to the shopper, remove any lines listed in [Problem.NotForSale], and
// open the checkout again.
//
// To buy only some lines, pass [SelectLines] when you ask for the quote. [ExpectQuote] then selects the same lines.
//
// A back end can limit what all sales together use up, such as a gift card's value, by passing [CheckoutCreate.Holds]
// to [Opening]. [ClientWithResponses.GetHoldUsageWithResponse] returns how much of a key is sold and pending.
// [ClientWithResponses.GetAvailabilityWithResponse] tells a product page which products are sold out.
//
// The back office finds a guest by email with [ClientWithResponses.ExportGuestWithResponse], and erases those matches with
// [ClientWithResponses.EraseGuestWithResponse].
//
// Package shop implements the shop's own endpoints and the payment recipe.
package client
