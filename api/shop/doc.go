// Package shop helps a shop's back end work with cartd.
//
// # Pages
//
// A [Storefront] gives the handlers of a server-rendered shop each visitor's cart. It keeps the cookies, creates a cart at the first
// add, replaces one that has expired, merges it at a login, and retries:
//
//	backEnd, err := client.NewBackEnd(os.Getenv("CARTD_URL"), os.Getenv("CARTD_API_KEY"))
//	store, err := shop.NewStorefront(backEnd, "EUR")
//
//	mux.HandleFunc("POST /add", func(w http.ResponseWriter, r *http.Request) {
//		shopper := store.Shopper(w, r, customerID(r)) // "" for a guest
//		cart, err := shopper.Add(r.Context(), client.LineItemAdd{SKU: r.FormValue("sku")})
//		if problem := shop.Rejection(err); problem != nil {
//			// Show problem.Detail.
//		}
//	})
//
// A purchase takes three handlers. The cart page calls [Shopper.Quote], and puts [Shopper.FormState] in its forms. The order form's
// handler calls [Shopper.OpenCheckout] and [Shopper.Pay], and the page to which the shopper returns calls [Shopper.Settle].
// examples/go in cartd's repository is a complete shop.
//
// # Endpoints
//
// [Endpoints] turns functions into the HTTP handlers that cartd calls. The handlers verify each request's signature:
//
//	endpoints, err := shop.NewEndpoints(os.Getenv("CARTD_WEBHOOK_SECRET"))
//	mux.Handle("/cartd/payment", endpoints.Payment(act))      // --payment-url
//	mux.Handle("/cartd/catalog", endpoints.Catalog(lookup))   // --catalog-url
//	mux.Handle("/cartd/quote", endpoints.Quote(quote))        // --quote-url
//	mux.Handle("/cartd/webhook", endpoints.Webhook(handlers)) // --webhook-url
//
// With [Endpoints.Payment], cartd takes each checkout to a paid order. Your function only creates, looks up, cancels or
// refunds one payment on your provider's hosted page. Save the order in [Webhooks.CheckoutCompleted].
//
// A pending payment attempt blocks the whole cart: no other checkout of the cart can be paid, even for other goods. Report a
// direct debit as [PaymentProcessing] until the bank has decided. cartd then keeps the checkout beyond its expiry.
//
// To sell no more than you have, set [Product.SalesLimit], or list a [Hold] in a [QuoteResponse]. A pending attempt keeps
// its units from other shoppers.
//
// Amounts are integers in the currency's minor unit according to ISO 4217, such as cents. A payment service's units can
// differ, so convert them. For example, 500 ISK is 500 in cartd and 50000 at Stripe.
//
// # Card forms on your own page
//
// Without a hosted page, your back end runs the payment. [Payments] charges a checkout's total through a [Provider], which
// you implement for your payment service:
//
//	payments := &shop.Payments{URL: "http://127.0.0.1:8080", APIKey: key}
//	result, err := payments.Pay(ctx, checkoutID, provider)
//
// Three other events need a call, so that no payment is left unfinished:
//
//   - The shopper returns from the provider's page: [Payments.Resume].
//   - The provider's webhook reports a payment: [Payments.ResumePayment].
//   - cartd's webhook reports checkout.expired: [Payments.Cancel].
//
// For a method that takes days, a [Provider] reports [StatePaid] as soon as you accept the order. Wait for the money in your
// order system.
//
// A shop can offer both ways. cartd and [Payments] each leave the other's attempts alone.
package shop
