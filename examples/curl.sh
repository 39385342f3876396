#!/bin/sh
# The life of a cart, with curl and what every Unix has. Each step says what it expects, and the script ends where that is
# not what it gets.
#
#   CARTD_URL=http://127.0.0.1:8080 examples/curl.sh
#
# That will do for a node with --dev. Another one needs STOREFRONT_KEY, an API key of that scope, for the login and the checkout.
set -eu

url=${CARTD_URL:-http://127.0.0.1:8080}
token= customer= context= # curl leaves out a header that has no value

# request METHOD PATH [OPTION...] sends a request with the token of the cart, or for a customer, and with what this client
# has seen of the cart. It sets status, head and body, and context for the next request.
request() {
	method=$1 path=$2
	shift 2
	if [ -n "$customer" ]; then
		set -- -H "Cart-Customer: $customer" -H "Authorization: ${STOREFRONT_KEY:+Bearer $STOREFRONT_KEY}" "$@"
	fi
	answer=$(curl -sS -i -X "$method" "$url$path" -H "Cart-Token: $token" -H "Cart-Context: $context" "$@" | tr -d '\r')
	head=$(printf '%s\n' "$answer" | sed '/^$/q')
	body=$(printf '%s\n' "$answer" | sed '1,/^$/d')
	status=$(printf '%s\n' "$head" | sed -n '1s/^[^ ]* \([0-9]*\).*/\1/p')
	seen=$(header Cart-Context)
	context=${seen:-$context}
}

# header NAME prints a header of the last answer.
header() { printf '%s\n' "$head" | grep -i "^$1:" | sed 's/^[^:]*: *//'; }

# field NAME prints the values of that name in the last answer, one a line, those of the cart before those of its lines. It
# will do for ids and numbers: a program has a JSON parser.
field() { printf '%s\n' "$body" | tr '{},' '\n\n\n' | sed -n "s/^\"$1\":\"\{0,1\}\([^\"]*\)\"\{0,1\}\$/\1/p"; }

# expect WHAT GOT WANTED ends the script unless it got what it wanted.
expect() {
	if [ "$2" != "$3" ]; then
		printf '%s is "%s" and not "%s", in the answer to %s %s:\n%s\n' "$1" "$2" "$3" "$method" "$path" "$answer" >&2
		exit 1
	fi
	printf '%s %s: %s %s\n' "$method" "$path" "$1" "$2"
}

json='Content-Type: application/json'

# The token comes with this answer alone.
request POST /v1/carts -H "$json" -d '{"currency":"EUR"}'
expect status "$status" 201
cart=/v1/carts/$(field id)
token=$(field token)

# A command has a key. Sent again, as after an answer that was lost, it counts once.
for attempt in first second; do
	request POST "$cart/line-items" -H "$json" -H 'Idempotency-Key: two-tees' -d '{"sku":"TEE-RED","options":{"size":"M"},"quantity":2}'
	expect "$attempt total_quantity" "$(field total_quantity)" 2
done
expect Idempotent-Replayed "$(header Idempotent-Replayed)" true
line=$(field id | sed -n 2p)

# Somebody else adds a third one. Who has not seen that removes the two that were there.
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

# Who has this version already gets no body.
request GET "$cart" -H "If-None-Match: $(header ETag)"
expect status "$status" 304

# A refusal is a problem: its type is for programs, its detail for people.
request PATCH "$cart/line-items/$line" -H "$json" -d '{"quantity":10000}'
expect status "$status" 422
expect type "$(field type)" /problems/validation-failed

# Several commands at once, all or none.
request POST "$cart/operations" -H "$json" -d '{"operations":[{"type":"decrement","sku":"TEE-RED","options":{"size":"M"}},{"type":"add","sku":"MUG"}]}'
expect total_quantity "$(field total_quantity)" 5

request DELETE "$cart"
expect status "$status" 204
request GET "$cart"
expect status "$status" 404

# Another guest takes two mugs.
token= context=
request POST /v1/carts -H "$json" -d '{"currency":"EUR","line_items":[{"sku":"MUG","quantity":2}]}'
expect status "$status" 201
guest="{\"cart_id\":\"$(field id | sed 1q)\",\"token\":\"$(field token)\",\"cart_context\":\"$context\"}"

# She logs in. Here the shop's back end says who she is; her browser would send "Authorization: Bearer JWT" instead.
customer=example-$(date +%s)-$$ context=
request GET '/v1/me/cart?currency=EUR'
if [ "$status" = 403 ] && [ -z "${STOREFRONT_KEY:-}" ]; then
	echo 'The login and the checkout are left out: they need STOREFRONT_KEY, or a node with --dev.'
	exit 0
fi
expect status "$status" 200
cart=/v1/carts/$(field id)
request POST "$cart/line-items" -H "$json" -d '{"sku":"MUG"}'
expect total_quantity "$(field total_quantity)" 1

# What she took as a guest comes into her own cart, once.
for attempt in first second; do
	request POST /v1/me/cart/merge -H "$json" -d "$guest"
	expect "$attempt total_quantity" "$(field total_quantity)" 3
done

# A checkout offers exactly what she has seen. What she adds while she pays is not sold, and stays.
request POST "$cart/checkout"
expect status "$status" 201
checkout=$(header Location)
request POST "$cart/line-items" -H "$json" -d '{"sku":"MUG"}'
expect total_quantity "$(field total_quantity)" 4

# Only the back end can say that she has paid: it authorises the payment, completes, and then captures.
request POST "$checkout/complete" -H "$json" -d '{"order_id":"1001"}'
expect state "$(field state)" completed
expect total_quantity "$(field total_quantity)" 3
request GET "$cart"
expect total_quantity "$(field total_quantity)" 1
