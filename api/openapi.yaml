openapi: 3.0.3
info:
  title: cartd
  version: v1
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
  description: |
    The cartd API stores shopping carts for storefronts. Any node accepts writes to any cart at any time, and concurrent
    writes are merged in a way that preserves the shopper's intent.

    ## Authentication

    **Guests.** `POST /v1/carts` requires no credentials. The response contains a `token`, which is returned only once.
    Send it in the `Cart-Token` header of every request for that cart, and protect it like a password. Without the
    token, the API responds as if the cart did not exist.

    **Customers.** For a logged-in customer, send the JWT from your identity provider as `Authorization: Bearer …`. The
    JWT grants access only to that customer's carts, one per currency. Use `GET /v1/me/cart` to retrieve a cart, and
    `POST /v1/me/cart/merge` to merge a guest cart into it at login.

    **Back ends.** Your own servers send an API key as `Authorization: Bearer …`, and can access any cart.

    ## Prices

    Only a caller whose API key has the `storefront` scope can set `unit_price`, `title` and `image_url`. Other callers
    get a 422 if they send these fields. Omitted fields are filled in from the catalog. If a catalog is configured,
    adding a product that it does not list also requires a `storefront` key.

    Changing a line's quantity with `PATCH` or a `set` operation keeps its price. Adding to a line refreshes its price,
    title and image from the catalog. Opening a checkout updates catalog prices.

    A quantity can always be decreased. Without an API key, it can be increased only if the product is still for sale
    and your back end has not given the line a custom price. With `--legacy-pricing`, shoppers can increase
    custom-priced lines, and `set` applies the catalog price.

    ## Cart context

    Responses that contain a cart include a `Cart-Context` header, which identifies the changes that the client has
    seen. Send the latest value with your next request for that cart. No node will then return an older state, and your
    write affects only the changes that you have seen. For example, removing a line keeps any units that another client
    added in the meantime.

    Concurrent adds are summed, regardless of which nodes accepted them. If a quantity is set twice concurrently, the
    later write wins.

    ## Idempotent requests

    Send a unique `Idempotency-Key`, such as a UUID, with each write. If you get no response, retry with the same key:
    the write is applied only once. After a 429 or 503, wait for the number of seconds in `Retry-After` before you
    retry. A 2xx response means that the write is durable.

    ## Minimal responses

    With `Prefer: return=minimal`, the response to a write omits unchanged lines. All other fields, including the
    totals, still describe the whole cart. A minimal response has a `Preference-Applied` header and a
    `removed_line_item_ids` field. To update your copy of the cart, delete the lines listed in `removed_line_item_ids`
    or `line_items`, then insert each element of `line_items` at its `position`.

    Send the `Cart-Context` of your copy. If the cart has changed since then, through another client or an earlier
    attempt of the same request, you get the whole cart instead. Nodes that run an earlier release always return the
    whole cart. Without `Cart-Context` there is no such check: you can use the response for a badge or a total, but not
    to update a copy, and its context and `ETag` refer to the whole cart.

    ## Compression

    If `Accept-Encoding` includes gzip, 200 responses of 8 KiB or more are compressed, with the same `ETag`. Event
    streams are never compressed. Only the lines are compressed, separately for each cart, so the response length does
    not leak the contents of other fields.

    ## Rate limits

    Callers without an API key, including customers, are limited per IP address. The default is 20 requests per second,
    with bursts of 40. An IPv6 /64 network counts as one address. Responses from cart endpoints report the limit in the
    `RateLimit-Policy` and `RateLimit` headers. Requests over the limit return 429 `rate-limited` with `Retry-After`.

    By default, each node also enforces the following limits on these callers. Exceeding one returns 429 `rate-limited`.

    - 400 open event streams. `Retry-After` is 60. Until then, poll the cart occasionally and do not request tickets.
    - 50,000 new carts and 256 MiB of writes per day, where an IPv6 /56 network counts as one address. Both quotas
      refill evenly over the day, and `Retry-After` says when the request will fit. Reads, tickets and `DELETE` requests
      are exempt.
    - A burst of 16 MiB of the node's web pages and this document. This quota refills within 10 seconds.

    The server closes the connection of a client that does not read its responses. An HTTP/2 connection carries up to
    100 concurrent requests.

    ## Errors

    Errors are returned as RFC 9457 problem details, with the media type `application/problem+json`. In code, match on
    `type`, which has the form `/problems/<name>`. `detail` is a human-readable message, and `errors` identifies the
    invalid values. In addition to the errors listed for each endpoint, an unknown path returns 404 `not-found`, and an
    unsupported method returns 405 `method-not-allowed` with an `Allow` header.

    Malformed HTTP requests are rejected before they reach the API. They get a one-line text response with status 400,
    417, 431 (headers over 32 KiB) or 501, and the connection is closed.

    ## Requests

    Request bodies must be uncompressed UTF-8 JSON of at most 64 KiB. Unknown fields, duplicate keys, trailing data,
    invalid UTF-8, and control characters other than line breaks and tabs return 400. Values that have the wrong type or
    are out of range return 422, and `errors` lists up to 20 of them. Checks that depend on the cart or the catalog run
    only after all values are valid. When you create a cart, add a line or apply operations, `null` is the same as
    omitting the field. In a `PATCH`, `null` deletes the field.

    On the list and merge endpoints, an unknown or repeated query parameter returns 400, and an out-of-range value
    returns 422. Repeating a single-valued header returns 400. `HEAD` behaves like `GET` without the response body.

    Timestamps are in RFC 3339 format, in UTC. A monetary amount is an integer in the currency's minor unit, such as
    cents, with an ISO 4217 currency code. Totals are computed from the lines. Byte limits refer to the UTF-8 encoding.
    A schema's `maxLength` counts characters, so the byte limit is the stricter one.

    ## Text fields

    | Field | Line breaks and tabs allowed | Direction marks allowed | Stored |
    |---|---|---|---|
    | `note`, values in `options` and `metadata` | Yes | Yes | Byte for byte |
    | `title` | No | Yes | Byte for byte |
    | Keys in `options` and `metadata`, `image_url` | No | No | Byte for byte; must not be blank |
    | Discount codes, `email` | No | No | Trimmed of spaces and invisible characters |
    | `sku` | No | No | Trimmed likewise and normalized to NFC; `="00420"` becomes `00420` |

    Line breaks are LF, CR, VT, FF and U+0085. Direction marks are U+200E, U+200F, U+061C, U+202A–U+202E and
    U+2066–U+2069. A disallowed character returns a 422 that names the character. SKUs and discount codes are
    case-sensitive, and return 422 if they are empty after trimming. If an earlier release stored a SKU or code without
    normalizing it, you can refer to it exactly as the API returns it.

    ## Webhooks

    Nodes that run with `--webhook-url` post events of the form `{"type", "timestamp", "data"}` to that URL. For
    `checkout.opened`, `checkout.completed`, `checkout.cancelled` and `checkout.expired`, `data` is a `Checkout`. For
    `cart.abandoned`, it is a `Cart`.

    Deliveries follow the Standard Webhooks specification. `webhook-id` is the same on every attempt, and
    `webhook-timestamp` is in seconds. For each secret, `webhook-signature` contains `v1,` followed by the
    base64-encoded HMAC-SHA256 of `<id>.<timestamp>.<body>`.

    Events are delivered at least once, in any order. If your endpoint does not return a 2xx within 15 seconds, delivery
    is retried, for up to 10 attempts in 75 hours. Return 410 to stop the retries for an event.
servers:
  - url: /
    description: The node that serves this document.
tags:
  - {name: carts, description: 'Create, retrieve, update and erase carts.'}
  - {name: line items, description: 'Add, update and remove the products in a cart.'}
  - {name: discount codes, description: Store the discount codes that a shopper enters.}
  - {name: operations, description: Apply several changes atomically in one request.}
  - {name: events, description: Stream a cart's changes as they happen.}
  - {name: customers, description: Access the carts of logged-in shoppers.}
  - {name: checkouts, description: 'Sell exactly what the shopper saw, at most once.'}
  - {name: back office, description: Endpoints that require an API key with the `admin` scope.}
  - {name: document, description: The OpenAPI description of this API.}
  - {name: node, description: Health checks for load balancers.}
security:
  - CartToken: []
  - Customer: []
  - APIKey: []
  - {APIKey: [], CartCustomer: []}
paths:
  /v1/carts:
    post:
      operationId: CreateCart
      tags: [carts]
      summary: Create a guest cart
      description: |
        Creates a cart for a guest. This is the only response that includes the cart's `token`, which grants access to
        this cart alone.

        `Idempotency-Key` is ignored, because the server stores only a hash of the token. A retry creates another cart,
        and the unused one eventually expires. `If-None-Match: *` always succeeds, because the cart does not exist yet.

        Customers get a 403 and should use `/v1/me/cart` instead.
      security:
        - {}
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CartCreate'}
            example: {currency: EUR}
      responses:
        '201':
          description: The new cart and its token.
          headers:
            Location: {$ref: '#/components/headers/Location'}
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CreatedCart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409': {$ref: '#/components/responses/CurrencyMismatch'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    get:
      operationId: ListCarts
      tags: [back office]
      summary: List carts
      description: |
        Returns a page of carts, least recently updated first. The results come from the region's database, which can
        lag by a few seconds. A cart that is not updated while you paginate appears exactly once; an updated cart can
        appear again. Empty parameters are ignored.
      security:
        - APIKey: []
      parameters:
        - name: customer_id
          in: query
          description: Only return this customer's carts and the guest carts that were merged into them.
          schema: {type: string, maxLength: 255}
        - name: state
          in: query
          description: Only return carts in this state.
          schema: {$ref: '#/components/schemas/CartState'}
        - name: updated_before
          in: query
          description: Only return carts that were last updated before this time.
          schema: {type: string, format: date-time, example: '2036-07-01T00:00:00Z'}
        - name: updated_after
          in: query
          description: Only return carts that were last updated after this time.
          schema: {type: string, format: date-time, example: '2026-06-01T00:00:00Z'}
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of carts.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CartList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}:
    parameters:
      - $ref: '#/components/parameters/CartID'
    get:
      operationId: GetCart
      tags: [carts]
      summary: Retrieve a cart
      description: |
        Returns the cart, including only durable changes. If you send `Cart-Context`, the result is never older than
        that context.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The cart.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cart'}
        '304':
          description: The cart's current version matches `If-None-Match`.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    patch:
      operationId: UpdateCart
      tags: [carts]
      summary: Update a cart
      description: |
        Updates the cart's note, email or metadata with a JSON merge patch (RFC 7396). Omitted fields are unchanged, and
        `null` deletes a field. Concurrent updates are resolved by last writer wins, separately for each field and each
        `metadata` key.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CartPatch'}
            example: {note: Please ring twice, metadata: {channel: app}}
          application/merge-patch+json:
            schema: {$ref: '#/components/schemas/CartPatch'}
            example: {note: Please ring twice, metadata: {channel: app}}
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: EraseCart
      tags: [carts]
      summary: Erase a cart
      description: |
        Permanently erases a guest cart. This cannot be undone. Later requests for the cart return 404, so treat a 404
        as success if you are retrying after a lost response.

        The response waits up to 100 ms for the other nodes in the region. Slower or disconnected nodes, and other
        regions, can still return the cart and accept changes until the erasure reaches them. Those changes are erased
        too.

        Shortly after the response, the email, note and metadata are removed from the cart's checkouts. An open checkout
        can still be completed.

        A customer cart is emptied instead of erased, and the customer keeps the cart and its checkouts. To erase a
        customer, use `DELETE /v1/customers/{customer_id}`.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: The cart was erased, or emptied if it belongs to a customer.
          headers:
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/line-items:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: AddLineItem
      tags: [line items]
      summary: Add a line item
      description: |
        Adds units to the line with this SKU and these options, creating the line if necessary. A price, title or image
        from the request or the catalog replaces the line's current value. A title or image that the catalog no longer
        has is removed. A previously removed line returns to its original position, without its old price, title, image
        or metadata.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LineItemAdd'}
            example: {sku: TEE-RED, options: {size: M}, quantity: 2}
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '409': {$ref: '#/components/responses/CurrencyMismatch'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: ClearLineItems
      tags: [line items]
      summary: Remove all line items
      description: |
        Removes all units that the client has seen from every line. Units that were added concurrently remain.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/line-items/{line_item_id}:
    parameters:
      - $ref: '#/components/parameters/CartID'
      - $ref: '#/components/parameters/LineItemID'
    patch:
      operationId: UpdateLineItem
      tags: [line items]
      summary: Update a line item
      description: |
        Updates a line's quantity or metadata. Send `quantity` to set the quantity, or `quantity_delta` to increase or
        decrease it, but not both. The line is removed if no units remain. Returns 404 if the line is not in the cart.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/LineItemPatch'}
            example: {quantity: 3}
          application/merge-patch+json:
            schema: {$ref: '#/components/schemas/LineItemPatch'}
            example: {quantity: 3}
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/LineItemNotFound'}
        '409': {$ref: '#/components/responses/CurrencyMismatch'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: RemoveLineItem
      tags: [line items]
      summary: Remove a line item
      description: |
        Removes the units of the line that the client has seen. Units that were added concurrently remain. Returns 404
        if the line is not in the cart.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/LineItemNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/discount-codes/{code}:
    parameters:
      - $ref: '#/components/parameters/CartID'
      - $ref: '#/components/parameters/DiscountCode'
    put:
      operationId: PutDiscountCode
      tags: [discount codes]
      summary: Add a discount code
      description: |
        Stores a discount code on the cart. cartd only stores codes; your shop decides what they are worth. If the cart
        already has the code, it keeps it. If a code is added and removed concurrently, the add wins.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: RemoveDiscountCode
      tags: [discount codes]
      summary: Remove a discount code
      description: |
        Removes a discount code from the cart. If the cart does not have the code, nothing changes and the response is
        200.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200': {$ref: '#/components/responses/Cart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/operations:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: ApplyOperations
      tags: [operations]
      summary: Apply a batch of operations
      description: |
        Applies up to 100 operations in order, such as the changes that a client queued while offline. The batch is
        atomic: if any operation is rejected, none is applied.

        An operation with an `operation_id` is applied only once, no matter how often or to which node you send it. If
        the line is not in the cart, `set` creates it, and `decrement` and `remove` do nothing.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/OperationBatch'}
            example: {operations: [{type: add, sku: MUG, quantity: 2}, {type: decrement, sku: MUG}]}
      responses:
        '200':
          description: The cart after the last operation, and the result of each operation.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            Idempotent-Replayed: {$ref: '#/components/headers/IdempotentReplayed'}
            Preference-Applied: {$ref: '#/components/headers/PreferenceApplied'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/OperationResults'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/LineItemNotFound'}
        '409': {$ref: '#/components/responses/CurrencyMismatch'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/events:
    parameters:
      - $ref: '#/components/parameters/CartID'
    get:
      operationId: FollowCart
      tags: [events]
      summary: Stream cart events
      description: |
        Opens a stream of server-sent events. The server sends the current cart, and sends it again whenever it changes
        on any node. `data` is the cart as a single line of JSON, and `id` is its `Cart-Context`.

        - `cart.snapshot` is the first event. It is omitted if `Last-Event-ID` identifies the current state, or a state
          that has not reached this region yet.
        - `cart.updated` is sent for each newer state. A slow client skips intermediate states and receives the latest
          one.
        - `cart.expired` has the data `{}` and ends the stream.
        - `cart.merged` means that the guest logged in. Its data contains `merged_into`, and it ends the stream.

        The server sends a comment every 15 seconds as a heartbeat. A stream lasts at most an hour. It also ends when
        the cart is gone, when its JWT expires, and at the next event or heartbeat after its API key or its JWT's
        signing key is revoked. It can end at any time if a node stops or carts move between nodes. The `retry` field
        says how long to wait before you reconnect.

        An `EventSource` reconnects automatically, but stops permanently on any status other than 200, which happens
        once its ticket has expired. In that case, create a new ticket and a new `EventSource`. `EventSource` does not
        expose the status, so the cause could also be a 429 for too many streams (see "Rate limits"). Increase the delay
        after each failed attempt, up to a minute, and poll the cart in the meantime.
      security:
        - CartToken: []
        - Ticket: []
        - Customer: []
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/LastEventID'
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A stream of `CartEvent` objects.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            text/event-stream:
              schema: {type: string}
              x-itemSchema: {$ref: '#/components/schemas/CartEvent'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/events/tickets:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: CreateTicket
      tags: [events]
      summary: Create an event stream ticket
      description: |
        Creates a short-lived credential for browsers, whose `EventSource` cannot send headers. The ticket is valid on
        any node, and grants access only to this cart's event stream. An open stream continues after its ticket expires.
        If the cart is a customer cart that has not been saved yet, this request creates it. The request has no body.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '201':
          description: The ticket.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Ticket'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/explanation:
    parameters:
      - $ref: '#/components/parameters/CartID'
    get:
      operationId: ExplainCart
      tags: [back office]
      summary: Explain a cart's quantities
      description: |
        Returns the entries that make up each line's quantity. Also works for merged and expired carts until they are
        purged. Removed units have no entries.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The cart and the entries of each line.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Explanation'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/checkout:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: OpenCheckout
      tags: [checkouts]
      summary: Open a checkout
      description: |
        Opens a checkout for exactly the cart contents that `Cart-Context` identifies, with the cart's current note and
        email. Returns 428 if the header is missing, and 422 if the cart had no lines at that context. The request has
        no body.

        Lines that were added after that context are not part of the offer. If anything in the offer has since been
        removed, sold or repriced, the response is a 409 that contains the current cart. Show that cart to the shopper,
        then open a checkout with its context.

        The offer is checked against the catalog, unless the node runs with `--keep-prices`. An outdated price returns a
        409 with the repriced cart. A product that is no longer for sale returns a 409 with `not_for_sale`. Lines priced
        by a back end are exempt. A successful request does not reprice the cart.

        For 48 hours, reusing an `Idempotency-Key` returns the original checkout, regardless of its state and even with
        a different `Cart-Context`. Use a new key each time you show the cart.
      parameters:
        - name: Cart-Context
          in: header
          required: true
          description: The `Cart-Context` of the cart as the shopper saw it.
          schema: {type: string}
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A checkout for the same offer was already open. This lets two tabs share one checkout.
          headers:
            Location: {$ref: '#/components/headers/Location'}
            Idempotent-Replayed: {$ref: '#/components/headers/IdempotentReplayed'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checkout'}
        '201':
          description: The new checkout.
          headers:
            Location: {$ref: '#/components/headers/Location'}
            Idempotent-Replayed: {$ref: '#/components/headers/IdempotentReplayed'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checkout'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '410': {$ref: '#/components/responses/Gone'}
        '412': {$ref: '#/components/responses/PreconditionFailed'}
        '422': {$ref: '#/components/responses/Invalid'}
        '428': {$ref: '#/components/responses/PreconditionRequired'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts:
    get:
      operationId: ListCheckouts
      tags: [back office]
      summary: List checkouts
      description: Returns a page of checkouts, oldest first. Empty parameters are ignored.
      security:
        - APIKey: []
      parameters:
        - name: cart_id
          in: query
          description: Only return checkouts of this cart.
          schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        - name: state
          in: query
          description: Only return checkouts in this state.
          schema: {$ref: '#/components/schemas/CheckoutState'}
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of checkouts.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CheckoutList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    get:
      operationId: GetCheckout
      tags: [checkouts]
      summary: Retrieve a checkout
      description: |
        Returns the checkout. Requires access to its cart, or to the customer cart into which that cart was merged.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The checkout.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checkout'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}/complete:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: CompleteCheckout
      tags: [checkouts]
      summary: Complete a checkout
      description: |
        Records the sale and removes the sold units from the cart. Requires an API key with the `storefront` scope,
        because a browser cannot be trusted to confirm a payment.

        Authorize the payment first, then complete the checkout, then capture the payment, so that a 409 never leaves
        the shopper charged. After a 503, retry: the sale is recorded only once. After `checkout-closed`, retrieve the
        checkout and release the payment only if the checkout is not completed.

        An expired checkout can still be completed for 7 days, provided that nothing else in its cart has been sold in
        the meantime.
      security:
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckoutCompletion'}
            example: {order_id: A-1042}
      responses:
        '200':
          description: The completed checkout. Also returned if it was already completed.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checkout'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}/cancel:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: CancelCheckout
      tags: [checkouts]
      summary: Cancel a checkout
      description: |
        Cancels a checkout that will not be paid. The cart is unchanged. Requires access to the checkout's cart, or to
        the customer cart into which that cart was merged. The request has no body.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The canceled checkout. Also returned if it was already canceled.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Checkout'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/me/cart:
    get:
      operationId: GetMyCart
      tags: [customers]
      summary: Retrieve the customer's cart
      description: |
        Returns the customer's cart in the given currency. A customer has one cart per currency, with the same ID in
        every region.

        If the cart does not exist yet, an empty cart is returned without being saved. Its ID works with all cart
        endpoints, and the first write creates the cart. The cart is emptied 90 days after its last write.
      security:
        - Customer: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - name: currency
          in: query
          required: true
          description: Three-letter ISO 4217 currency code, in uppercase.
          schema: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The customer's cart.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cart'}
        '304':
          description: The cart's current version matches `If-None-Match`.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '410': {$ref: '#/components/responses/Gone'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/me/cart/merge:
    post:
      operationId: MergeCart
      tags: [customers]
      summary: Merge a guest cart
      description: |
        Merges a guest cart into the customer's cart of the same currency. Quantities are summed, and units that were
        removed from either cart stay removed. The merge is idempotent, even if it runs in two regions at once.

        Afterward, requests for the guest cart return 410 `cart-merged`. If a node accepts a write to the guest cart
        before it learns of the merge, that write is carried over automatically.

        Nothing is dropped if the result exceeds a limit; the cart reports it in `warnings`. The merge is rejected, with
        422 `size-limit`, only if the result would be more than twice the maximum cart size.

        A wrong token or an unknown cart returns 404. A `cart_id` that names a customer cart returns 422, and a cart
        that was merged into another customer's cart returns 410.

        You can send the `Cart-Context` of either cart; any other context is ignored. A minimal response requires the
        context of the customer's cart.
      security:
        - Customer: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - name: dry_run
          in: query
          description: If `true`, returns a preview of the merged cart without changing anything.
          schema: {type: boolean, default: false}
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CartMerge'}
      responses:
        '200':
          description: |
            The customer's cart and a report of the merged lines. A dry run omits `Cart-Context`, `ETag` and
            `Cart-Durability`.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {description: The version of the customer's cart., schema: {type: string}}
            Cart-Durability: {description: The durability that the merge reached., schema: {type: string}}
            Preference-Applied: {$ref: '#/components/headers/PreferenceApplied'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MergedCart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/customers/{customer_id}:
    parameters:
      - $ref: '#/components/parameters/CustomerID'
    get:
      operationId: ExportCustomer
      tags: [back office]
      summary: Export a customer's data
      description: |
        Returns all data that is stored about a customer. cartd keeps no list of customers, so an unknown or erased
        customer returns 200 with empty lists.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The customer's data.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CustomerExport'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: EraseCustomer
      tags: [back office]
      summary: Erase a customer
      description: |
        Permanently erases the customer's carts in all currencies, and the guest carts that were merged into them. A
        disconnected region applies the erasure when it reconnects. The customer ID, email, note and metadata are
        removed from the checkouts of these carts; the record of what was sold remains.

        Afterward, the customer's requests for the old cart IDs return 410 `customer-erased`. A customer who logs in
        again gets new, empty carts.

        If the response is not 204, retry the request to finish the erasure.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: The customer was erased.
          headers:
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /openapi.yaml:
    get:
      operationId: GetOpenAPI
      tags: [document]
      summary: Retrieve the OpenAPI document
      security: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: This document.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/yaml:
              schema: {type: object}

  /readyz:
    get:
      operationId: GetReadiness
      tags: [node]
      summary: Check readiness
      description: |
        Reports whether a load balancer should send requests to this node. A node is not ready while it is starting,
        while it cannot acknowledge writes, and from the moment it is asked to stop. A stopping node in a cluster keeps
        serving requests for two seconds by default, so no request fails if the load balancer checks every second. To
        find out why a node is not ready, use its admin listener.
      security: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The node is ready.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        '503':
          description: '`not-ready`: the node is not ready.'
          headers:
            Retry-After: {$ref: '#/components/headers/RetryAfter'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}

components:
  securitySchemes:
    CartToken:
      type: apiKey
      in: header
      name: Cart-Token
      description: |
        The token that is returned once when a guest cart is created: 256 random bits in base64url. It grants access to
        that cart only. A wrong or missing token returns the same 404 as an unknown cart. In a cluster, a request with a
        token first waits up to 250 ms, in case another node has just created the cart.

    Customer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A JWT of up to 8 KiB with the claims `iss`, `aud`, `exp` and `sub`. `sub` is the customer ID, 1 to 255 bytes
        long. The JWT grants access to the customer's carts, which a `Cart-Token` never does. If you also send a
        `Cart-Token`, the request can access that guest cart too. An invalid JWT returns 401, and `detail` says which
        check failed.

    CartCustomer:
      type: apiKey
      in: header
      name: Cart-Customer
      description: |
        A customer ID, for back ends that manage sessions themselves. Send it with an API key that has the `storefront`
        scope. The request is treated as the customer's own, except that it can set prices, can complete the customer's
        checkouts, and is not rate limited. Other callers that send this header get a 403, unless the node runs with
        `--dev`.

    APIKey:
      type: http
      scheme: bearer
      description: |
        A secret key for your own servers. Never use it in a browser. Create one with `cartd apikey` and send it as
        `Authorization: Bearer cartd_…`. A key has one or both of these scopes:

        - `storefront`, for the shop's back end. Grants full access to any cart, including setting prices, titles and
          images, and completing checkouts.
        - `admin`, for the back office. Grants access to list, read and erase carts and customers, and to read
          checkouts. Other requests return 403 `forbidden`.

        A bearer credential that is neither a valid API key nor a valid JWT returns 401 `unauthorized`, as does an API
        key that is sent with another scheme. Other `Authorization` headers, such as the `Basic` credentials of a
        staging proxy, are ignored.

    Ticket:
      type: apiKey
      in: query
      name: ticket
      description: |
        A ticket from `POST …/events/tickets`. It can open that cart's event stream for one minute. An invalid ticket
        returns the same 404 as an unknown cart. A ticket can expire early if a cluster key is removed or an upgrade
        finishes; in that case, create a new one.

  parameters:
    CartID:
      name: cart_id
      in: path
      required: true
      description: The ID of the cart. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    CheckoutID:
      name: checkout_id
      in: path
      required: true
      description: The ID of the checkout. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    CustomerID:
      name: customer_id
      in: path
      required: true
      description: |
        The ID of the customer, which is the `sub` claim of the customer's JWTs. 1 to 255 bytes, percent-encoded as
        needed.
      schema: {type: string, minLength: 1, maxLength: 255}
    Cursor:
      name: cursor
      in: query
      description: The `next_cursor` of the previous page. Returns 400 if the filters differ from those of that page.
      schema: {type: string}
    PageLimit:
      name: limit
      in: query
      description: The maximum number of results to return.
      schema: {type: integer, minimum: 1, maximum: 200, default: 100}
    LineItemID:
      name: line_item_id
      in: path
      required: true
      description: The `id` of the line item. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    DiscountCode:
      name: code
      in: path
      required: true
      description: |
        The discount code, percent-encoded as needed. Case-sensitive, and 1 to 64 bytes after trimming spaces. `.` and
        `..` are not valid codes: most HTTP clients remove them from the path, which results in a 404, and otherwise
        they return 422.
      schema: {type: string, minLength: 1, maxLength: 64, pattern: '\S'}
    CartContext:
      name: Cart-Context
      in: header
      description: |
        The opaque `Cart-Context` of the latest response for this cart, up to 24 KiB. It identifies the changes that the
        client has seen. A node that lacks those changes waits up to 250 ms for them, then returns 503
        `context-unavailable`. If that error persists, you can retrieve the cart without this header. A malformed
        context, or one from another cart, returns 400.
      schema: {type: string}
    LastEventID:
      name: Last-Event-ID
      in: header
      description: |
        The `id` of the last event that the client received, or any `Cart-Context` of the cart. The stream never sends
        an older state. If the region does not have that state yet, it returns 200 and sends no events until the state
        arrives.
      schema: {type: string}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A key that makes the request safe to retry: 1 to 255 visible ASCII characters, unique within the cart. Keys are
        remembered for at least 48 hours. A retry is not applied again, and returns the original status with the current
        cart. Reusing a key with a different body returns 422 `idempotency-key-reused`. A cart remembers up to 5,000
        keys; see the 429 response.
      schema: {type: string, minLength: 1, maxLength: 255, pattern: '^[!-~]+$'}
    IfMatch:
      name: If-Match
      in: header
      description: |
        An `ETag`, or `*`. Returns 412 if the node has a different version of the cart. An `ETag` that a compressing
        proxy has rewritten, such as `W/"…"` or `"…-gzip"`, matches the original version.
      schema: {type: string}
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: |
        One or more `ETag` values, or `*`. If one matches the cart, a read returns 304 and a write returns 412.

        With `*`, a write returns 412 if its target already exists. The target is the discount code or line in the path,
        or otherwise the cart. For example, a `PUT` with `*` adds a code only if it is new. Retrying a successful write
        with the same `Idempotency-Key` is a replay and does not return 412.
      schema: {type: string}
    CartDurability:
      name: Cart-Durability
      in: header
      description: |
        The durability that the write must reach before the server responds.

        - `default`: the write is held by one more node than the number of tolerated failures, or is committed to the
          database.
        - `database`: the write is committed to the database, regardless of how many nodes hold it. If each node has its
          own file instead of a shared database, this adds a commit to the responding node's file.
        - `regions=N` or `regions=all`: nodes or databases in that many regions hold the write and all changes that it
          depends on. This takes a round trip between regions. If the regions cannot be reached in time, the response is
          503 `not-durable`, and the write can still reach them later.

        To require both, send a value such as `database; regions=2`. If you omit the header, the node's `--durability`
        setting applies. After a lost region has been forgotten, that setting is lowered to the number of remaining
        regions.
      schema: {type: string, pattern: '^(default|database|(database; ?)?regions=([1-9]|[1-5][0-9]|6[0-4]|all))$', example: default}
    Prefer:
      name: Prefer
      in: header
      description: |
        With `return=minimal` (RFC 7240), the response can omit unchanged lines; see "Minimal responses". Other
        preferences are ignored.
      schema: {type: string}
    RequestID:
      name: X-Request-Id
      in: header
      description: |
        An ID for the request, which is echoed in the response and included in the logs. 1 to 128 visible ASCII
        characters. If the header is missing or invalid, the server generates an ID.
      schema: {type: string, maxLength: 128, pattern: '^[!-~]+$'}

  headers:
    CartContext:
      description: |
        An opaque value of up to 1 KiB that identifies the changes included in this response. Send it with your next
        request for this cart.

        During an upgrade, and until the cart's first write after it, a very old cart can have a context of up to 3 KiB,
        or no context. If the header is absent, omit it from your next request too.
      schema: {type: string}
    ETag:
      description: |
        The cart's version, as a strong entity tag. It is the same on all nodes that have the same limits. Like
        `Cart-Context`, it changes with every write that the cart records, even if the body is identical, which can
        happen because `updated_at` has millisecond resolution. It also differs if different limits produce different
        `warnings`; conditional writes ignore that difference.
      required: true
      schema: {type: string}
    Location:
      description: The path of the cart or checkout.
      required: true
      schema: {type: string}
    IdempotentReplayed:
      description: |
        `true` if the entire request was already applied, either with this `Idempotency-Key` or with the `operation_id`
        of each operation. A replayed request changes nothing and does not count toward the cart's key limit. Otherwise
        the header is absent.
      schema: {type: string, enum: ['true']}
    CartDurability:
      description: |
        The durability that the write had reached when the server responded. `database` means that it was committed to
        the database, or to a standalone node's file. `peers=N` means that N nodes held it, including the responding
        node. If you requested regions, their number follows, as in `peers=2; regions=2`.
      required: true
      schema: {type: string, pattern: '^(database|peers=[1-9][0-9]*)(; regions=[1-9][0-9]*)?$'}
    PreferenceApplied:
      description: Present if the response includes only the changed lines. Absent if it includes the whole cart.
      schema: {type: string, enum: [return=minimal]}
    RetryAfter:
      description: The number of seconds to wait before you retry.
      required: true
      schema: {type: integer, minimum: 0}
    RateLimit:
      description: |
        The number of requests remaining (`r`), and the seconds until more become available (`t`). Absent if the caller
        is not rate limited.
      schema: {type: string, pattern: '^"default";r=[0-9]+;t=1$'}
    RateLimitPolicy:
      description: |
        The number of requests (`q`) allowed per window of `w` seconds. Absent if the caller is not rate limited.
      schema: {type: string, pattern: '^"default";q=[0-9]+;w=[0-9]+$'}
    WWWAuthenticate:
      description: The authentication challenge, as defined by RFC 6750.
      required: true
      schema: {type: string}
    RequestID:
      description: The ID of the request.
      required: true
      schema: {type: string}

  responses:
    Cart:
      description: The updated cart.
      headers:
        Cart-Context: {$ref: '#/components/headers/CartContext'}
        ETag: {$ref: '#/components/headers/ETag'}
        Cart-Durability: {$ref: '#/components/headers/CartDurability'}
        Idempotent-Replayed: {$ref: '#/components/headers/IdempotentReplayed'}
        Preference-Applied: {$ref: '#/components/headers/PreferenceApplied'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/json:
          schema: {$ref: '#/components/schemas/Cart'}
    Malformed:
      description: |
        `malformed-request`: the body is not the expected JSON, or a header, the query string or a cursor is malformed.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/malformed-request
            title: Malformed request
            status: 400
            detail: 'Invalid JSON body at byte 14: unterminated string.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Unauthorized:
      description: |
        `unauthorized`: the bearer credential is not a valid API key or JWT, an API key was sent with another scheme, or
        required credentials are missing. For a JWT, `detail` says which check failed.
      headers:
        WWW-Authenticate: {$ref: '#/components/headers/WWWAuthenticate'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/unauthorized
            title: Invalid API key
            status: 401
            detail: The API key is unknown or the credential is malformed; send one API key or JWT as a Bearer token.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    Forbidden:
      description: |
        `forbidden`: the caller or the API key's scope does not permit this request, or `Cart-Customer` was sent without
        a `storefront` key.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/forbidden
            title: Insufficient API key scope
            status: 403
            detail: The API key's scope (admin) does not permit this request.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    CartNotFound:
      description: |
        `cart-not-found`: the cart does not exist, was erased or belongs to someone else, the ID is malformed, or the
        token is wrong. The response does not distinguish between these cases.

        In a cluster, a request with `Cart-Context` for an unknown cart or someone else's cart returns 503
        `context-unavailable` instead, because the cart might still be replicating to this node. For an erased cart, it
        returns 404 if it includes any `Cart-Token`, a valid ticket or an API key.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/cart-not-found
            title: Cart not found
            status: 404
            detail: The cart does not exist, or these credentials do not give access to it.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    LineItemNotFound:
      description: '`line-item-not-found`: the line is not in the cart. Or `cart-not-found`, as for other endpoints.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/line-item-not-found
            title: Line item not found
            status: 404
            detail: The cart has no such line item.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items/kqK0yXbhEjX4jUDYhCcv2Q
    CheckoutNotFound:
      description: |
        `checkout-not-found`: the checkout does not exist or belongs to someone else, or the ID is malformed. The
        response does not distinguish between these cases.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/checkout-not-found
            title: Checkout not found
            status: 404
            detail: The checkout does not exist, or these credentials do not give access to it.
            instance: /v1/checkouts/p3Xk0mJ1RZ6uYw8dTq2LbA
    CheckoutConflict:
      description: |
        - `checkout-conflict` when opening: the cart no longer contains everything that the context identifies, a price
          was outdated, or the lines in `not_for_sale` are no longer for sale. `cart` is the current cart with updated
          prices, and the `Cart-Context` header is its context.
        - `checkout-conflict` when completing: the checkout in `sold_by` was completed first.
        - `checkout-closed`: you tried to complete a checkout that was canceled or that expired more than 7 days ago, to
          cancel a completed checkout, or to complete it again with a different `order_id`.
      headers:
        Cart-Context: {$ref: '#/components/headers/CartContext'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/checkout-closed
            title: Checkout closed
            status: 409
            detail: The checkout was canceled and cannot be completed.
            instance: /v1/checkouts/p3Xk0mJ1RZ6uYw8dTq2LbA/complete
    PreconditionRequired:
      description: '`precondition-required`: the `Cart-Context` header is missing.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/precondition-required
            title: Cart-Context required
            status: 428
            detail: To open a checkout, send the Cart-Context of the cart that the shopper saw.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/checkout
    CurrencyMismatch:
      description: |
        `currency-mismatch`: a price is not in the cart's currency, or the product is not sold in that currency.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/currency-mismatch
            title: Currency mismatch
            status: 409
            detail: The shop's catalog has no price for the product in EUR.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Gone:
      description: |
        - `cart-expired`: the cart has had no writes for 30 days. It is purged 7 days later, and then returns 404
          `cart-not-found`.
        - `cart-merged`: the guest logged in. `merged_into` is the ID of the customer's cart, and is omitted if the
          caller is a different customer.
        - `customer-erased`: the cart belonged to the calling customer, who has been erased. To get a new cart, call
          `GET /v1/me/cart` without the old `Cart-Context`.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/cart-expired
            title: Cart expired
            status: 410
            detail: 'The cart expired at 2026-07-01T09:30:00Z.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    PreconditionFailed:
      description: |
        `precondition-failed`: the cart's version on this node does not match `If-Match`, or the `If-None-Match`
        condition is not met.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/precondition-failed
            title: Precondition failed
            status: 412
            detail: The cart has changed and no longer matches If-Match; read it again and retry.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    TooLarge:
      description: '`body-too-large`: the request body exceeds 64 KiB.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/body-too-large
            title: Request body too large
            status: 413
            detail: The request body exceeds the limit of 65536 bytes.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    UnsupportedMediaType:
      description: '`unsupported-media-type`: the request body is not declared as UTF-8 JSON.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/unsupported-media-type
            title: Unsupported media type
            status: 415
            detail: Content-Type must be application/json, in UTF-8.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Invalid:
      description: |
        - `validation-failed`: a value has the wrong type or is out of range, or the product is not for sale.
        - `line-limit`: the cart has too many lines (1,000 by default), or has had too many distinct lines over its
          lifetime (4 times the line limit, and at least 4,000).
        - `quantity-limit`: a line has too many units (9,999 by default, configurable up to 1,000,000), or there are too
          many adds and decrements that no set has replaced (2,000 per line, 100,000 per cart).
        - `size-limit`: the cart's SKUs, options, titles, URLs and metadata, including those of removed lines, exceed
          1,000 KiB, or 1 KiB per allowed line if the line limit is higher. Also returned for a new metadata key if the
          deleted keys of that cart or line exceed 256 KiB, counting 18 extra bytes per key.
        - `idempotency-key-reused`: the `Idempotency-Key` or `operation_id` was already used for a different command.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/validation-failed
            title: Validation failed
            status: 422
            detail: The quantity is 0; it must be between 1 and 9999.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
            errors: [{pointer: /quantity, detail: the quantity is 0; it must be between 1 and 9999}]
    TooManyRequests:
      description: |
        `rate-limited`: the client's address exceeded one of the limits in "Rate limits". The request was not processed.

        This error is also returned, with a `Retry-After` of 3600, if the cart already remembers 5,000 idempotency keys
        or 100,000 operations. A batch uses one key, and its operations count if the batch has a key or the operations
        have IDs. While the cluster includes a node of the first release, keys and operations share the limit of 5,000.
        Keys and operations whose effects are no longer in the cart are forgotten at the first command after 48 hours.
        Line removals, and commands without a key or ID, are still accepted.
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/rate-limited
            title: Too many idempotency keys
            status: 429
            detail: The cart has reached its limit of 5000 idempotency keys, which it keeps for at least 48 hours; retry later.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Internal:
      description: |
        `internal-error`: an unexpected server error occurred. A write might or might not have been applied.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/internal-error
            title: Internal server error
            status: 500
            detail: An unexpected error occurred; search the server logs for this response's X-Request-Id.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Unavailable:
      description: |
        - `not-durable`: the write was rejected, or it might have been applied without reaching the required durability;
          `detail` says which. Retry with the same `Idempotency-Key`.
        - `context-unavailable`: this node has not yet received the changes that `Cart-Context` identifies.
        - `cart-unavailable`: the cart cannot be loaded right now.
        - `overloaded`: the node is at its limit of concurrent requests, and did not process this one.
        - `upgrade-pending`: the request uses a feature that some nodes do not support yet. Nothing was changed.
        - `customers-unavailable`: the node lacks the keys that it needs to serve customers.
        - `checkout-unavailable`: the ledger is not configured, did not respond in time, or might have lost the checkout
          and is awaiting a restore. Retry the request.
      headers:
        Retry-After: {$ref: '#/components/headers/RetryAfter'}
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/not-durable
            title: Write not durable
            status: 503
            detail: The node or this cart is too busy to apply the request; nothing was changed, so retry later.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items

  schemas:
    Money:
      description: An amount of money in one currency.
      type: object
      required: [amount, currency]
      properties:
        amount:
          description: The amount in the currency's minor unit, such as cents.
          type: integer
          format: int64
          minimum: 0
        currency:
          description: Three-letter ISO 4217 currency code, in uppercase.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR

    LineMoney:
      description: |
        A line's `unit_price`, or its `subtotal` (`quantity` × `unit_price`). `null` if the line has no price, or if the
        subtotal does not fit in 63 bits.
      x-go-type: Money
      type: object
      nullable: true
      required: [amount, currency]
      properties:
        amount: {type: integer, format: int64, minimum: 0}
        currency: {type: string, pattern: '^[A-Z]{3}$', example: EUR}

    Price:
      description: The price of one unit in the cart's currency, at most 10^11 minor units.
      x-go-type: Money
      type: object
      nullable: true
      additionalProperties: false
      required: [amount, currency]
      properties:
        amount:
          description: The amount in the currency's minor unit, such as cents, from 0 to 10^11.
          type: integer
          format: int64
          minimum: 0
          maximum: 100000000000
        currency:
          description: |
            Three-letter ISO 4217 currency code, in uppercase. Returns 409 `currency-mismatch` if it is not the cart's
            currency.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR

    LineItemOptions:
      description: Key-value pairs that distinguish the variants of a SKU.
      x-go-type: map[string]string
      x-go-type-skip-optional-pointer: true
      type: object
      maxProperties: 16
      additionalProperties: {type: string, maxLength: 1024}
      example: {size: M}

    OptionsInput:
      description: |
        Key-value pairs that distinguish the variants of a SKU. Up to 16 pairs, with keys of 1 to 64 bytes and values of
        up to 1,024 bytes. The total, including the SKU and 2 bytes per pair, cannot exceed 8 KiB. Options are compared
        byte for byte, without normalization. `{}` is the same as omitting the field.
      x-go-type: LineItemOptions
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      maxProperties: 16
      additionalProperties: {type: string, maxLength: 1024, nullable: true}
      example: {size: M}

    Metadata:
      description: Key-value pairs for your own use. There can be more than 20 only as a result of concurrent writes.
      x-go-type: map[string]string
      x-go-type-skip-optional-pointer: true
      type: object
      additionalProperties: {type: string, maxLength: 512}

    MetadataInput:
      description: |
        Metadata keys to set. Other keys are unchanged. Keys are 1 to 64 bytes, and values up to 512 bytes. A cart and
        each of its lines can have up to 20 keys at a time.
      x-go-type: Metadata
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      maxProperties: 20
      additionalProperties: {type: string, maxLength: 512, nullable: true}

    MetadataPatch:
      description: |
        Metadata keys to set, or to delete with a `null` value. Other keys are unchanged. Set the whole object to `null`
        to delete all keys. The limits of `MetadataInput` apply to the result, so deleted keys do not count.
      x-go-type: map[string]*string
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      additionalProperties: {type: string, maxLength: 512, nullable: true}

    LineItem:
      description: One product with one choice of options in a cart or checkout.
      type: object
      required: [id, sku, options, title, image_url, quantity, unit_price, subtotal, metadata]
      properties:
        id:
          description: |
            The ID of the line: 128 bits in base64url. It is derived from the SKU and options, so it is the same in
            every cart.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        sku: {type: string, minLength: 1, maxLength: 128, example: TEE-RED}
        options: {$ref: '#/components/schemas/LineItemOptions'}
        title:
          type: string
          nullable: true
          maxLength: 512
          example: Red tee
        image_url:
          type: string
          nullable: true
          maxLength: 2048
        quantity:
          description: |
            The number of units. It can exceed the configured limit only if concurrent writes were summed or the limit
            was lowered; the cart's `warnings` then report it.
          type: integer
          minimum: 1
          example: 2
        unit_price: {$ref: '#/components/schemas/LineMoney'}
        subtotal: {$ref: '#/components/schemas/LineMoney'}
        metadata: {$ref: '#/components/schemas/Metadata'}
        position:
          description: The line's index among all lines of the cart. Only present in minimal responses.
          type: integer
          minimum: 0

    CartState:
      description: The state of a cart. Only back office endpoints return carts that are not `active`.
      type: string
      enum: [active, merged, expired]

    Cart:
      description: A shopping cart that belongs to a guest or a customer.
      type: object
      required:
        - id
        - state
        - customer_id
        - currency
        - line_items
        - discount_codes
        - note
        - email
        - metadata
        - total_quantity
        - subtotal
        - created_at
        - updated_at
        - expires_at
      properties:
        id:
          description: 'The ID of the cart: 128 unguessable bits in base64url.'
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        state: {$ref: '#/components/schemas/CartState'}
        merged_into:
          description: The ID of the customer cart into which this cart was merged. Only present if `state` is `merged`.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        customer_id:
          description: The ID of the customer who owns the cart, or `null` for a guest cart.
          type: string
          nullable: true
        currency:
          description: Three-letter ISO 4217 currency code. It cannot change after the cart is created.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR
        line_items:
          description: |
            The lines, in the order in which they were first added. A minimal response includes only changed lines.
          type: array
          items: {$ref: '#/components/schemas/LineItem'}
        removed_line_item_ids:
          description: |
            The IDs of the lines that the write removed. Always present in minimal responses, and absent otherwise.
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
          x-go-name: RemovedLineItemIDs
        discount_codes:
          description: Up to 50 discount codes, in byte order.
          type: array
          items: {type: string, minLength: 1, maxLength: 64}
        note:
          type: string
          nullable: true
          maxLength: 2000
        email:
          type: string
          nullable: true
          maxLength: 254
        metadata: {$ref: '#/components/schemas/Metadata'}
        total_quantity:
          description: The total number of units in all lines.
          type: integer
          format: int64
          minimum: 0
        subtotal:
          description: The sum of the line subtotals, excluding lines without a price.
          allOf: [{$ref: '#/components/schemas/Money'}]
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
        expires_at:
          description: |
            The time at which a guest cart expires, or a customer cart is emptied, unless it is updated first.
          type: string
          format: date-time
        warnings:
          description: |
            Human-readable descriptions of the limits that the cart exceeds because of concurrent writes or a lowered
            limit. Nothing is dropped from the cart. Absent if there are no warnings.
          type: array
          items: {type: string}

    CreatedCart:
      description: A new guest cart and its token.
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [token]
          properties:
            token:
              description: 'The secret to send as `Cart-Token`: 256 random bits in base64url. It is returned only once.'
              type: string
              pattern: '^[A-Za-z0-9_-]{43}$'

    CartMerge:
      description: The guest cart to merge into the customer's cart.
      type: object
      additionalProperties: false
      required: [cart_id, token]
      properties:
        cart_id: {description: The ID of the guest cart. Must not be empty., type: string}
        token: {description: The token of the guest cart. Must not be empty., type: string}
        cart_context:
          description: |
            The latest `Cart-Context` of the guest cart. Send it to ensure that the result includes everything the guest
            saw.
          type: string
          nullable: true

    MergedCart:
      description: A customer's cart after a merge, with a report of the merged lines.
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [merge_report]
          properties:
            merge_report: {$ref: '#/components/schemas/MergeReport'}

    MergeReport:
      description: The changes that a merge made to the customer's cart.
      type: object
      required: [cart_id, line_items]
      properties:
        cart_id: {description: The ID of the guest cart., type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        line_items:
          description: The lines that the guest cart contributed. Empty if the cart had already been merged.
          type: array
          items: {$ref: '#/components/schemas/MergedLineItem'}

    MergedLineItem:
      description: The effect of a merge on one line's quantity.
      type: object
      required: [id, sku, had, came, now]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {type: string, example: TEE-RED}
        had: {description: The quantity in the customer's cart before the merge., type: integer, format: int64, example: 2}
        came: {description: The quantity that the guest cart contributed. Negative for a late removal., type: integer, format: int64, example: 1}
        now: {description: The quantity in the customer's cart after the merge., type: integer, format: int64, example: 3}

    CartList:
      description: A page of carts.
      type: object
      required: [carts, next_cursor]
      properties:
        carts:
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        next_cursor: {description: 'The `cursor` for the next page, or `null` on the last page.', type: string, nullable: true}

    Explanation:
      description: A cart and the entries that make up its quantities.
      type: object
      required: [cart, line_items]
      properties:
        cart: {$ref: '#/components/schemas/Cart'}
        line_items:
          description: All lines that have entries, including lines whose resulting quantity is zero.
          type: array
          items: {$ref: '#/components/schemas/ExplainedLineItem'}

    ExplainedLineItem:
      description: A line's quantity and the entries that produce it.
      type: object
      required: [id, sku, quantity, sentence, entries]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {type: string, example: TEE-RED}
        quantity: {type: integer, format: int64, minimum: 0, example: 3}
        sentence: {description: A human-readable explanation., type: string, example: 'The quantity is 3: it was set to 2 and 1 was added.'}
        entries:
          description: |
            The line's entries. Entries without a timestamp come first, then the others from oldest to newest.
          type: array
          items: {$ref: '#/components/schemas/ExplainedEntry'}

    ExplainedEntry:
      description: The quantity that one add or set put on a line.
      type: object
      required: [kind, quantity, at, counts, why_not, from_cart]
      properties:
        kind: {type: string, enum: [add, set]}
        quantity: {description: The number of units. Negative for an `add` that decreased the quantity., type: integer, format: int64}
        at:
          description: |
            The time at which the entry was created. Not recorded for an `add` without an `Idempotency-Key` or
            `operation_id`.
          type: string
          format: date-time
          nullable: true
        counts: {type: boolean}
        why_not: {description: A human-readable reason why the entry does not count., type: string, nullable: true}
        from_cart: {description: The ID of the guest cart from which the entry was merged., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}

    CustomerExport:
      description: All data that is stored about a customer.
      type: object
      required: [customer_id, carts, removed_line_items, checkouts]
      properties:
        customer_id: {type: string}
        carts:
          description: The customer's carts, and the merged guest carts that have not been purged yet.
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        removed_line_items:
          description: The data that these carts retain about removed or sold lines.
          type: array
          items: {$ref: '#/components/schemas/RemovedLineItem'}
        checkouts:
          description: The checkouts of the customer's carts and of the guest carts that were merged into them.
          type: array
          items: {$ref: '#/components/schemas/Checkout'}

    RemovedLineItem:
      description: The data that a cart retains about a removed or sold line.
      type: object
      required: [sku, options, title, image_url, metadata]
      properties:
        sku: {type: string}
        options: {type: object, additionalProperties: {type: string}}
        title: {type: string, nullable: true}
        image_url: {type: string, nullable: true}
        metadata: {type: object, additionalProperties: {type: string}}

    CheckoutState:
      description: The state of a checkout.
      type: string
      enum: [open, completed, cancelled, expired]

    Checkout:
      description: |
        A frozen offer of the cart contents that the shopper saw. It is also the `data` of `checkout.*` webhooks.
      type: object
      required:
        - id
        - cart_id
        - customer_id
        - state
        - line_items
        - discount_codes
        - note
        - email
        - metadata
        - total_quantity
        - subtotal
        - order_id
        - created_at
        - expires_at
        - completed_at
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        cart_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        customer_id: {description: 'The ID of the customer who owned the cart. `null` for a guest cart, or after the customer is erased.', type: string, nullable: true}
        state: {$ref: '#/components/schemas/CheckoutState'}
        line_items:
          type: array
          items: {$ref: '#/components/schemas/LineItem'}
        discount_codes:
          type: array
          items: {type: string}
        note: {type: string, nullable: true}
        email: {type: string, nullable: true}
        metadata: {$ref: '#/components/schemas/Metadata'}
        total_quantity: {type: integer, format: int64, minimum: 1}
        subtotal: {$ref: '#/components/schemas/Money'}
        order_id: {description: The order ID that you supplied when you completed the checkout., type: string, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {description: The time at which the checkout expires if it is still open., type: string, format: date-time}
        completed_at: {type: string, format: date-time, nullable: true}
        sold_by:
          description: |
            The ID of a completed checkout that prevents this one from being completed. Absent if there is none.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'

    CheckoutCompletion:
      description: The parameters for completing a checkout.
      type: object
      additionalProperties: false
      properties:
        order_id:
          description: Your own ID for the order, 1 to 255 bytes.
          type: string
          nullable: true
          minLength: 1
          maxLength: 255

    CheckoutList:
      description: A page of checkouts.
      type: object
      required: [checkouts, next_cursor]
      properties:
        checkouts:
          type: array
          items: {$ref: '#/components/schemas/Checkout'}
        next_cursor: {description: 'The `cursor` for the next page, or `null` on the last page.', type: string, nullable: true}

    CartCreate:
      description: The parameters for creating a guest cart.
      type: object
      additionalProperties: false
      required: [currency]
      properties:
        currency:
          description: Three-letter ISO 4217 currency code, in uppercase. All prices in the cart use this currency.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR
        line_items:
          description: |
            The initial lines, which are added in order. Their number cannot exceed the line limit (1,000 by default).
          type: array
          nullable: true
          items: {$ref: '#/components/schemas/LineItemAdd'}

    CartPatch:
      description: The changes to a cart's note, email or metadata.
      type: object
      additionalProperties: false
      properties:
        note:
          description: A free-form note of up to 2,000 bytes. Send `null` to delete it.
          type: string
          nullable: true
          maxLength: 2000
        email:
          description: |
            A single email address of up to 254 bytes. Surrounding spaces are trimmed. Send `null` or `""` to delete it.
          example: ada@shop.example
          type: string
          nullable: true
          maxLength: 254
        metadata: {$ref: '#/components/schemas/MetadataPatch'}

    LineItemAdd:
      description: The parameters for adding units of a product.
      type: object
      additionalProperties: false
      required: [sku]
      properties:
        sku:
          description: The product's SKU, 1 to 128 bytes.
          type: string
          minLength: 1
          maxLength: 128
          pattern: '\S'
          example: TEE-RED
        quantity:
          description: |
            The number of units to add. Defaults to 1. The line's total cannot exceed the quantity limit (9,999 by
            default).
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000
        options: {$ref: '#/components/schemas/OptionsInput'}
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: "The product's title, up to 512 bytes.", type: string, nullable: true, maxLength: 512}
        image_url:
          description: The URL of the product's image. An absolute HTTP or HTTPS URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    LineItemPatch:
      description: The changes to a line's quantity or metadata.
      type: object
      additionalProperties: false
      minProperties: 1
      not: {required: [quantity, quantity_delta]}
      properties:
        quantity:
          description: The new quantity, up to the quantity limit (9,999 by default). 0 removes the line.
          type: integer
          minimum: 0
          maximum: 1000000
        quantity_delta:
          description: |
            The number of units to add, or to subtract if negative, up to the quantity limit. The line is removed if no
            units remain.
          type: integer
          minimum: -1000000
          maximum: 1000000
        metadata: {$ref: '#/components/schemas/MetadataPatch'}

    OperationType:
      description: The type of an operation.
      type: string
      enum: [add, set, decrement, remove, clear]

    OperationID:
      description: |
        A case-insensitive UUID that ensures the operation is applied only once. It is remembered for at least 48 hours.
      x-go-type: string
      type: string
      nullable: true
      format: uuid
      example: 0b6f8a52-6f5c-4f0e-9d7a-9f0f3a1c2b3d

    Operation:
      description: |
        A change to one line, or to all lines for `clear`. Identify the line either by `line_item_id`, or by `sku` and
        `options`. A line that has never been in the cart must be identified by SKU.
      type: object
      oneOf:
        - $ref: '#/components/schemas/AddOperation'
        - $ref: '#/components/schemas/SetOperation'
        - $ref: '#/components/schemas/DecrementOperation'
        - $ref: '#/components/schemas/RemoveOperation'
        - $ref: '#/components/schemas/ClearOperation'
      discriminator:
        propertyName: type
        mapping:
          add: '#/components/schemas/AddOperation'
          set: '#/components/schemas/SetOperation'
          decrement: '#/components/schemas/DecrementOperation'
          remove: '#/components/schemas/RemoveOperation'
          clear: '#/components/schemas/ClearOperation'

    AddOperation:
      description: Adds units to a line, creating the line if necessary.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [add]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: The ID of the line. Cannot be combined with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: "The product's SKU, 1 to 128 bytes.", type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: |
            The number of units to add. Defaults to 1. The line's total cannot exceed the quantity limit (9,999 by
            default).
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: "The product's title, up to 512 bytes.", type: string, nullable: true, maxLength: 512}
        image_url:
          description: The URL of the product's image. An absolute HTTP or HTTPS URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    SetOperation:
      description: |
        Sets a line's quantity, creating the line if necessary. A quantity of 0 removes the line and writes none of its
        other fields.
      type: object
      additionalProperties: false
      required: [type, quantity]
      properties:
        type: {type: string, enum: [set]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: The ID of the line. Cannot be combined with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: "The product's SKU, 1 to 128 bytes.", type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: The new quantity, up to the quantity limit (9,999 by default).
          type: integer
          minimum: 0
          maximum: 1000000
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: "The product's title, up to 512 bytes.", type: string, nullable: true, maxLength: 512}
        image_url:
          description: The URL of the product's image. An absolute HTTP or HTTPS URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    DecrementOperation:
      description: Subtracts units from a line, and removes the line if no units remain.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [decrement]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: The ID of the line. Cannot be combined with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: "The product's SKU, 1 to 128 bytes.", type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: The number of units to subtract, up to the quantity limit (9,999 by default). Defaults to 1.
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000

    RemoveOperation:
      description: Removes the units of a line that the client has seen.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [remove]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: The ID of the line. Cannot be combined with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: "The product's SKU, 1 to 128 bytes.", type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}

    ClearOperation:
      description: Removes all units that the client has seen from every line.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [clear]}
        operation_id: {$ref: '#/components/schemas/OperationID'}

    OperationBatch:
      description: A list of operations to apply atomically, in order.
      type: object
      additionalProperties: false
      required: [operations]
      properties:
        operations:
          type: array
          minItems: 1
          maxItems: 100
          items: {$ref: '#/components/schemas/Operation'}

    OperationResult:
      description: The result of one operation.
      type: object
      required: [type, operation_id, line_item_id, quantity, replayed]
      properties:
        type: {$ref: '#/components/schemas/OperationType'}
        operation_id:
          description: The `operation_id` from the request, or `null` if there was none.
          type: string
          format: uuid
          x-go-type: string
          nullable: true
        line_item_id:
          description: The ID of the line, or `null` for `clear`.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
          nullable: true
        quantity:
          description: The line's quantity after this operation, or 0 if the line is not in the cart.
          type: integer
          minimum: 0
        replayed:
          description: Whether an operation with this ID had already been applied.
          type: boolean

    OperationResults:
      description: The cart after a batch of operations, and the result of each operation.
      type: object
      required: [cart, results]
      properties:
        cart: {$ref: '#/components/schemas/Cart'}
        results:
          description: One result per operation, in request order.
          type: array
          items: {$ref: '#/components/schemas/OperationResult'}

    CartEvent:
      description: |
        The fields of a server-sent event, with `data` parsed as JSON. Ignore event types that you do not recognize.
      type: object
      oneOf:
        - $ref: '#/components/schemas/CartShownEvent'
        - $ref: '#/components/schemas/CartExpiredEvent'
        - $ref: '#/components/schemas/CartMergedEvent'
      discriminator:
        propertyName: event
        mapping:
          cart.snapshot: '#/components/schemas/CartShownEvent'
          cart.updated: '#/components/schemas/CartShownEvent'
          cart.expired: '#/components/schemas/CartExpiredEvent'
          cart.merged: '#/components/schemas/CartMergedEvent'

    CartShownEvent:
      type: object
      required: [event, id, data]
      properties:
        event: {type: string, enum: [cart.snapshot, cart.updated]}
        id:
          description: The `Cart-Context` to send after you display this cart. Empty if the cart has no context.
          type: string
        data: {$ref: '#/components/schemas/Cart'}

    CartExpiredEvent:
      type: object
      required: [event, data]
      properties:
        event: {type: string, enum: [cart.expired]}
        data: {type: object}

    CartMergedEvent:
      type: object
      required: [event, data]
      properties:
        event: {type: string, enum: [cart.merged]}
        data:
          type: object
          required: [merged_into]
          properties:
            merged_into:
              description: The ID of the customer's cart, or `null` if the caller is a different customer.
              type: string
              nullable: true
              pattern: '^[A-Za-z0-9_-]{22}$'

    Ticket:
      description: A short-lived credential for opening one cart's event stream.
      type: object
      required: [ticket, expires_at]
      properties:
        ticket:
          description: 'The value for the `ticket` query parameter: 48 base64url characters.'
          type: string
          pattern: '^[A-Za-z0-9_-]{48}$'
        expires_at:
          description: The time until which the ticket can open a stream, one minute after its creation.
          type: string
          format: date-time

    Readiness:
      description: The status of a node that is ready for requests.
      type: object
      required: [status]
      properties:
        status:
          type: string
          enum: [ok]

    ProblemType:
      description: |
        The machine-readable error type. Later releases can add types; handle an unknown type by its HTTP status.
      type: string
      enum:
        - /problems/body-too-large
        - /problems/cart-expired
        - /problems/cart-merged
        - /problems/cart-not-found
        - /problems/cart-unavailable
        - /problems/checkout-closed
        - /problems/checkout-conflict
        - /problems/checkout-not-found
        - /problems/checkout-unavailable
        - /problems/context-unavailable
        - /problems/currency-mismatch
        - /problems/customer-erased
        - /problems/customers-unavailable
        - /problems/forbidden
        - /problems/idempotency-key-reused
        - /problems/internal-error
        - /problems/line-item-not-found
        - /problems/line-limit
        - /problems/malformed-request
        - /problems/method-not-allowed
        - /problems/not-durable
        - /problems/not-found
        - /problems/not-ready
        - /problems/overloaded
        - /problems/precondition-failed
        - /problems/precondition-required
        - /problems/quantity-limit
        - /problems/rate-limited
        - /problems/size-limit
        - /problems/unauthorized
        - /problems/unsupported-media-type
        - /problems/upgrade-pending
        - /problems/validation-failed

    Problem:
      description: An error, in the RFC 9457 problem details format.
      type: object
      required: [type, title, status, detail, instance]
      properties:
        type: {$ref: '#/components/schemas/ProblemType'}
        title:
          description: A short, human-readable summary of the error.
          type: string
        status:
          description: The HTTP status code of the response.
          type: integer
          minimum: 400
          maximum: 599
        detail:
          description: A human-readable explanation of this occurrence of the error.
          type: string
        instance:
          description: The path of the request.
          type: string
        merged_into:
          description: For `cart-merged`, the ID of the customer cart into which the cart was merged.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        sold_by:
          description: For a `checkout-conflict` when completing, the ID of the checkout that was completed first.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        cart: {$ref: '#/components/schemas/Cart'}
        not_for_sale:
          description: |
            For a `checkout-conflict` when opening, the IDs of the lines in `cart` that are no longer for sale. Remove
            these lines and open the checkout again.
          type: array
          minItems: 1
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        errors:
          description: |
            The invalid parts of the request body. For `validation-failed`, this field is always present and lists up to
            20 invalid values.

            Other errors include it if a single value, or a single element of `operations` or `line_items`, is the
            cause. This applies to `quantity-limit` and `currency-mismatch`. For list elements, it also applies to
            `line-item-not-found`, `line-limit`, `size-limit`, and `idempotency-key-reused` for an `operation_id`.
          type: array
          minItems: 1
          maxItems: 20
          items: {$ref: '#/components/schemas/FieldError'}

    FieldError:
      description: One invalid value in a request.
      type: object
      required: [pointer, detail]
      properties:
        pointer:
          description: |
            A JSON pointer (RFC 6901) to the invalid or missing value in the request body. Empty if the error concerns
            the whole body or a discount code. A pointer longer than 1 KiB is replaced by the pointer to the enclosing
            object. Parameters are named like fields, as in `/limit`.
          type: string
          example: /quantity
        detail:
          type: string
          example: the quantity is 0; it must be between 1 and 9999
