// Package client calls the HTTP API of cartd. Its types and the methods of [ClientWithResponses] are generated from the
// OpenAPI document; a [Session] is what the document asks of a client beside them:
//
//	session := new(client.Session)
//	carts, err := client.NewClientWithResponses("http://127.0.0.1:8080", client.WithHTTPClient(session))
//
// Each request then carries the token of the cart and what this client has seen of it, and is sent again, under one
// Idempotency-Key, until a node has answered. An answer that is no refusal is in JSON200 or JSON201. A refusal is an error,
// a [Problem]:
//
//	var problem *client.Problem
//	if errors.As(err, &problem) && problem.Type == "/problems/line-limit" {
//
// [Header] sets any other header of one request, such as If-Match or Cart-Durability. [Null] deletes a field in a patch.
// [Session.Follow] yields the cart whenever it changes. With [Minimal] and [Cart.Update] a long cart is not sent again with each change.
//
// To log a customer in, set Session.JWT, and call [Session.Merge] or GetMyCart. OpenCheckout offers what the session was shown last.
// If the cart or its prices have changed, the [Problem] has the current Cart: show it before opening again. Remove any lines in
// Problem.NotForSale first.
package client
