#!/bin/sh
# Walks through the life of a cart, using only curl and standard Unix tools. Each step checks its response, and the
# script exits at the first mismatch.
#
#   CARTD_URL=http://127.0.0.1:8080 examples/curl.sh
#
# If the node runs without --dev, the login and checkout steps need an API key with the storefront scope in
# STOREFRONT_KEY.
set -eu

url=${CARTD_URL:-http://127.0.0.1:8080}
token= customer= context= # curl omits headers with empty values

# request METHOD PATH [OPTION...] sends a request with the cart token or the customer's credentials, and with the last
# Cart-Context. It sets status, head and body, and updates context for the next request.
request() {
	method=$1 path=$2
	shift 2
	if [ -n "$customer" ]; then
		set -- -H "Cart-Customer: $customer" -H "Authorization: ${STOREFRONT_KEY:+Bearer $STOREFRONT_KEY}" "$@"
	fi
	response=$(curl -sS -i -X "$method" "$url$path" -H "Cart-Token: $token" -H "Cart-Context: $context" "$@" | tr -d '\r')
	head=$(printf '%s\n' "$response" | sed '/^$/q')
	body=$(printf '%s\n' "$response" | sed '1,/^$/d')
	status=$(printf '%s\n' "$head" | sed -n '1s/^[^ ]* \([0-9]*\).*/\1/p')
	seen=$(header Cart-Context)
	context=${seen:-$context}
}

# header NAME prints a header of the last response.
header() { printf '%s\n' "$head" | grep -i "^$1:" | sed 's/^[^:]*: *//'; }

# field NAME prints all values of a JSON field in the last response, one per line. The cart's own value comes before
# those of its line items. This works only for ids and numbers; real programs should use a JSON parser.
field() { printf '%s\n' "$body" | tr '{},' '\n\n\n' | sed -n "s/^\"$1\":\"\{0,1\}\([^\"]*\)\"\{0,1\}\$/\1/p"; }

# expect LABEL GOT WANT exits the script unless GOT equals WANT.
expect() {
	if [ "$2" != "$3" ]; then
		printf '%s: got "%s", want "%s", in the response to %s %s:\n%s\n' "$1" "$2" "$3" "$method" "$path" "$response" >&2
		exit 1
	fi
	printf '%s %s: %s %s\n' "$method" "$path" "$1" "$2"
}

json='Content-Type: application/json'

# Create a cart. Only this response contains its token.
request POST /v1/carts -H "$json" -d '{"currency":"EUR"}'
expect status "$status" 201
cart=/v1/carts/$(field id)
token=$(field token)

# A request with an Idempotency-Key counts once, even if it is retried after a lost response.
for attempt in first second; do
	request POST "$cart/line-items" -H "$json" -H 'Idempotency-Key: two-tees' -d '{"sku":"TEE-RED","options":{"size":"M"},"quantity":2}'
	expect "$attempt total_quantity" "$(field total_quantity)" 2
done
expect Idempotent-Replayed "$(header Idempotent-Replayed)" true
line=$(field id | sed -n 2p)

# Another device adds a third tee. A removal with the older context removes only the two tees that it has seen.
before=$context
request POST "$cart/line-items" -H "$json" -d '{"sku":"TEE-RED","options":{"size":"M"}}'
expect total_quantity "$(field total_quantity)" 3
context=$before
request DELETE "$cart/line-items/$line"
expect total_quantity "$(field total_quantity)" 1

request PATCH "$cart/line-items/$line" -H "$json" -d '{"quantity":5}'
expect total_quantity "$(field total_quantity)" 5
request PUT "$cart/discount-codes/SPRING"
expect status "$status" 200

# A conditional read returns no body if the cart has not changed.
request GET "$cart" -H "If-None-Match: $(header ETag)"
expect status "$status" 304

# Errors are problem documents. Programs should check the type; the detail is for people.
request PATCH "$cart/line-items/$line" -H "$json" -d '{"quantity":10000}'
expect status "$status" 422
expect type "$(field type)" /problems/validation-failed

# A batch of commands is applied atomically.
request POST "$cart/operations" -H "$json" -d '{"operations":[{"type":"decrement","sku":"TEE-RED","options":{"size":"M"}},{"type":"add","sku":"MUG"}]}'
expect total_quantity "$(field total_quantity)" 5

request DELETE "$cart"
expect status "$status" 204
request GET "$cart"
expect status "$status" 404

# Another guest creates a cart with two mugs.
token= context=
request POST /v1/carts -H "$json" -d '{"currency":"EUR","line_items":[{"sku":"MUG","quantity":2}]}'
expect status "$status" 201
guest="{\"cart_id\":\"$(field id | sed 1q)\",\"token\":\"$(field token)\",\"cart_context\":\"$context\"}"

# The guest logs in. Here the shop's back end identifies the customer. A browser would send "Authorization: Bearer JWT"
# instead.
customer=example-$(date +%s)-$$ context=
request GET '/v1/me/cart?currency=EUR'
if [ "$status" = 403 ] && [ -z "${STOREFRONT_KEY:-}" ]; then
	echo 'Skipping login and checkout: they need STOREFRONT_KEY, or a node with --dev.'
	exit 0
fi
expect status "$status" 200
cart=/v1/carts/$(field id)
request POST "$cart/line-items" -H "$json" -d '{"sku":"MUG"}'
expect total_quantity "$(field total_quantity)" 1

# Merge the guest cart into the customer cart. Repeating the merge changes nothing.
for attempt in first second; do
	request POST /v1/me/cart/merge -H "$json" -d "$guest"
	expect "$attempt total_quantity" "$(field total_quantity)" 3
done

# The back end prices the line. Shoppers get their prices from the catalog instead, if there is one.
request PATCH "$cart/line-items/$(field id | sed -n 2p)" -H "$json" -d '{"unit_price":{"amount":1200,"currency":"EUR"},"adjustable":true}'
expect status "$status" 200

# A quote has the total to show on the cart page. Its id also covers the email, the addresses and the shipping option.
request POST "$cart/quote"
expect status "$status" 200
total=$(printf '%s\n' "$body" | sed 's/.*"total":\({[^}]*}\).*/\1/')
quote_id=$(printf '%s\n' "$body" | sed -n 's/.*"messages":.*"id":\("[^"]*"\).*/\1/p') # absent until all nodes are upgraded

# A checkout contains exactly the units that the customer has seen. Units added during payment stay in the cart.
request POST "$cart/checkout" -H "$json" -d "{${quote_id:+\"quote_id\":$quote_id,}\"expected_total\":$total}"
expect status "$status" 201
checkout=$(header Location)
request POST "$cart/line-items" -H "$json" -d '{"sku":"MUG"}'
expect total_quantity "$(field total_quantity)" 4

# Only the back end can take a payment. It starts an attempt, charges the total under the attempt's idempotency_key, and
# completes the checkout. Here the first card is declined.
request POST "$checkout/payments"
expect attempt "$(field attempt)" 1
request POST "$checkout/payments/1/fail"
expect state "$(field state)" failed
request POST "$checkout/payments"
expect attempt "$(field attempt)" 2
request POST "$checkout/complete" -H "$json" -d '{"order_id":"1001","attempt":2}'
expect state "$(field state | sed 1q)" completed
expect total_quantity "$(field total_quantity)" 3
request GET "$cart"
expect total_quantity "$(field total_quantity)" 1
