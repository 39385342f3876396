package api

import (
	"cartd/api/overload"
	"cartd/api/ucp"
	"cartd/cart/rules"
	"cartd/internal/base/wire"
)

const (
	cartsPath     = "/v1/carts/"
	lineItemsPath = "/line-items"
	ticketsPath   = "/events/tickets"
)

// Route patterns.
const (
	cartsRoute       = "/v1/carts"
	cartRoute        = cartsPath + "{cart_id}"
	lineItemsRoute   = cartRoute + lineItemsPath
	lineItemRoute    = lineItemsRoute + "/{line_item_id}"
	operationsRoute  = cartRoute + "/operations"
	codeRoute        = cartRoute + "/discount-codes/{code}"
	eventsRoute      = cartRoute + "/events"
	ticketsRoute     = cartRoute + ticketsPath
	quoteRoute       = cartRoute + "/quote"
	tokensRoute      = cartRoute + "/tokens"
	handoffRoute     = cartRoute + "/handoff"
	explanationRoute = cartRoute + "/explanation"
	obstaclesRoute   = cartRoute + "/obstacles"
	myCartRoute      = "/v1/me/cart"
	mergeRoute       = myCartRoute + "/merge"
	customerRoute    = "/v1/customers/{customer_id}"
	linkRoute        = customerRoute + "/merge"
	guestsRoute      = "/v1/guests"
	openRoute        = cartRoute + "/checkout"
	checkoutsRoute   = "/v1/checkouts"
	checkoutRoute    = checkoutsRoute + "/{checkout_id}"
	completeRoute    = checkoutRoute + "/complete"
	cancelRoute      = checkoutRoute + "/cancel"
	eraseRoute       = checkoutRoute + "/erase"
	payRoute         = checkoutRoute + "/pay"
	settleRoute      = checkoutRoute + "/settle"
	paymentsRoute    = checkoutRoute + "/payments"
	paymentRoute     = paymentsRoute + "/{attempt}"
	failRoute        = paymentRoute + "/fail"
	holdsRoute       = "/v1/holds"
	limitsRoute      = "/v1/sales-limits"
	tasksRoute       = "/v1/tasks"

	availabilityRoute = "/v1/availability"

	discoveryRoute = "/.well-known/ucp"
	agentBase      = "/ucp/{release}"
	profileRoute   = agentBase + "/profile"
	mcpRoute       = agentBase + "/mcp"
)

// endpoints has a row for each operation of openapi.yaml, with its handler. A GET row covers HEAD too.
var endpoints = []endpoint{
	// Carts.
	{
		method: "POST", pattern: cartsRoute, handle: (*Server).createCart,
		audience: guests, waitsFor: theCatalog, body: jsonBody, stores: newCart,
		fields: []newInput{added(rules.WireSelling, "adjustable").within("line_items"), added(wire.Orders, "hold_price").within("line_items")},
	},
	{
		method: "GET", pattern: cartRoute, handle: withParam("cart_id", (*Server).getCart),
		audience: holdersOrStaff,
	},
	{
		method: "PATCH", pattern: cartRoute, handle: withParam("cart_id", (*Server).updateCart),
		audience: cartHolders, body: jsonBody,
		fields: []newInput{
			added(rules.WireSelling, "shipping_address", "billing_address", "shipping_option"),
			added(wire.Orders, "shipping_address", "billing_address").onlyAtOwner(), // older nodes reject or do not normalize some addresses
		},
	},
	{
		method: "DELETE", pattern: cartRoute, handle: withParam("cart_id", (*Server).eraseCart),
		audience: holdersOrAdmin, action: eraseCart,
		body: optionalBody, stores: nothing, ownerSince: ledgerSince,
	},
	{
		method: "POST", pattern: lineItemsRoute, handle: withParam("cart_id", (*Server).addLineItem),
		audience: cartHolders, waitsFor: theCatalog, body: jsonBody,
		fields: []newInput{added(rules.WireSelling, "adjustable"), added(wire.Orders, "hold_price")},
	},
	{
		method: "DELETE", pattern: lineItemsRoute, handle: withParam("cart_id", (*Server).clearLineItems),
		audience: cartHolders,
	},
	{
		method: "PATCH", pattern: lineItemRoute, handle: withParams("cart_id", "line_item_id", (*Server).updateLineItem),
		audience: cartHolders, waitsFor: theCatalog, body: jsonBody,
		fields: []newInput{added(rules.WireSelling, "unit_price", "adjustable"), added(wire.Orders, "hold_price")},
	},
	{
		method: "DELETE", pattern: lineItemRoute, handle: withParams("cart_id", "line_item_id", (*Server).removeLineItem),
		audience: cartHolders,
	},
	{
		method: "PUT", pattern: codeRoute, handle: withParams("cart_id", "code", (*Server).putDiscountCode),
		audience: cartHolders, stores: pathValue,
	},
	{
		method: "DELETE", pattern: codeRoute, handle: withParams("cart_id", "code", (*Server).removeDiscountCode),
		audience: cartHolders,
	},
	{
		method: "POST", pattern: operationsRoute, handle: withParam("cart_id", (*Server).applyOperations),
		audience: cartHolders, waitsFor: theCatalog, body: jsonBody,
		fields: []newInput{added(rules.WireSelling, "adjustable").within("operations"), added(wire.Orders, "hold_price").within("operations")},
	},
	{
		method: "GET", pattern: eventsRoute, handle: (*Server).followCart,
		audience: holdersOrStaff, response: streamedResponse,
	},
	{
		method: "POST", pattern: ticketsRoute, handle: withParam("cart_id", (*Server).createTicket),
		audience: holdersOrStaff, priority: overload.Read,
	},
	{method: "POST", pattern: tokensRoute, handle: (*Server).createToken, audience: storefront, since: rules.WireSelling},
	{
		method: "POST", pattern: handoffRoute, handle: (*Server).handOffCart, audience: cartHolders, body: jsonBody,
		priority: overload.Opening, since: wire.Agents,
	},
	{
		method: "POST", pattern: quoteRoute, handle: (*Server).quoteCart, audience: cartHolders, waitsFor: theShop, body: optionalBody,
		since: rules.WireSelling, fields: []newInput{added(wire.Orders, "line_item_ids")},
		ownerSince: wire.Orders, // older nodes ignore the body, and the unit prices of the quote endpoint
	},

	// Customers.
	{
		method: "GET", pattern: myCartRoute, handle: (*Server).getMyCart,
		audience: customers, ofMyCart: true, since: rules.WireCustomers,
	},
	{
		method: "POST", pattern: mergeRoute, handle: (*Server).mergeCart,
		audience: customers, waitsFor: theCatalog, body: jsonBody, since: rules.WireCustomers,
	},
	{
		method: "POST", pattern: linkRoute, handle: (*Server).mergeCustomer, audience: storefront,
		waitsFor: theLedger, body: jsonBody, since: rules.WireSelling,
	},

	// Checkouts.
	{
		method: "POST", pattern: openRoute, handle: withParam("cart_id", (*Server).openCheckout),
		audience: cartHolders,
		waitsFor: theLedger | theShop, body: optionalBody, stores: copyOfCart, priority: overload.Opening,
		since: rules.WireCustomers,
		fields: []newInput{
			added(rules.WireSelling, "expected_total", "adjustments", "private_metadata"),
			added(wire.Orders, "quote_id", "holds", "line_item_ids"),
		},
	},
	{
		method: "GET", pattern: checkoutRoute, handle: withParam("checkout_id", (*Server).getCheckout),
		audience: holdersOrStaff, waitsFor: theLedger, since: rules.WireCustomers,
	},
	{
		method: "POST", pattern: completeRoute, handle: withParam("checkout_id", (*Server).completeCheckout),
		audience: storefront, waitsFor: theLedger | theShop, body: jsonBody,
		since: rules.WireCustomers, fields: []newInput{added(rules.WireSelling, "attempt")},
	},
	{
		method: "POST", pattern: cancelRoute, handle: withParam("checkout_id", (*Server).cancelCheckout),
		audience: cartHolders, waitsFor: theLedger, since: rules.WireCustomers,
	},
	{
		method: "POST", pattern: payRoute, handle: (*Server).payCheckout, audience: cartHolders,
		waitsFor: theLedger | thePayments, body: jsonBody, stores: onlyAttempt, since: wire.Payments,
	},
	{
		method: "POST", pattern: settleRoute, handle: (*Server).settleCheckout, audience: cartHolders,
		waitsFor: theLedger | thePayments, priority: overload.Essential, since: wire.Payments,
	},
	{
		method: "POST", pattern: paymentsRoute, handle: (*Server).startPayment, audience: storefront,
		waitsFor: theLedger | theShop, since: rules.WireSelling,
	},
	{
		method: "PATCH", pattern: paymentRoute, handle: (*Server).updatePayment, audience: storefront,
		waitsFor: theLedger, body: jsonBody, since: rules.WireSelling,
	},
	{
		method: "POST", pattern: failRoute, handle: (*Server).failPayment, audience: anyKey, action: endPayment,
		waitsFor: theLedger, since: rules.WireSelling,
	},
	{
		method: "GET", pattern: holdsRoute, handle: (*Server).getHoldUsage, audience: backEnds,
		waitsFor: theLedger, since: wire.Orders,
	},

	// Products.
	{
		method: "GET", pattern: availabilityRoute, handle: (*Server).getAvailability, audience: everyone,
		waitsFor: theShop, since: wire.Launch,
	},
	{
		method: "GET", pattern: limitsRoute, handle: (*Server).listSalesLimits, audience: anyKey,
		waitsFor: theLedger | theShop, since: wire.Launch,
	},

	// The back office.
	{
		method: "GET", pattern: cartsRoute, handle: (*Server).listCarts,
		audience: staff,
		since:    rules.WireCustomers, parameters: []newInput{added(wire.Orders, "email")},
	},
	{
		method: "GET", pattern: explanationRoute, handle: withParam("cart_id", (*Server).explainCart),
		audience: staff, since: rules.WireCustomers,
	},
	{
		method: "GET", pattern: obstaclesRoute, handle: (*Server).getObstacles, audience: staff,
		waitsFor: theLedger | theShop, since: wire.Launch,
	},
	{
		method: "GET", pattern: checkoutsRoute, handle: (*Server).listCheckouts,
		audience: staff, waitsFor: theLedger, since: rules.WireCustomers,
		parameters: []newInput{
			added(rules.WireSelling, sellingFilters...),
			added(wire.Orders, "payment_state"),
			added(wire.Launch, "payment_reference"),
		},
	},
	{
		// This route has no wire version of its own. It is never forwarded, and the back office copes with an older node's 404.
		method: "GET", pattern: tasksRoute, handle: (*Server).listTasks, audience: staff, waitsFor: theLedger, since: rules.WireCustomers,
	},
	{
		method: "POST", pattern: eraseRoute, handle: (*Server).eraseCheckout, audience: backOffice, action: eraseCheckout,
		waitsFor: theLedger, body: optionalBody, since: rules.WireSelling,
	},
	{
		method: "GET", pattern: customerRoute, handle: withParam("customer_id", (*Server).exportCustomer),
		audience: backOffice, action: exportCustomer, waitsFor: theLedger, since: rules.WireCustomers,
	},
	{
		method: "DELETE", pattern: customerRoute, handle: withParam("customer_id", (*Server).eraseCustomer),
		audience: backOffice, action: eraseCustomer,
		waitsFor: theLedger, body: optionalBody, stores: nothing, since: rules.WireCustomers,
		parameters: []newInput{added(rules.WireSelling, eraseOptions)},
	},
	{
		method: "GET", pattern: guestsRoute, handle: (*Server).exportGuest, audience: backOffice, action: exportGuest,
		waitsFor: theLedger, since: wire.Orders,
	},
	{
		method: "DELETE", pattern: guestsRoute, handle: (*Server).eraseGuest, audience: backOffice, action: eraseGuest,
		waitsFor: theLedger, body: optionalBody, stores: nothing, since: wire.Orders,
	},

	// The node.
	{method: "GET", pattern: "/readyz", handle: (*Server).getReadiness, audience: unchecked},
	{method: "GET", pattern: "/openapi.yaml", handle: (*Server).getOpenAPI, audience: unchecked},
}

// agentEndpoints has a row for each route of UCP, which has specifications of its own. Their audience is everyone, and they need
// [wire.Agents].
var agentEndpoints = []endpoint{
	{method: "GET", pattern: discoveryRoute},
	{method: "GET", pattern: profileRoute},
	{method: "POST", pattern: mcpRoute, body: jsonBody}, // a tool call then takes the row of its REST route
	{method: "POST", pattern: agentBase + "/carts", waitsFor: theCatalog | theShop, body: jsonBody, stores: newCart},
	{method: "GET", pattern: agentBase + ucp.CartPath, waitsFor: theShop},
	{method: "PUT", pattern: agentBase + ucp.CartPath, waitsFor: theCatalog | theShop, body: jsonBody},
	{method: "POST", pattern: agentBase + ucp.CartPath + "/cancel", waitsFor: theShop},
	{method: "POST", pattern: agentBase + "/catalog/search", waitsFor: theShop, body: jsonBody, stores: nothing, priority: overload.Read},
	{method: "POST", pattern: agentBase + "/catalog/lookup", waitsFor: theShop, body: jsonBody, stores: nothing, priority: overload.Read},
	{method: "POST", pattern: agentBase + "/catalog/product", waitsFor: theShop, body: jsonBody, stores: nothing, priority: overload.Read},
}
