openapi: 3.0.3
info:
  title: cartd
  version: v1
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
  description: |
    cartd stores shopping carts and turns them into checkouts. Any node accepts writes to any cart, and concurrent
    writes are merged.

    Start with `POST /v1/carts`, and send the `token` that it returns as `Cart-Token`. Pass each response's
    `Cart-Context` to your next request, and give each write an `Idempotency-Key` so that it is safe to retry. Amounts
    are integers in minor units, such as cents. Errors are RFC 9457 problem details.
servers:
  - url: /
    description: The node that serves this document.
tags:
  - name: carts
    description: |
      A cart belongs to a guest, who holds its token, or to a customer. Your own servers can access any cart with an
      API key. A 2xx response to a write means that the write is durable.
  - name: line items
    description: |
      A line is one product with one choice of options. Concurrent adds are summed, regardless of which nodes accepted
      them. If a quantity is set twice concurrently, the later write wins.

      Prices, titles and images come from the catalog. Only a `storefront` key can set them, or add a product that the
      catalog does not list. Other callers get a 422.
  - {name: discount codes, description: 'cartd stores the codes that a shopper enters, and your shop decides what they are worth.'}
  - {name: events, description: Stream a cart's changes as they happen.}
  - {name: quotes, description: 'Get current prices, discounts, shipping, tax and the total for the cart page.'}
  - {name: customers, description: 'A logged-in customer has one cart per currency, into which guest carts are merged.'}
  - {name: checkouts, description: 'Sell exactly what the shopper saw, at most once.'}
  - name: payments
    description: |
      With a payment endpoint (`--payment-url`), call `pay` and `settle`, and cartd takes the checkout to a paid order.

      Otherwise, start a payment attempt before you ask your payment provider for the money. While the attempt is pending,
      its checkout is guaranteed to complete.
  - name: node
    description: |
      Health checks for load balancers, and this document.

      A page or web view on another origin must be listed in the node's `--cors-origin`. That includes an app's own scheme,
      as in `capacitor://localhost`.

      Any response may have `Cart-Forwarded: true`, which tells a load balancer that another node served the request.
security:
  - CartToken: []
  - Customer: []
  - APIKey: []
  - {APIKey: [], CartCustomer: []}
  - {Shopper: [], CartToken: []}
  - {Shopper: [], CartCustomer: []}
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
        - Shopper: []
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
      tags: [carts]
      summary: List carts
      description: |
        Returns a page of carts, least recently updated first. The results come from the region's database, which can
        lag by a few seconds. A cart that is not updated while you paginate appears exactly once; an updated cart can
        appear again. Empty parameters other than `email` are ignored. If the response has `Cart-Unsearched-Regions`, the
        list may lack those regions' changes. To keep a copy of all carts, use `GET /v1/changes`: a poll by `updated_after`
        misses erasures, new prices, and the changes that another region delivers late.

        A page of large carts ends early, after about 4 MiB, so continue until `next_cursor` is `null`.

        Requires an API key with the `support` or `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: customer_id
          in: query
          description: Only return this customer's carts and the guest carts that were merged into them.
          schema: {type: string, maxLength: 255}
          example: customer-4711
        - name: email
          in: query
          description: Only return carts with this email address, ignoring case. An empty value returns 422.
          schema: {type: string, minLength: 1, maxLength: 1024}
          example: ada@example.com
        - name: state
          in: query
          description: Only return carts in this state.
          schema: {$ref: '#/components/schemas/CartState'}
          example: active
        - name: updated_before
          in: query
          description: Only return carts that were last updated before this time.
          schema: {type: string, format: date-time, example: '2036-07-01T00:00:00Z'}
          example: '2036-07-01T00:00:00Z'
        - name: updated_after
          in: query
          description: Only return carts that were last updated after this time.
          schema: {type: string, format: date-time, example: '2026-06-01T00:00:00Z'}
          example: '2026-06-01T00:00:00Z'
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of carts.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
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

  /v1/changes:
    get:
      operationId: ListChanges
      tags: [carts]
      summary: Follow all carts
      description: |
        Returns the carts that have changed since the cursor, in their latest saved state, and the IDs of erased carts. Without
        a cursor, the feed begins with a *pass* over all stored carts. `ChangeList` says how to keep a copy with the pages.

        No change and no erasure is missed. If the cursor cannot be continued, a new pass begins, and `restarted` is `true`. A
        cart can arrive more than once, and intermediate states are skipped. Expiry is not reported, so delete a copy at its
        `expires_at`.

        Send all requests to one region; any of its nodes continues any cursor. If the response has `Cart-Unsearched-Regions`,
        those regions' changes arrive on later pages.

        Requires an API key with the `support` or `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: cursor
          in: query
          description: |
            The `next_cursor` of the previous page. It usually has a few hundred characters, and at most 22,000. A damaged
            cursor returns 400.
          schema: {type: string}
          example: AUTPWZKv4Wfy_____________________wAAAAAAAAAA70bbN1HY6ZlEz1mSr-Fn8gAAAAAAAAAAW05mSTnUOTM
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of changes. It can be short or empty although `more` is `true`.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/ChangeList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: |
            `feed-unsupported`: the deployment keeps no log of all changes, because a cluster runs on SQLite, or a node has
            `--full-index`. `detail` has the remedy. A retry does not help until an operator has applied it.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
              example:
                type: /problems/feed-unsupported
                title: Feed not supported
                status: 409
                detail: This node keeps no change log, because it runs with --full-index; restart it without that flag.
                instance: /v1/changes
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
        that context. `HEAD` behaves like `GET` without the response body.

        If `Accept-Encoding` includes gzip, 200 responses of 8 KiB or more are compressed, with the same `ETag`. This
        applies to all endpoints except event streams and the feed of changes. Only the lines are compressed, separately
        for each cart, so the response length does not leak the contents of other fields.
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
        Updates the cart's note, email, addresses, shipping option or metadata with a JSON merge patch (RFC 7396).
        Omitted fields are unchanged, and `null` deletes a field. An address is always replaced as a whole.

        Concurrent updates are resolved by last writer wins, separately for each field and each `metadata` key.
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
            example:
              email: ada@shop.example
              shipping_address: {name: Ada Lovelace, line1: Unter den Linden 1, city: Berlin, postal_code: '10117', country: DE}
              shipping_option: standard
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

        Shortly after the response, the email, addresses, note and metadata are removed from the cart's checkouts. No
        checkout is canceled.

        They keep that data while one of them is open or has a pending payment, and until their `checkout.completed` webhooks
        were delivered or discarded. To remove the data at once, erase the guest or the checkout.

        Checkouts outlive their cart. With an API key, the request also erases the checkouts of a guest cart that no
        longer exists. The status is then 404, and `Cart-Erasure` reports whether any were found.

        A customer cart is emptied instead of erased, and the customer keeps the cart and its checkouts. To erase a
        customer, use `DELETE /v1/customers/{customer_id}`.

        The request has no query parameters or fields. With one, it returns 400, and nothing is erased.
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
            Cart-Erasure: {$ref: '#/components/headers/CartErasure'}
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
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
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
        or metadata. In a customer's cart, a line that was removed long ago goes to the end instead.

        A shopper gets a 422 if the product is not for sale, or if the line would break the product's quantity rules.
        The problem then has `min_quantity`, `max_quantity` or `quantity_step`. If the shop's catalog endpoint does not
        respond, the line is added without a price, and the next quote prices it.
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
            example: {sku: SAMPLE-TEE, options: {size: M}, quantity: 2}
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

        A shop with its own checkout removes what was bought with the order's `Cart-Context`. That also works if the guest has
        logged in meanwhile: the units then leave the customer's cart, and the response is the `merged` guest cart. This needs
        an API key without `Cart-Token` and `Cart-Customer`. The same holds for removing a line or a discount code, and for a
        batch of only `remove` and `clear`.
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
        Updates a line's quantity, price or metadata. Send `quantity` to set the quantity, or `quantity_delta` to
        increase or decrease it, but not both. The line is removed if no units remain. Returns 404 if the line is not in
        the cart.

        A `null` in `quantity` or `quantity_delta` is the same as omitting the field. A body with nothing else returns 422.

        Setting a quantity keeps the line's price. A quantity can always be decreased. A shopper can increase it only if
        the product is still for sale, within its quantity rules, and only if your back end has not priced the line or
        has made the price `adjustable`.

        A `storefront` key can send `unit_price` alone. That changes no quantity, so it cannot bring back a line that
        the shopper removed concurrently.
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
      tags: [line items]
      summary: Apply a batch of operations
      description: |
        Applies up to 100 operations in order, such as the changes that a client queued while offline. The batch is
        atomic: if any operation is rejected, none is applied.

        An operation with an `operation_id` is applied only once, no matter how often or to which node you send it. If
        the line is not in the cart, `set` creates it, and `decrement` and `remove` do nothing. `set` keeps the price of an
        existing line.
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
            example: {operations: [{type: add, sku: SAMPLE-MUG, quantity: 2}, {type: decrement, sku: SAMPLE-MUG}]}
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
        expose the status, so the cause could also be a 429 for too many streams. Increase the delay after each failed
        attempt, up to a minute, and poll the cart in the meantime.
      security:
        - CartToken: []
        - Ticket: []
        - Customer: []
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
        - {Shopper: [], CartToken: []}
        - {Shopper: [], CartCustomer: []}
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
        any node, and grants access only to this cart's event stream. An open stream continues after its ticket expires,
        but ends when the JWT or extra token that requested the ticket expires.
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

  /v1/carts/{cart_id}/quote:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: QuoteCart
      tags: [quotes]
      summary: Quote a cart
      description: |
        Brings the cart's prices up to date, and returns the cart with its adjustments, shipping options, messages and
        total. Call it when you show the cart page, and after each change there. The request is always safe to repeat.

        To quote only some lines, send `line_item_ids`. The response still has the whole cart. It is a 409 if one of the
        lines is not in the cart. A body that is blank, `{}`, `[]`, `null` or `""` counts as none, whatever its content type. Any
        other must be JSON without unknown fields.

        If a price, title or image differs from the catalog's, the new value is written to the cart. That write changes
        no quantity and does not extend the cart's life. Do not request a quote in response to an event that changed
        only prices. Lines that your back end priced keep their price.

        Adjustments and shipping options come from the shop's quote endpoint (`--quote-url`). If the shop does not
        respond, the status is still 200: the cart has its last known prices, `total` is `null`, and there is a
        `pricing_unavailable` message.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QuoteCreate'}
            example: {}
      responses:
        '200':
          description: The cart and its quote.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {$ref: '#/components/headers/ETag'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/QuotedCart'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '410': {$ref: '#/components/responses/Gone'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/tokens:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: CreateToken
      tags: [carts]
      summary: Create another token for a guest cart
      description: |
        Returns a further `Cart-Token` for a guest cart, such as for the link in a reminder email. It is valid for 30
        days, and the cart's other tokens stay valid. The request has no body, and does not extend the cart's life.

        Returns 422 for a customer cart, and if the cart has 100 unexpired tokens of this kind or has had 4,000 in all.

        Requires an API key with the `storefront` scope.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '201':
          description: The new token.
          headers:
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/IssuedToken'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '410': {$ref: '#/components/responses/Gone'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/restore:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: RestoreCart
      tags: [carts]
      summary: Open a reminder link
      description: |
        Copies the lines and discount codes of a link's cart into the shopper's own cart, which the path names. The lines get the
        catalog's prices, and new ones get their metadata. No line rises above its linked quantity. Stock is left to the quote.

        The linked cart does not change, and its holder learns nothing. Each of its units is copied only once, even if the copy has
        been bought or removed, so the request is safe to repeat. A login that merges both carts counts those units once too.

        If the link cannot be used, the response is 200 and its `restore_report` says why. A 404 or 410 concerns the shopper's own
        cart.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CartRestore'}
            example: {code: VfJ5qRGqkUeRDJYwGD4cRw.0m3Zk7tq1cW9uXbN4hLr8yEaD2sGvJ6pFiTo5KxQeUw}
      responses:
        '200':
          description: The shopper's cart, which has got no units.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {description: The version of the shopper's cart., schema: {type: string}}
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RestoredCart'}
        '201':
          description: The shopper's cart, with the copied units.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {description: The version of the shopper's cart., schema: {type: string}}
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RestoredCart'}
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

  /v1/carts/{cart_id}/handoff:
    parameters:
      - $ref: '#/components/parameters/CartID'
    post:
      operationId: HandOffCart
      tags: [carts]
      summary: Take over a shopping agent's cart
      description: |
        A shopping agent gives its shopper a link with the code `CART_ID.KEY`. With that key, this returns the cart's lines that
        have no options. The first request with `claim` also gets a `Cart-Token`, and the agent can still change the lines.

        Returns 404 for a wrong key, for a cart that is canceled, expired or merged, and without `--ucp-url`.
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
            schema: {$ref: '#/components/schemas/HandoffRequest'}
            example: {key: q3Jx0m9YbT1uVw7ZkP2sLd8HcN4eRf6GaB5iXo0WyEU, claim: true}
      responses:
        '200':
          description: The cart's lines, and the token if this was the first claim.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Handoff'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CartNotFound'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/carts/{cart_id}/explanation:
    parameters:
      - $ref: '#/components/parameters/CartID'
    get:
      operationId: ExplainCart
      tags: [carts]
      summary: Explain a cart's quantities
      description: |
        Returns the entries that make up each line's quantity. Also works for merged and expired carts until they are
        purged. Removed units have no entries.

        Requires an API key with the `support` or `admin` scope.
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

  /v1/carts/{cart_id}/obstacles:
    parameters:
      - $ref: '#/components/parameters/CartID'
    get:
      operationId: GetCartObstacles
      tags: [carts]
      summary: Explain why a cart cannot be ordered
      description: |
        Returns what stands in the way of ordering the cart now. It changes neither the cart nor the ledger. The
        shop's quote endpoint is asked with the purpose `display`, and the `holds` of that response are checked too.

        Requires an API key with the `support` or `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: skip_marked
          in: query
          description: |
            Leaves out the lines whose `metadata` has `true` under this key, such as those that are saved for later. A node
            of release 0.11.0 ignores it.
          schema: {type: string}
          example: saved_for_later
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The obstacles, if any.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Obstacles'}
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
        email. The checkout freezes the lines, addresses, shipping option, adjustments and total. Returns 428 if the
        header is missing, and 422 if the cart had no lines at that context.

        The body is optional. Send the `id` of the quote that the shopper saw as `quote_id`, and its total as
        `expected_total`. If the shop has a quote endpoint, a shopper must send at least one of them, or gets a 428. A
        body that is blank, `{}`, `[]`, `null` or `""` counts as none, whatever its content type. Any other must be JSON without
        unknown fields.

        Opening takes a fresh quote of the offer. Lines that were added after the context are not part of it. The
        response is a 409 if anything in the offer was removed, sold or repriced, if the quote has an error other than
        `price_missing`, or if it does not match `quote_id` or `expected_total`. Show the problem's `cart` and `quote` to
        the shopper, then open a checkout with its context. If the shop does not respond, the response is 503
        `pricing-unavailable`.

        With `line_item_ids`, the offer has only those lines, and completing the checkout leaves the others in the cart. The
        response is a 409 if the context did not show one of them, or if any line of the cart was removed or repriced since.

        Lines priced by a back end keep their price, but count toward the catalog's `sales_limit`. With `--keep-prices`, that
        is true of all lines.

        Opening takes no holds. If one would not fit, the response is a 409 whose quote has the message
        `hold_unavailable`. Pending payments of the same cart do not count.

        For 48 hours, reusing an `Idempotency-Key` returns the original checkout, regardless of its state and even with
        a different `Cart-Context`. With different `line_item_ids`, it returns 422 `idempotency-key-reused`. Use a new key
        each time the shopper confirms.
      parameters:
        - name: Cart-Context
          in: header
          required: true
          description: The `Cart-Context` of the cart as the shopper saw it.
          schema: {type: string}
          example: AXQ0xVoBq3LzGm8CAQ
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckoutCreate'}
            example: {expected_total: {amount: 5490, currency: EUR}}
      responses:
        '200':
          description: |
            A checkout for the same offer was already open. This lets two tabs share one checkout. If it had less than
            half of its lifetime left and no pending payment, `expires_at` is now that of a new checkout.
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
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '428': {$ref: '#/components/responses/PreconditionRequired'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts:
    get:
      operationId: ListCheckouts
      tags: [checkouts]
      summary: List checkouts
      description: |
        Returns a page of checkouts, in the order of their creation, or of their completion if you filter by that time.
        All filters must match, and empty parameters are ignored.

        A page of large checkouts ends early, after about 4 MiB. With `email`, `payment_state` or `payment_reference`, a
        page can even be empty although more follow. So continue until `next_cursor` is `null`.

        Requires an API key with the `support` or `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: cart_id
          in: query
          description: Only return checkouts of this cart.
          schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
          example: VfJ5qRGqkUeRDJYwGD4cRw
        - name: state
          in: query
          description: Only return checkouts in this state.
          schema: {$ref: '#/components/schemas/CheckoutState'}
          example: completed
        - name: payment_state
          in: query
          description: Only return checkouts whose `payment` is in this state. Stuck payments are `pending`, with `state=expired`.
          schema: {$ref: '#/components/schemas/PaymentState'}
          example: completed
        - name: payment_reference
          in: query
          description: Only return checkouts that have exactly this `reference`, in `payment` or in `other_payments`.
          schema: {type: string, maxLength: 255}
          example: pi_3Nq8Zk2eZvKYlo2C
        - name: order_id
          in: query
          description: Only return checkouts that were completed with this order ID.
          schema: {type: string, maxLength: 255}
          example: A-1042
        - name: customer_id
          in: query
          description: Only return checkouts of this customer.
          schema: {type: string, maxLength: 255}
          example: customer-4711
        - name: email
          in: query
          description: Only return checkouts with this email address, ignoring case.
          schema: {type: string, maxLength: 1024}
          example: ada@example.com
        - name: completed_from
          in: query
          description: Only return checkouts that were completed at or after this time.
          schema: {type: string, format: date-time, example: '2026-06-01T00:00:00Z'}
          example: '2026-06-01T00:00:00Z'
        - name: completed_before
          in: query
          description: Only return checkouts that were completed before this time.
          schema: {type: string, format: date-time, example: '2036-07-01T00:00:00Z'}
          example: '2036-07-01T00:00:00Z'
        - name: order
          in: query
          description: Which checkouts come first.
          schema: {type: string, enum: [oldest, newest], default: oldest}
          example: newest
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

        If you started a payment attempt, send its number as `attempt`. A completion that names the pending attempt is
        never rejected. If another attempt has already completed it, the response is 409; refund this payment. While a
        `managed` attempt is pending, a completion without `attempt` gets 409 `payment-pending`.

        Without an attempt, complete the checkout before you take the money, so that a 409 never leaves the shopper
        charged. An expired checkout can still be completed for 7 days, provided that nothing else in its cart has been
        sold in the meantime.

        If the checkout has no pending attempt and a hold does not fit, the response is 409 `hold-unavailable`. If
        `attempt` names an attempt that has ended, the checkout is canceled instead, and the response is 409
        `checkout-closed`. Without any attempt, the catalog's current sales limits apply. If a product has got its limit
        since the opening, the response is 409 `checkout-closed`; open a new checkout.

        After a 503, retry: the sale is recorded only once. If you sent `attempt`, a rejection says in `refund` whether to
        return the money. After a `checkout-closed` without that field, retrieve the checkout, and release the payment only if
        that payment did not complete it.
      security:
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckoutCompletion'}
            example: {order_id: A-1042, attempt: 1}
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

        While a payment attempt is pending, a shopper gets 409 `payment-pending`, unless `pay` started the attempt and the
        shop's payment endpoint confirms within 3 seconds that it has canceled the payment. A `storefront` key can
        always cancel the checkout, which ends the attempt.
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

  /v1/checkouts/{checkout_id}/erase:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: EraseCheckout
      tags: [checkouts]
      summary: Erase a checkout's personal data
      description: |
        Permanently removes the customer ID, email, addresses, note and metadata from one checkout. The record of what
        was sold remains, and the cart does not change. The request is safe to repeat.

        An open or expired checkout is canceled, unless it has a pending payment. If cartd has started that payment, it asks
        the shop's endpoint to cancel it.

        The line options are removed too, unless the order may still need them. With `erase_options=true`, a checkout with
        a pending payment returns 422.

        Requires an API key with the `admin` scope.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/EraseOptions'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: What remains of the checkout.
          headers:
            Cart-Options-Erased: {$ref: '#/components/headers/CartOptionsErased'}
            Cart-Options-Kept: {$ref: '#/components/headers/CartOptionsKept'}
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
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}/pay:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: PayCheckout
      tags: [payments]
      summary: Pay for a checkout
      description: |
        Starts or continues a payment through the shop's payment endpoint (`--payment-url`). If the `status` is
        `action-required`, send the shopper to `url`, and call `settle` when they return. cartd completes the checkout once
        it is paid, even if the shopper never returns. Requires the same access as canceling the checkout.

        The request is safe to repeat: with the same `fields`, it returns the page of the pending payment. With other
        `fields`, or for another checkout of the cart, it cancels that payment and starts a new one.

        The response is 409 `payment-pending` if a back end's attempt is pending, or if another checkout's payment can no
        longer be canceled. It is 409 `hold-unavailable` if a hold does not fit. It is 429 once the checkout has had 10
        payments or 50 attempts; cancel it then, and open another.

        No payment starts if the checkout has been erased, or if a product has been withdrawn or has got a sales limit since
        the opening. The `status` is then `closed`. A pending payment is not canceled for such a request: while its page is
        open, other `fields` get 409 `checkout-closed`.

        The response can take 25 seconds.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CheckoutPay'}
            example: {fields: {terms: 'on'}}
      responses:
        '200':
          description: What to do next, and the checkout.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentResult'}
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

  /v1/checkouts/{checkout_id}/settle:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: SettleCheckout
      tags: [payments]
      summary: Check a checkout's payment
      description: |
        Asks the shop's payment endpoint about the payments that `pay` started, and completes the checkout if one is paid.
        It never starts a payment. Call it when the shopper returns from the provider's page, and again every few seconds
        while the `status` is `processing`. Requires the same access as canceling the checkout. The request has no body.

        With a `storefront` key, it also checks the payments that had failed. Call it so when your provider's webhook
        reports a change. Without a key, the request may wait, because a node asks about a checkout only once a second.

        The response can take 25 seconds.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: What to do next, and the checkout.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentResult'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}/payments:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
    post:
      operationId: StartPayment
      tags: [payments]
      summary: Start a payment attempt
      description: |
        Reserves the checkout for one payment. Charge the attempt's `total`, and give its `idempotency_key` to your
        payment provider. The request has no body.

        The checkout must be open, have a total, and still be able to complete. A total of zero needs no attempt.

        The attempt stays pending until you fail it, the checkout is completed, a key cancels the checkout, or 7 days
        have passed since the checkout expired. Until then, completing this checkout is never rejected, and paying for
        or completing a conflicting checkout returns 409 `payment-pending`.

        The attempt also takes the checkout's `holds`, for as long as it is pending. If one does not fit, the response is
        409 `hold-unavailable`, no attempt starts, and the checkout stays open.

        The response is 409 `checkout-closed` if the checkout has been erased, or if a product has been withdrawn, has sold
        out in the products file, or has got a sales limit since the opening. Open a new checkout then.

        A checkout can start 50 attempts. After that, the response is 429 `rate-limited`. Cancel the checkout, and open another.

        Requires an API key with the `storefront` scope.
      security:
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The attempt that is already pending.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentAttempt'}
        '201':
          description: The new attempt.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentAttempt'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/checkouts/{checkout_id}/payments/{attempt}:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
      - $ref: '#/components/parameters/Attempt'
    patch:
      operationId: UpdatePayment
      tags: [payments]
      summary: Store a payment's reference
      description: |
        Stores the payment provider's ID for the attempt, so that you can find the payment again, such as to cancel it.

        Requires an API key with the `storefront` scope.
      security:
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PaymentPatch'}
            example: {reference: pi_3MtwBwLkdIwHu7ix28a3tqPa}
      responses:
        '200':
          description: The attempt.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentAttempt'}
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

  /v1/checkouts/{checkout_id}/payments/{attempt}/fail:
    parameters:
      - $ref: '#/components/parameters/CheckoutID'
      - $ref: '#/components/parameters/Attempt'
    post:
      operationId: FailPayment
      tags: [payments]
      summary: Fail a payment attempt
      description: |
        Ends the attempt and releases its reservation. The next attempt gets a new `idempotency_key`. The request has no
        body.

        Call this only when the provider can no longer take the money. If a declined payment can still be confirmed,
        cancel it at the provider first. An unknown outcome is not a failure.

        Requires an API key with the `storefront` scope. A `support` or `admin` key can fail only the attempt of an
        `expired` checkout: it gets 403 while the checkout is open, and 409 once it is completed or canceled.
      security:
        - APIKey: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The attempt. If it had already ended without a sale, it is unchanged.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentAttempt'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '404': {$ref: '#/components/responses/CheckoutNotFound'}
        '409': {$ref: '#/components/responses/CheckoutConflict'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/holds:
    get:
      operationId: GetHoldUsage
      tags: [payments]
      summary: Retrieve the usage of a hold's key
      description: |
        Returns how much of a key completed checkouts and pending payment attempts have taken, in all regions. Both are 0
        for a key that no checkout has used.

        Requires an API key with the `storefront` or `admin` scope, sent as a `Bearer` token.
      security:
        - APIKey: []
      parameters:
        - name: key
          in: query
          required: true
          description: The key. For the `sales_limit` of a product, it is `sku:` followed by the SKU.
          schema: {type: string, minLength: 1, maxLength: 512}
          example: sku:SHOE
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The usage.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/HoldUsage'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/availability:
    get:
      operationId: GetAvailability
      tags: [quotes]
      summary: Check whether products can be bought
      description: |
        Returns the status of each SKU, without options and without any counts. It needs no cart and no credentials.

        The sales and payments behind a status are at most 3 seconds old. Stock and limits are as old as the node's copy of
        the catalog. A status reserves nothing.
      security:
        - {}
        - APIKey: []
      parameters:
        - name: currency
          in: query
          required: true
          description: Three-letter ISO 4217 currency code, in uppercase.
          schema: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
          example: EUR
        - name: sku
          in: query
          required: true
          description: A product. Repeat the parameter for each one.
          schema: {type: array, minItems: 1, maxItems: 100, items: {type: string, minLength: 1}}
          example: [SHOE]
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The statuses.
          headers:
            Cache-Control: {description: Lets browsers and CDNs keep the response for a second., schema: {type: string}}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/AvailabilityList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/sales-limits:
    get:
      operationId: ListSalesLimits
      tags: [payments]
      summary: List limited products
      description: |
        Returns the products that have a `sales_limit` in this node's products file, sorted by SKU, with their usage in all
        regions. With `sku`, it returns exactly those products instead, on one page. A catalog endpoint cannot be listed, so
        name its SKUs.

        Requires an API key with any scope, sent as a `Bearer` token.
      security:
        - APIKey: []
      parameters:
        - name: sku
          in: query
          description: A product. Repeat the parameter for each one.
          schema: {type: array, maxItems: 100, items: {type: string, minLength: 1}}
          example: [SHOE]
        - name: currency
          in: query
          description: The currency in which to ask the catalog endpoint. Required with `sku` if there is such an endpoint.
          schema: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
          example: EUR
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of products.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/SalesLimitList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/tasks:
    get:
      operationId: ListTasks
      tags: [checkouts]
      summary: List undelivered orders and open refunds
      description: |
        Returns the orders and refunds of all regions that need the attention of staff, oldest first. A task disappears when
        its cause ends. An empty list does not prove that the shop has stored every order.

        Requires an API key with the `support` or `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: kind
          in: query
          description: Only tasks of this kind.
          schema: {type: string, enum: [order_undelivered, refund_owed, refund_processing, refund_withheld]}
          example: refund_withheld
        - name: checkout_id
          in: query
          description: |
            Only tasks of this checkout. Its order is then listed as soon as its webhook waits to be sent. A node of release
            0.11.0 returns 400.
          schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
          example: p3Xk0mJ1RZ6uYw8dTq2LbA
        - $ref: '#/components/parameters/Cursor'
        - $ref: '#/components/parameters/PageLimit'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: A page of tasks.
          headers:
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/TaskList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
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
        - {Shopper: [], CartCustomer: []}
      parameters:
        - name: currency
          in: query
          required: true
          description: Three-letter ISO 4217 currency code, in uppercase.
          schema: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
          example: EUR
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
        removed from either cart stay removed. The merge is idempotent, even if it runs in two regions at once. Units
        that a reminder link has copied between the carts count once.

        Afterward, requests for the guest cart return 410 `cart-merged`, except for a back end's removals with a
        `Cart-Context`. If a node accepts a write to the guest cart before it learns of the merge, that write is carried
        over automatically.

        Nothing is dropped if the result exceeds a limit; the cart reports it in `warnings`. The merge is rejected, with
        422 `size-limit`, only if the result would be more than twice the maximum cart size.

        A wrong token or an unknown cart returns 404. A `cart_id` that names a customer cart returns 422, and a cart
        that was merged into another customer's cart returns 410.

        You can send the `Cart-Context` of either cart; any other context is ignored. A minimal response requires the
        context of the customer's cart.
      security:
        - Customer: []
        - {APIKey: [], CartCustomer: []}
        - {Shopper: [], CartCustomer: []}
      parameters:
        - name: dry_run
          in: query
          description: If `true`, returns a preview of the merged cart without changing anything.
          schema: {type: boolean, default: false}
          example: false
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/Prefer'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CartMerge'}
            example: {cart_id: VfJ5qRGqkUeRDJYwGD4cRw, token: 0m3Zk7tq1cW9uXbN4hLr8yEaD2sGvJ6pFiTo5KxQeUw}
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

  /v1/guests:
    get:
      operationId: ExportGuest
      tags: [customers]
      summary: Export a guest's data
      description: |
        Returns the carts, checkouts and queued events that have an email address and belong to no customer. Addresses
        are not verified, so check the result before you hand it over or erase it. It is also the preview of an erasure.

        An export of more than 4 MiB is sent in parts. If it fails after the first, the node aborts the response and leaves
        the JSON unfinished. Discard such a response, and retry.

        Requires an API key with the `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: email
          in: query
          required: true
          description: The guest's email address, in any letter case, with its domain in Unicode or Punycode.
          schema: {type: string, minLength: 1, maxLength: 1024}
          example: ada@example.com
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The guest's data. The lists are empty for an unknown address.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/GuestExport'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}
    delete:
      operationId: EraseGuest
      tags: [customers]
      summary: Erase a guest
      description: |
        Permanently erases the carts and events of the guest's export. Its checkouts lose their email, addresses, note and
        metadata, even if a payment is pending. The record of what was sold remains. A cart that also has another person's
        checkout, or is now another person's, is kept, and loses only the guest's details and lines. The checkouts in
        the export's `same_address_checkout_ids` are erased too. Data whose owner is uncertain is left unchanged.

        Unpaid checkouts are canceled, as when a checkout is erased.

        If the response is not 204, repeat the request to finish the erasure. After a 409, first note its headers, and wait
        until the regions that it names are back.

        Requires an API key with the `admin` scope.
      security:
        - APIKey: []
      parameters:
        - name: email
          in: query
          required: true
          description: The guest's email address, in any letter case, with its domain in Unicode or Punycode.
          schema: {type: string, minLength: 1, maxLength: 1024}
          example: ada@example.com
        - $ref: '#/components/parameters/EraseOptions'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: The guest was erased.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
            Cart-Uncertain: {$ref: '#/components/headers/CartUncertain'}
            Cart-Options-Erased: {$ref: '#/components/headers/CartOptionsErased'}
            Cart-Options-Kept: {$ref: '#/components/headers/CartOptionsKept'}
            Cart-Erasure: {$ref: '#/components/headers/CartErasure'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '409':
          description: |
            `erasure-incomplete`: the data that was found is erased, but the regions in `Cart-Unsearched-Regions` may have more.
            A repeated request does not report the checkouts in `Cart-Options-Kept` again.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
            Cart-Uncertain: {$ref: '#/components/headers/CartUncertain'}
            Cart-Options-Erased: {$ref: '#/components/headers/CartOptionsErased'}
            Cart-Options-Kept: {$ref: '#/components/headers/CartOptionsKept'}
            Cart-Erasure: {$ref: '#/components/headers/CartErasure'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/problem+json:
              schema: {$ref: '#/components/schemas/Problem'}
              example:
                type: /problems/erasure-incomplete
                title: Erasure incomplete
                status: 409
                detail: 'These regions were not searched, so repeat the erasure once they are back: asia; the data in the other regions was erased.'
                instance: /v1/guests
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
      tags: [customers]
      summary: Export a customer's data
      description: |
        Returns all data that is stored about a customer. cartd keeps no list of customers, so an unknown or erased
        customer returns 200 with empty lists. The result is also the preview of an erasure.

        An export of more than 4 MiB is sent in parts. If it fails after the first, the node aborts the response and leaves
        the JSON unfinished. Discard such a response, and retry.

        Requires an API key with the `admin` scope.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The customer's data.
          headers:
            Cart-Merged-Into: {$ref: '#/components/headers/CartMergedInto'}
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
      tags: [customers]
      summary: Erase a customer
      description: |
        Permanently erases the customer's carts in all currencies, and the guest carts that were merged into them. A
        disconnected region applies the erasure when it reconnects. The customer ID, email, addresses, note and
        metadata are removed from the checkouts of these carts; the record of what was sold remains. If an ID was used
        after it had been merged into another, the data whose owner is uncertain is left unchanged. Unpaid checkouts
        are deleted. If cartd has started a pending payment, it asks the shop's endpoint to cancel it.

        If the ID was merged into another, the details and lines that the merge copied stay with that ID, which
        `Cart-Merged-Into` names. To erase the person, erase that ID too.

        Afterward, the customer's requests for the old cart IDs return 410 `customer-erased`. A customer who logs in
        again gets new, empty carts.

        If the response is not 204, retry the request to finish the erasure.

        Requires an API key with the `admin` scope.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/EraseOptions'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: The customer was erased.
          headers:
            Cart-Merged-Into: {$ref: '#/components/headers/CartMergedInto'}
            Cart-Uncertain: {$ref: '#/components/headers/CartUncertain'}
            Cart-Options-Erased: {$ref: '#/components/headers/CartOptionsErased'}
            Cart-Options-Kept: {$ref: '#/components/headers/CartOptionsKept'}
            Cart-Erasure: {$ref: '#/components/headers/CartErasure'}
            Cart-Durability: {$ref: '#/components/headers/CartDurability'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /v1/customers/{customer_id}/merge:
    parameters:
      - $ref: '#/components/parameters/CustomerID'
    post:
      operationId: MergeCustomer
      tags: [customers]
      summary: Merge another customer's carts
      description: |
        Merges the carts of `from_customer_id` into this customer's, in every currency and by the rules of a login. Use it
        to link accounts or to change the login provider. The request is safe to repeat. After an error, some of the carts
        may be merged. If the response has `Cart-Unsearched-Regions`, repeat the request later, because it misses the carts
        that only those regions have.

        Checkouts keep their `customer_id`, but exporting or erasing this customer now also covers `from_customer_id`. If
        that ID is merged into several customers, each covers the checkouts that led up to its merge. Checkouts that it opens
        after its last merge are uncertain.

        A merged cart returns 410 `cart-merged` until it expires, except for a back end's removals with a `Cart-Context`.
        So does a request to merge it into a third customer's cart, or to merge another cart into it.

        Requires an API key with the `storefront` scope, without `Cart-Customer`.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CustomerMerge'}
            example: {from_customer_id: anonymous-17}
      responses:
        '200':
          description: The carts that received a merge. The list is empty if no cart of the other customer was found.
          headers:
            Cart-Unsearched-Regions: {$ref: '#/components/headers/CartUnsearchedRegions'}
            Cart-Link: {$ref: '#/components/headers/CartLink'}
            RateLimit: {$ref: '#/components/headers/RateLimit'}
            RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/MergedCartList'}
        '400': {$ref: '#/components/responses/Malformed'}
        '401': {$ref: '#/components/responses/Unauthorized'}
        '403': {$ref: '#/components/responses/Forbidden'}
        '410': {$ref: '#/components/responses/Gone'}
        '413': {$ref: '#/components/responses/TooLarge'}
        '415': {$ref: '#/components/responses/UnsupportedMediaType'}
        '422': {$ref: '#/components/responses/Invalid'}
        '429': {$ref: '#/components/responses/TooManyRequests'}
        '500': {$ref: '#/components/responses/Internal'}
        '503': {$ref: '#/components/responses/Unavailable'}

  /openapi.yaml:
    get:
      operationId: GetOpenAPI
      tags: [node]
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

# Requests that cartd sends to the shop. OpenAPI 3.0 can describe them only in this extension.
x-webhooks:
  catalog.lookup:
    post:
      operationId: LookUpCatalog
      tags: [line items]
      summary: Look up products
      description: |
        cartd posts to `--catalog-url` to get the prices and quantity rules of up to 100 items. Each node caches the
        results for `ttl` seconds. An item that is missing from the response is not for sale.
      security: []
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/CatalogRequest'}
            example: {type: catalog.lookup, currency: EUR, items: [{sku: MUG, options: {color: blue}}, {sku: GONE, options: {}}]}
      responses:
        '200':
          description: The items that are for sale.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/CatalogResponse'}
              example: {items: [{sku: MUG, options: {color: blue}, unit_price: 1400, title: Mug, max_quantity: 12}], ttl: 60}
        4XX: {description: 'Any other status, including a redirect, counts as no response.'}
  cart.quote:
    post:
      operationId: ComputeQuote
      tags: [quotes]
      summary: Compute discounts, shipping and tax
      description: |
        cartd posts to `--quote-url` for each quote, and when a checkout opens. Compute the adjustments for exactly the
        cart in the request. Return a message with the severity `error` while an address or shipping option that you
        need is missing.

        A response counts as no response if it exceeds 1 MiB or `--quote-timeout` (2 s), names an unknown line, or makes
        the total negative.
      security: []
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/QuoteRequest'}
            example:
              type: cart.quote
              purpose: display
              cart: &exampleCart
                id: VfJ5qRGqkUeRDJYwGD4cRw
                state: active
                customer_id: null
                currency: EUR
                line_items:
                  - id: kqK0yXbhEjX4jUDYhCcv2Q
                    sku: MUG
                    options: {}
                    title: Mug
                    image_url: null
                    quantity: 2
                    unit_price: {amount: 1400, currency: EUR}
                    subtotal: {amount: 2800, currency: EUR}
                    metadata: {}
                discount_codes: [SPRING]
                note: null
                email: ada@shop.example
                shipping_address: {postal_code: '10117', country: DE}
                shipping_option: standard
                metadata: {}
                total_quantity: 2
                subtotal: {amount: 2800, currency: EUR}
                created_at: '2026-06-01T09:30:00.000Z'
                updated_at: '2026-06-01T09:32:10.000Z'
                expires_at: '2026-07-01T09:32:10.000Z'
      responses:
        '200':
          description: The adjustments, shipping options and messages for the cart.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/QuoteResponse'}
              example:
                adjustments:
                  - {type: discount, label: Spring sale, amount: -280, discount_code: SPRING}
                  - {type: shipping, label: Standard, amount: 490}
                  - {type: tax, label: VAT 19%, amount: 481, included: true}
                shipping_options: [{id: standard, label: Standard, amount: 490}, {id: express, label: Express, amount: 1200}]
        4XX: {description: 'Any other status, including a redirect, counts as no response.'}
  payment:
    post:
      operationId: HandlePayment
      tags: [payments]
      summary: Create, look up, cancel or refund a payment
      description: |
        cartd posts to `--payment-url` to manage a payment on your provider's hosted page. Perform the `action`, and return
        the payment's `state` after it. Return `{}` for an action that you do not know.

        cartd sends `create` at most once for each attempt. Its response can be lost, so `create` must not charge, send a
        link or issue an invoice. Take orders only from the `checkout.completed` event. The other actions may repeat and
        overlap.

        A response counts as no response if it exceeds 1 MiB or 10 seconds, or breaks a rule of `PaymentResponse`. After
        `create`, the attempt then fails. After any other action, cartd asks again later.
      security: []
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/PaymentRequest'}
            example:
              type: payment
              action: status
              checkout_id: p3Xk0mJ1RZ6uYw8dTq2LbA
              attempt: 1
              idempotency_key: cartd_p3Xk0mJ1RZ6uYw8dTq2LbA_1
              reference: cs_1
      responses:
        '200':
          description: The payment after the action.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/PaymentResponse'}
              example: {state: open, reference: cs_1, url: 'https://pay.example/cs_1'}
        4XX: {description: 'Any other status, including a redirect, counts as no response.'}
  event:
    post:
      operationId: ReceiveEvent
      tags: [checkouts]
      summary: Receive an event
      description: |
        cartd posts to `--webhook-url` when a checkout is opened, completed, canceled or expires, and when a cart is
        abandoned. Events are delivered at least once, in any order. If your endpoint does not return a 2xx within 15
        seconds, delivery is retried, for up to 10 attempts in 75 hours.
      security: []
      parameters:
        - $ref: '#/components/parameters/WebhookID'
        - $ref: '#/components/parameters/WebhookTimestamp'
        - $ref: '#/components/parameters/WebhookSignature'
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: '#/components/schemas/WebhookEvent'}
            example: {type: cart.abandoned, timestamp: '2026-06-01T10:32:10.000Z', data: *exampleCart}
      responses:
        2XX: {description: 'The event was received. `checkout.completed` is retried if the body is an HTML page.'}
        '410': {description: 'Stops the retries for this event, unless it is `checkout.completed`.'}

components:
  securitySchemes:
    CartToken:
      type: apiKey
      in: header
      name: Cart-Token
      description: |
        The token that is returned once when a guest cart is created, or one from `POST …/tokens`. It grants access to
        that cart only; protect it like a password. A wrong or missing token returns the same 404 as an unknown cart. In
        a cluster, a request with a token first waits up to 250 ms, in case another node has just created the cart. With
        several regions, it also waits for them to look for it.

    Customer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A JWT of up to 8 KiB from one of the shop's identity providers. It needs `iss`, `exp`, an audience and a customer
        ID of 1 to 255 bytes; by default these are `aud` and `sub`.
        The JWT grants access to the customer's carts, which a `Cart-Token` never does. If you also send a
        `Cart-Token`, the request can access that guest cart too. An invalid JWT returns 401, and `detail` says which
        check failed.

    CartCustomer:
      type: apiKey
      in: header
      name: Cart-Customer
      description: |
        A customer ID, for back ends that manage sessions themselves. Send it with an API key that has the `storefront`
        scope. With `Shopper KEY`, the request is treated as the customer's own. With `Bearer KEY`, it can also set
        prices and complete the customer's checkouts, and is not rate limited. Other callers that send this header get a
        403, unless the node runs with `--dev`.

        Omit this header for a visitor who is not logged in. Some generated clients fill it in by themselves:

        - If it contains an API key, the routes under `/v1/me` return 400. On other routes it still limits the
          key's access, and that 400 replaces a 403 or 404.
        - If it is `undefined`, `null`, `None`, `<nil>` or `AnonymousUser`, the routes under `/v1/me` return 400.

    Shopper:
      type: apiKey
      in: header
      name: Authorization
      description: |
        `Shopper cartd_…`, with a `storefront` key, for a server that acts for a shopper. Send it with the shopper's
        `Cart-Token` or `Cart-Customer`. The request has exactly that shopper's rights and rules, and is rate limited by
        cart or customer instead of by address. With neither header, it can only create a cart.

    APIKey:
      type: http
      scheme: bearer
      description: |
        A secret key for your own servers and staff. Never send it to a shopper's browser. Create one with
        `cartd apikey` and send it as `Authorization: Bearer cartd_…`. A key has one or more of these scopes:

        - `storefront`, for the shop's back end. Grants full access to any cart, including setting prices, titles and
          images, and completing checkouts. To act for a shopper, use the `Shopper` scheme.
        - `support`, for support staff. Grants access to list and read carts and checkouts, without `private_metadata`,
          and to fail the payment attempt of an expired checkout.
        - `admin`, for the back office. Like `support`, but can also read `private_metadata`, export and erase.

        A key needs no `Cart-Token`. If a request under `/v1/carts/{cart_id}` has one and no `Cart-Customer`, the token
        must be that cart's, or that of a guest cart that was recently merged into it. Otherwise it returns 403 `forbidden`.

        A request outside the key's scopes returns 403 `forbidden`, whatever its query or body.

        A bearer credential that is neither a valid API key nor a valid JWT returns 401 `unauthorized`, as does an API
        key with a scheme other than `Bearer` or `Shopper`. Other `Authorization` headers, such as the `Basic`
        credentials of a staging proxy, are ignored.

    Ticket:
      type: apiKey
      in: query
      name: ticket
      description: |
        A ticket from `POST …/events/tickets`. It can open that cart's event stream for one minute. An invalid ticket
        returns the same 404 as an unknown cart. A ticket can expire early if a cluster key is removed or an upgrade
        finishes; in that case, create a new one.

  parameters:
    EraseOptions:
      name: erase_options
      in: query
      description: |
        Selects the checkouts that lose the options of their lines, such as engravings. Those lines get new IDs. By default,
        these are all checkouts without a pending payment, unless their `checkout.completed` webhook is undelivered.
        `true` includes the undelivered orders, and `false` keeps all options. The field `erase_options` of a JSON body has
        the same effect. Any other parameter or field returns 400, and nothing is erased.
      schema: {type: boolean}
      example: false
    CartID:
      name: cart_id
      in: path
      required: true
      description: The ID of the cart. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
      example: VfJ5qRGqkUeRDJYwGD4cRw
    CheckoutID:
      name: checkout_id
      in: path
      required: true
      description: The ID of the checkout. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
      example: p3Xk0mJ1RZ6uYw8dTq2LbA
    Attempt:
      name: attempt
      in: path
      required: true
      description: The number of the payment attempt. A malformed number returns 404, like an unknown number.
      schema: {type: integer, minimum: 1}
      example: 1
    CustomerID:
      name: customer_id
      in: path
      required: true
      description: |
        The ID of the customer, which is the `sub` claim of the customer's JWTs. 1 to 255 bytes, percent-encoded as
        needed.
      schema: {type: string, minLength: 1, maxLength: 255}
      example: customer-4711
    Cursor:
      name: cursor
      in: query
      description: The `next_cursor` of the previous page. Returns 400 if the filters differ from those of that page.
      schema: {type: string}
      example: AAABl0Qx3sCneeTSYnVFnq5jDx1OrYtsXq0R9g
    PageLimit:
      name: limit
      in: query
      description: The maximum number of results to return.
      schema: {type: integer, minimum: 1, maximum: 200, default: 100}
      example: 50
    LineItemID:
      name: line_item_id
      in: path
      required: true
      description: The `id` of the line item. A malformed ID returns 404, like an unknown ID.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
      example: kqK0yXbhEjX4jUDYhCcv2Q
    DiscountCode:
      name: code
      in: path
      required: true
      description: |
        The discount code, percent-encoded as needed. Case-sensitive, and 1 to 64 bytes after trimming spaces. `.` and
        `..` are not valid codes: most HTTP clients remove them from the path, which results in a 404, and otherwise
        they return 422.
      schema: {type: string, minLength: 1, maxLength: 64, pattern: '\S'}
      example: WELCOME10
    CartContext:
      name: Cart-Context
      in: header
      description: |
        The opaque `Cart-Context` of the latest response for this cart, up to 24 KiB. It identifies the changes that the
        client has seen. No node then returns an older state, and a write affects only those changes. For example,
        removing a line keeps any units that another client added in the meantime.

        Send one write at a time for each cart. Two writes with the same context are merged as if they came from two
        devices, so "set 3, remove" leaves 3. If you cannot wait, omit this header while an earlier write is unanswered.
        A node then applies the writes in the order in which they reach it.

        A node that lacks those changes waits up to 250 ms for them, or up to 450 ms while it asks other regions. It
        then returns 503 `context-unavailable`. If that error persists, you can retrieve the cart without this header. A
        malformed context, or one from another cart, returns 400. A context from before a customer's cart expired is not
        waited for.
      schema: {type: string}
      example: AXQ0xVoBq3LzGm8CAQ
    LastEventID:
      name: Last-Event-ID
      in: header
      description: |
        The `id` of the last event that the client received, or any `Cart-Context` of the cart. The stream never sends
        an older state. If the region does not have that state yet, it returns 200 and sends no events until the state
        arrives.
      schema: {type: string}
      example: AXQ0xVoBq3LzGm8CAQ
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A key that makes the request safe to retry: 1 to 255 visible ASCII characters, unique within the cart. Keys are
        remembered for at least 48 hours. A retry is not applied again, and returns the original status with the current
        cart. Reusing a key with a different body returns 422 `idempotency-key-reused`. A cart remembers up to 5,000
        keys; see the 429 response.
      schema: {type: string, minLength: 1, maxLength: 255, pattern: '^[!-~]+$'}
      example: 6f1c2b9e-3d54-4a7b-8e21-5c0d9a7f4b13
    IfMatch:
      name: If-Match
      in: header
      description: |
        An `ETag`, or `*`. Returns 412 if the node has a different version of the cart. An `ETag` that a compressing
        proxy has rewritten, such as `W/"…"` or `"…-gzip"`, matches the original version.
      schema: {type: string}
      example: '"3q2x7wE1kQ8"'
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: |
        One or more `ETag` values, or `*`. If one matches the cart, a read returns 304 and a write returns 412.

        With `*`, a write returns 412 if its target already exists. The target is the discount code or line in the path,
        or otherwise the cart. For example, a `PUT` with `*` adds a code only if it is new. Retrying a successful write
        with the same `Idempotency-Key` is a replay and does not return 412.
      schema: {type: string}
      example: '"3q2x7wE1kQ8"'
    CartDurability:
      name: Cart-Durability
      in: header
      description: |
        The durability that the write must reach before the server responds.

        - `default`: the write is held by one more node than the number of tolerated failures, or is committed to the
          database.
        - `database`: the write is committed to the database, regardless of how many nodes hold it. If each node has its
          own file instead of a shared database, this adds a commit to the responding node's file.
        - `zones=2`: like `default`, and nodes in two zones or PostgreSQL hold the write and all changes that it depends on.
          A node's own file never counts.
        - `regions=N` or `regions=all`: nodes or databases in that many regions hold the write and all changes that it
          depends on. This takes a round trip between regions. If the regions cannot be reached in time, the response is
          503 `not-durable`, and the write can still reach them later.

        To require several, list them in this order, as in `zones=2; regions=2`. If you omit the header, the node's
        `--durability` setting applies. After a lost region has been forgotten, that setting is lowered to the number of
        remaining regions.
      schema: {type: string, pattern: '^(default|database|(database; ?)?zones=2|(database; ?)?(zones=2; ?)?regions=([1-9]|[1-5][0-9]|6[0-4]|all))$', example: default}
      example: default
    Prefer:
      name: Prefer
      in: header
      description: |
        With `return=minimal` (RFC 7240), the response omits unchanged lines. All other fields, including the totals,
        still describe the whole cart. A minimal response has a `Preference-Applied` header and a
        `removed_line_item_ids` field. To update your copy of the cart, delete the lines listed in
        `removed_line_item_ids` or `line_items`, then insert each element of `line_items` at its `position`.

        Send the `Cart-Context` of your copy. If the cart has changed since then, through another client or an earlier
        attempt of the same request, you get the whole cart instead.
        Without `Cart-Context` there is no such check: you can use the response for a badge or a total, but not to
        update a copy, and its context and `ETag` refer to the whole cart. Other preferences are ignored.
      schema: {type: string}
      example: return=minimal
    RequestID:
      name: X-Request-Id
      in: header
      description: |
        An ID for the request, which is echoed in the response and included in the logs. 1 to 128 visible ASCII
        characters. If the header is missing or invalid, the server generates an ID.
      schema: {type: string, maxLength: 128, pattern: '^[!-~]+$'}
      example: req-8f14e45f
    WebhookID:
      name: webhook-id
      in: header
      required: true
      description: The ID of the message, as in the Standard Webhooks specification. It is the same on every retry.
      schema: {type: string}
      example: msg_p3Xk0mJ1RZ6uYw8dTq2LbA
    WebhookTimestamp:
      name: webhook-timestamp
      in: header
      required: true
      description: The time at which the request was sent, in seconds since 1970.
      schema: {type: integer, format: int64}
      example: 1780306330
    WebhookSignature:
      name: webhook-signature
      in: header
      required: true
      description: |
        For each secret in `--webhook-secret-file`, `v1,` followed by the base64-encoded HMAC-SHA256 of
        `<id>.<timestamp>.<body>`. Verify it with a Standard Webhooks library.
      schema: {type: string}
      example: v1,Yk2mP7nQx0sVb3LdHt9cRw5fJa8uZe1oGi4yTq6WKsE=

  headers:
    CartErasure:
      description: |
        What a `DELETE` with an API key did to personal data: `erased`, `nothing-found`, or `queued` if the cart's
        checkouts are erased in the background. Repeat a request that got `queued` with the status 404, because a node without
        a data directory forgets it in a crash.
      schema: {type: string, enum: [erased, nothing-found, queued]}
    CartLink:
      description: |
        `unsaved` if a crash of the node would lose the link between the two customer IDs, because the ledger is down, no
        cart was merged, and the node has no data directory. Repeat the request until the header is absent.
      schema: {type: string}
    CartMergedInto:
      description: |
        The customer IDs that this ID was merged into, directly or not, nearest first. Their carts may have copies of the
        email, addresses, note, metadata and lines, which this ID's export and erasure do not cover. The IDs are
        percent-encoded and separated by commas. After 767 bytes the list ends with `...`. The header is absent if there
        are none. An erasure deletes the records of the merges, so a repeated request may lack it; read it from the export first.
      schema: {type: string}
      example: auth0%7Cada
    CartOptionsErased:
      description: The number of checkouts whose line options this request removed.
      schema: {type: integer, minimum: 0}
    CartOptionsKept:
      description: |
        The IDs of the checkouts that keep their line options because a payment is pending, or their order is
        undelivered, separated by commas. Erase each by its ID once its payment has ended or its order is delivered. The header is
        absent if there are none, and with `erase_options=false`.
        After 25 IDs it ends with `...`; the erasure's log line lists all of the person's checkouts.
      schema: {type: string}
    CartUncertain:
      description: |
        The IDs of the checkouts and carts that the erasure left unchanged because they may be another person's, separated
        by commas. It is absent if there are none. After 100 IDs it ends with `...`; the export before the erasure lists all.
      schema: {type: string}
    CartUnsearchedRegions:
      description: |
        The regions whose carts the request may have missed, because they are unreachable, have no database, or this
        region has not caught up with them. Repeat the request later, until the header is absent. The names are separated
        by commas. After 400 bytes the list ends with `...`.
      schema: {type: string}
      example: asia, us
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
        happen because `updated_at` has millisecond resolution, and when a token is issued. It also differs if different
        limits produce different `warnings`; conditional writes ignore that difference.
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
        node. If the request named zones or needed regions, they follow, as in `peers=2; zones=2; regions=2`.
      required: true
      schema: {type: string, pattern: '^(database|peers=[1-9][0-9]*)(; zones=2)?(; regions=[1-9][0-9]*)?$'}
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

        - A body must be uncompressed UTF-8 JSON, without unknown fields, duplicate keys, trailing data, or control
          characters other than line breaks and tabs.
        - A single-valued header must not be repeated.
        - `Cart-Customer` must not be an API key or a word for a missing value; see the `CartCustomer` security scheme.
        - On the list and merge endpoints, a query parameter must not be unknown or repeated.

        Malformed HTTP requests are rejected before they reach the API. They get a one-line text response with status
        400, 417, 431 (over 500 headers, or over 32 KiB of them) or 501, and the connection is closed.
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
        `unauthorized`: the bearer credential is not a valid API key or JWT, an API key was sent with an unknown
        scheme, or required credentials are missing. For a JWT, `detail` says which check failed.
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
        `forbidden`: the caller or the API key's scope does not permit this request, `Cart-Customer` or the `Shopper`
        scheme was sent without a `storefront` key, a `Shopper` request names no shopper, or an API key was sent with
        another cart's `Cart-Token`.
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
        Cart-Erasure: {$ref: '#/components/headers/CartErasure'}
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
        response does not distinguish between these cases. Also returned for an unknown payment attempt.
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
          was outdated, the quote has an error, or it does not match `quote_id` or `expected_total`. `cart` is the
          current cart with updated prices, and the `Cart-Context` header is its context. `quote` says what changed, and
          `not_for_sale` lists withdrawn lines.
        - `checkout-conflict` when quoting or opening with `line_item_ids`: one of the lines is not in the cart. `quote`
          covers the selected lines that remain, and is absent if none does.
        - `checkout-conflict` when paying or completing: the checkout in `sold_by` was completed first.
        - `payment-pending`: the payment `attempt` of the checkout in `checkout_id` is pending. Wait for its outcome, or
          cancel that payment at the provider and fail the attempt.
        - `hold-unavailable`: a limited product, code or other hold does not fit. The problem names the `line_item_id` or
          `discount_code`, and says how much is `available` and whether `payments_pending` are the cause.
        - `checkout-closed`: the checkout's state does not allow the request. For example, it was canceled, it expired
          more than 7 days ago, it was completed with a different `order_id` or `attempt`, or a product has been withdrawn
          or limited since it was opened.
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
      description: |
        `precondition-required`: the `Cart-Context` header is missing, or the shop has a quote endpoint and a shopper
        sent neither `quote_id` nor `expected_total`.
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
        - `validation-failed`: a value has the wrong type or is out of range, and `errors` lists up to 20 such values.
          Also returned if the product is not for sale.
        - `line-limit`: the cart has too many lines (1,000 by default), or has had too many distinct lines over its
          lifetime (4 times the line limit, and at least 4,000).
        - `quantity-limit`: a line has too many units (9,999 by default, configurable up to 1,000,000), or there are too
          many adds and decrements that no set has replaced (2,000 per line, 100,000 per cart). Also returned if the
          quantity breaks the product's rule in `min_quantity`, `max_quantity` or `quantity_step`.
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
        `rate-limited`: the request was not processed. Wait for the number of seconds in `Retry-After`.

        Callers without an API key, including customers, are limited per IP address, where an IPv6 /64 network counts as
        one address. `Shopper` requests are limited per cart or customer. By default, each node allows:

        - 20 requests per second, with bursts of 40.
        - 400 open event streams. `Retry-After` is 60. Until then, poll the cart occasionally and do not request
          tickets.
        - 50,000 new carts and 256 MiB of writes per day, where an IPv6 /56 network counts as one address. Both quotas
          refill evenly over the day. Reads, quotes, tickets and `DELETE` requests are exempt.
        - 500 payment attempts per day through `pay`, counted in the same way. Continuing a payment is exempt.
        - A burst of 16 MiB of the node's web pages and this document, which refills within 10 seconds.

        The server closes the connection of a client that does not read its responses. An HTTP/2 connection carries up
        to 100 concurrent requests.

        This error is also returned, with a `Retry-After` of 3600, if the cart already remembers 5,000 idempotency keys
        or 100,000 operations. A batch uses one key, and its operations count if the batch has a key or the operations
        have IDs.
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
        - `cart-unavailable`: the cart cannot be loaded right now, or the node has not been admitted to its region.
        - `overloaded`: the node has more requests than it can serve, and did not process this one.
        - `upgrade-pending`: the request uses a feature that some nodes do not support yet. Nothing was changed.
        - `customers-unavailable`: the node lacks the keys that it needs to serve customers.
        - `checkout-unavailable`: the ledger is not configured, did not respond in time, or might have lost the checkout
          and is awaiting a restore. Retry the request. For `pay` and `settle`, it also means that the shop's payment
          endpoint is not configured, or did not return a valid response in time.
        - `pricing-unavailable`: a checkout cannot open because the shop's catalog or quote endpoint did not return a
          valid response in time.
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

    SignedMoney:
      description: An amount of money that can be negative, such as a discount.
      x-go-type: Money
      type: object
      additionalProperties: false
      required: [amount, currency]
      properties:
        amount: {description: "The amount in the currency's minor unit, such as cents.", type: integer, format: int64}
        currency: {description: The cart's currency., type: string, pattern: '^[A-Z]{3}$', example: EUR}

    Total:
      description: |
        The amount to charge: the subtotal plus all adjustments that are not `included`. `null` if a line has no price,
        the shop did not respond, or the discounts exceed the total.
      x-go-type: Money
      type: object
      nullable: true
      additionalProperties: false
      required: [amount, currency]
      properties:
        amount: {type: integer, format: int64, minimum: 0}
        currency: {type: string, pattern: '^[A-Z]{3}$', example: EUR}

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

    Adjustable:
      description: |
        If `true`, the shopper may change the quantity at this `unit_price`, which must be sent with it. The flag belongs
        to that price, and a later price does not inherit it.
      x-go-type: bool
      type: boolean
      nullable: true

    HoldPrice:
      description: |
        If `true`, quotes and checkouts keep this `unit_price`, which must be sent with it, even if it equals the price in
        the products file. Without the flag, such a price goes on following the file.
      x-go-type: bool
      type: boolean
      nullable: true

    Address:
      description: |
        A postal address. It is stored as one value, so concurrent updates never mix two addresses. Each field is one
        line of up to 255 bytes, and is trimmed. A street with line breaks is spread over `line1` and `line2`. Empty
        fields are omitted from responses.
      type: object
      nullable: true
      additionalProperties: false
      required: [country]
      properties:
        name: {type: string, nullable: true, maxLength: 255, example: Ada Lovelace}
        company: {type: string, nullable: true, maxLength: 255, example: Analytical Engines}
        line1: {type: string, nullable: true, maxLength: 255, example: Unter den Linden 1}
        line2: {type: string, nullable: true, maxLength: 255, example: Third floor}
        city: {type: string, nullable: true, maxLength: 255, example: Berlin}
        region: {type: string, nullable: true, maxLength: 255, example: Berlin}
        postal_code: {type: string, nullable: true, maxLength: 255, example: '10117'}
        country:
          description: |
            Two-letter ISO 3166-1 country code, or a reserved code that carriers use, such as `IC`. It is accepted in
            either case, and returned in uppercase.
          type: string
          pattern: '^[A-Za-z]{2}$'
          example: DE
        phone: {type: string, nullable: true, maxLength: 255, example: '+49 30 123456'}
        tax_id: {description: A VAT or other tax number. Its format is not checked., type: string, nullable: true, maxLength: 255, example: DE123456789}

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
        sku: {type: string, minLength: 1, maxLength: 128, example: SAMPLE-TEE}
        options: {$ref: '#/components/schemas/LineItemOptions'}
        title:
          type: string
          nullable: true
          maxLength: 512
          example: Cotton tee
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
        adjustable:
          description: Present in a cart if a back end priced the line and lets the shopper change its quantity.
          type: boolean
        back_end_price:
          description: Present in a request to the quote endpoint if a back end priced the line, so that `prices` cannot change it.
          type: boolean
        subtotal: {$ref: '#/components/schemas/LineMoney'}
        metadata: {$ref: '#/components/schemas/Metadata'}
        position:
          description: The line's index among all lines of the cart. Only present in minimal responses.
          type: integer
          minimum: 0

    CartState:
      description: The state of a cart. Only back office endpoints and a back end's removals return carts that are not `active`.
      type: string
      enum: [active, merged, expired]

    Cart:
      description: |
        A shopping cart that belongs to a guest or a customer. Addresses and `shipping_option` are present only if they
        are set. Timestamps are in UTC.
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
        shipping_address: {$ref: '#/components/schemas/Address'}
        billing_address: {$ref: '#/components/schemas/Address'}
        shipping_option: {description: The `id` of the shipping option that the shopper chose., type: string}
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

    IssuedToken:
      description: A further token for a guest cart.
      type: object
      required: [token, expires_at]
      properties:
        token: {description: The secret to send as `Cart-Token`., type: string, pattern: '^[A-Za-z0-9_-]{43}$'}
        expires_at: {description: The time after which the token no longer grants access., type: string, format: date-time}

    HandoffRequest:
      description: The key from a shopping agent's link. `null` is the same as omitting a field.
      type: object
      additionalProperties: false
      required: [key]
      properties:
        key: {description: The part of the link's code after the dot., type: string, pattern: '^[A-Za-z0-9_-]{43}$', example: q3Jx0m9YbT1uVw7ZkP2sLd8HcN4eRf6GaB5iXo0WyEU}
        claim: {description: Whether to ask for the cart's token. The default is false., type: boolean, nullable: true}

    Handoff:
      description: What the recipient of a shopping agent's link learns of its cart.
      type: object
      required: [currency, line_items, token]
      properties:
        currency: {description: The cart's ISO 4217 currency., type: string}
        line_items:
          description: The lines that have no options.
          type: array
          items: {$ref: '#/components/schemas/HandoffLine'}
        token: {description: 'The secret to send as `Cart-Token`, or `null` unless this was the first claim.', type: string, nullable: true}

    HandoffLine:
      description: A line of a shopping agent's cart.
      type: object
      required: [sku, quantity]
      properties:
        sku: {description: The product's SKU., type: string}
        quantity: {description: The number of units., type: integer}

    QuoteCreate:
      description: The parameters of a quote. `null` is the same as omitting a field.
      type: object
      additionalProperties: false
      properties:
        line_item_ids:
          description: The lines to quote, in any order. The default is the whole cart.
          x-go-name: LineItemIDs
          type: array
          nullable: true
          minItems: 1
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$', example: u1zvKHCT2c4Bz78idfJEmw}

    QuotedCart:
      description: A cart with current prices, and its quote.
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [quote]
          properties:
            quote: {$ref: '#/components/schemas/Quote'}

    Quote:
      description: |
        What a cart would cost now, and what the shopper should know before checking out. `subtotal` is the sum of the quoted
        lines at the quoted prices.
      type: object
      required: [adjustments, shipping_options, total, messages]
      properties:
        id:
          description: |
            An opaque value that covers the total, the selection, `prices`, the amount of each discount code, the email,
            both addresses and the shipping option. Send it as `quote_id` when you open the checkout. Absent if the quote has
            no total.
          type: string
        line_item_ids:
          description: The lines that the quote covers. Present only if the request had `line_item_ids`.
          x-go-name: LineItemIDs
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        prices:
          description: The unit prices from the shop's quote endpoint, which replace the cart's. Absent if there are none.
          type: array
          items: {$ref: '#/components/schemas/QuotedPrice'}
        quantity_rules:
          description: The rules of the quoted lines that have a minimum quantity or a step. Absent if there are none.
          type: array
          items: {$ref: '#/components/schemas/QuantityRule'}
        subtotal: {$ref: '#/components/schemas/Money'}
        adjustments:
          type: array
          items: {$ref: '#/components/schemas/Adjustment'}
        shipping_options:
          description: The choices for the cart's `shipping_option`.
          type: array
          items: {$ref: '#/components/schemas/ShippingOption'}
        total: {$ref: '#/components/schemas/Total'}
        messages:
          type: array
          items: {$ref: '#/components/schemas/Message'}

    QuantityRule:
      description: The quantities in which a line is sold. It omits the maximum, which would reveal the stock.
      type: object
      required: [line_item_id, min_quantity, quantity_step]
      properties:
        line_item_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        min_quantity: {type: integer, format: int64, minimum: 1}
        quantity_step: {type: integer, format: int64, minimum: 1}

    QuotedPrice:
      description: The price at which a checkout would sell a line.
      type: object
      required: [line_item_id, unit_price, subtotal]
      properties:
        line_item_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        unit_price: {$ref: '#/components/schemas/Money'}
        subtotal: {$ref: '#/components/schemas/Money'}

    AdjustmentType:
      description: The kind of an adjustment.
      type: string
      enum: [discount, shipping, tax, fee]

    Adjustment:
      description: A discount, shipping charge, tax or fee. A discount has a negative amount, unless it caps another.
      type: object
      additionalProperties: false
      required: [type, label, amount]
      properties:
        type: {$ref: '#/components/schemas/AdjustmentType'}
        label: {description: 'The text to show to the shopper, up to 255 bytes.', type: string, maxLength: 255, example: Spring sale}
        amount: {$ref: '#/components/schemas/SignedMoney'}
        included:
          description: If `true`, the prices already contain this amount, as with VAT, so it is not added to the total.
          type: boolean
        discount_code: {description: The code that earned the adjustment., type: string, example: SPRING}
        line_item_id: {description: The line to which the adjustment applies., type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        metadata:
          description: Key-value pairs such as a tax rate and code, with the limits of a cart's `metadata`. Shoppers see them.
          # A pointer keeps the Go type comparable.
          x-go-type: '*Metadata'
          x-go-type-skip-optional-pointer: true
          type: object
          maxProperties: 20
          additionalProperties: {type: string, maxLength: 512}

    ShippingOption:
      description: A way to ship the cart.
      type: object
      required: [id, label, amount]
      properties:
        id: {description: The value for the cart's `shipping_option`., type: string, example: standard}
        label: {type: string, example: Standard}
        amount: {$ref: '#/components/schemas/Money'}

    Severity:
      description: A message with the severity `error` prevents a checkout, unless its code is `price_missing`.
      type: string
      enum: [info, warning, error]

    Message:
      description: Something that the shopper should know about the cart. Display its text as text, never as HTML.
      type: object
      required: [code, severity, detail]
      properties:
        code:
          description: |
            The machine-readable kind of message. The shop can use its own codes. cartd's codes are:

            - `price_changed`: the line's unit price `was` one amount and is `now` another.
            - `not_for_sale`: the line's product was withdrawn.
            - `quantity_unavailable`: the line breaks the rule in `min_quantity`, `max_quantity` or `quantity_step`.
            - `hold_unavailable`: a limited product, code or other hold does not fit. A quote never reports it.
            - `sales_limit_exceeded`: a warning that fewer units are left unsold than the cart has. Opening a checkout never reports it.
            - `price_missing`: the line has no price.
            - `pricing_unavailable`: the shop did not respond.
            - `shipping_option_missing`: the shopper must choose one of the `shipping_options`. Only opening a checkout reports it.
            - `shipping_option_unavailable`: the cart's `shipping_option` is not offered. It is an error,
              unless the shop charged for another option instead.
            - `discount_exceeds_total`: the discounts are more than the cart costs.
            - `email_doubtful`: the domain of the cart's `email` cannot exist.
          type: string
          example: price_changed
        severity: {$ref: '#/components/schemas/Severity'}
        detail: {description: A human-readable explanation., type: string}
        line_item_id: {description: The line that the message concerns., type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        discount_code: {description: The discount code that the message concerns., type: string}
        was: {$ref: '#/components/schemas/Money'}
        now: {$ref: '#/components/schemas/Money'}
        min_quantity: {type: integer, format: int64}
        max_quantity: {description: 0 means sold out., type: integer, format: int64}
        quantity_step: {type: integer, format: int64}
        available:
          description: For `sales_limit_exceeded`, and for `hold_unavailable` about a line, the quantity that is left for all lines of the product.
          type: integer
          format: int64
          minimum: 0
        payments_pending:
          description: For `hold_unavailable`, whether the hold would fit if pending payments failed. If so, the shopper can try again later.
          type: boolean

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

    CartRestore:
      description: The reminder link to open.
      type: object
      additionalProperties: false
      required: [code]
      properties:
        code: {description: 'The ID of the linked cart, a dot, and a token of that cart.', type: string}

    RestoredCart:
      description: A shopper's cart after a reminder link was opened, with a report.
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [restore_report]
          properties:
            restore_report: {$ref: '#/components/schemas/RestoreReport'}

    RestoreReport:
      description: What a reminder link has brought. Tell the shopper if `status` is not `restored`, or `left_out` is not empty.
      type: object
      required: [status, copied, left_out]
      properties:
        status: {$ref: '#/components/schemas/RestoreStatus'}
        copied:
          description: The IDs of the lines that got units.
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        left_out:
          description: The linked lines whose units could not be copied. The next opening tries them again.
          type: array
          items: {$ref: '#/components/schemas/LeftOutLineItem'}

    RestoreStatus:
      description: |
        - `restored`: the link works. Nothing is copied if it was opened before, or if the shopper already has its cart.
        - `invalid`: the code is wrong or has expired, or its cart is gone.
        - `empty`: the linked cart has no lines.
        - `merged`: the linked cart's guest has logged in, so its lines are in that customer's cart.
        - `other_currency`: the linked cart has another currency than the shopper's.
      type: string
      enum: [restored, invalid, empty, merged, other_currency]

    LeftOutLineItem:
      description: A linked line that was not copied.
      type: object
      required: [sku, options, title, reason]
      properties:
        sku: {type: string, example: SAMPLE-TEE}
        options: {type: object, additionalProperties: {type: string}}
        title: {type: string, nullable: true}
        reason: {$ref: '#/components/schemas/LeftOutReason'}

    LeftOutReason:
      description: |
        - `not_for_sale`: the catalog does not sell the product.
        - `fixed_price`: the shopper's cart has the line at a back end's price, which must not spread to more units.
        - `cart_full`: the line would exceed one of the cart's limits.
      type: string
      enum: [not_for_sale, fixed_price, cart_full]

    CustomerMerge:
      description: The customer whose carts to merge.
      type: object
      additionalProperties: false
      required: [from_customer_id]
      properties:
        from_customer_id: {description: The ID of the customer whose carts are merged and closed. Must not be empty., type: string}

    MergedCartList:
      description: A customer's carts after another customer's were merged into them.
      type: object
      required: [carts]
      properties:
        carts:
          type: array
          items: {$ref: '#/components/schemas/MergedCart'}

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
        sku: {type: string, example: SAMPLE-TEE}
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

    ChangeList:
      description: |
        A page of the feed of changed carts. To keep a copy of all carts, apply each page in this order:

        1. If `restarted` is `true`, or you sent no cursor, mark all your copies as stale.
        2. Replace your copies of `carts`, and delete those of `erased`. Remove the mark from `carts` and `unreadable`.
        3. If `pass_ended` is `true`, delete the copies that are still stale.
        4. Delete the copies that are past their `expires_at`.
        5. Store `next_cursor`. Unless `more` is `true`, pause before the next request.
      type: object
      required: [carts, erased, unreadable, next_cursor, more, restarted, pass_ended]
      properties:
        carts:
          description: The changed carts, each at most once. A merged cart keeps its lines, so count only those of `active` carts.
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        erased:
          description: The IDs of erased carts. Every pass repeats them. Some of them never were carts.
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        unreadable:
          description: |
            The IDs of carts that are damaged, or that a later release has written. Your copies of them may be out of date. Each
            arrives again with its next saved change, which includes a repair.
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        next_cursor: {description: The `cursor` for the next request., type: string}
        more: {description: Whether further changes may be available at once., type: boolean}
        restarted: {description: 'Whether the cursor could not be continued, so that a new pass begins with this page.', type: boolean}
        pass_ended: {description: Whether this is the last page of a pass., type: boolean}

    Obstacles:
      description: What stands in the way of ordering a cart. Nothing does if no message is an `error`.
      type: object
      required: [messages, pending_checkouts]
      properties:
        messages:
          description: |
            The messages that a quote and the opening of a checkout would return, and these errors:

            - `cart_empty`, `cart_expired`, `cart_merged`: the cart has nothing to order.
            - `payment_in_progress`: a payment is pending, so no other can start. See `pending_checkouts`. This is only a
              warning if the payment is managed and not processing, because `pay` then replaces it.
            - `checkout_unavailable`: no checkout can open now, for example because the ledger is unreachable. Holds and
              payments may then be missing from the response.
            - `payment_unavailable`: this node's latest call to create a payment, for any cart, failed within the last 15
              minutes. `detail` has the cause.

            Without that error, the warning `payment_not_created` says that the cart's latest attempt got no payment, because the
            payment endpoint failed or refused.
          type: array
          items: {$ref: '#/components/schemas/Message'}
        pending_checkouts:
          description: The checkouts with a pending payment, of this cart and of the guest carts that were merged into it.
          type: array
          items: {$ref: '#/components/schemas/Checkout'}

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
        sku: {type: string, example: SAMPLE-TEE}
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
          description: |
            The checkouts of the customer's carts and of the guest carts that were merged into them. A guest cart that had
            a sale before the login is left out, unless the nodes run with `--separate-guest-orders=false`.
          type: array
          items: {$ref: '#/components/schemas/Checkout'}
        uncertain_checkout_ids:
          description: Checkouts that may be this person's or another's. They are neither exported nor erased. Absent if there are none.
          type: array
          items: {type: string}
          x-go-name: UncertainCheckoutIDs
        uncertain_cart_ids:
          description: Like `uncertain_checkout_ids`, for carts.
          type: array
          items: {type: string}
          x-go-name: UncertainCartIDs
        undelivered_checkout_ids:
          description: |
            The checkouts whose `checkout.completed` webhook has not been delivered. After an erasure, it arrives without the
            email and addresses. Absent if there are none.
          type: array
          items: {type: string}
          x-go-name: UndeliveredCheckoutIDs

    GuestExport:
      description: All data that is stored about a guest.
      type: object
      required: [email, carts, removed_line_items, checkouts, events]
      properties:
        email: {type: string}
        carts:
          description: |
            The guest carts with the address, and those that have had no email and no other use since the guest's last
            checkout. A merged cart is included only if the guest bought from it before the login. Contents that may be
            another person's are left out.
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        removed_line_items:
          description: The data that these carts retain about removed or sold lines.
          type: array
          items: {$ref: '#/components/schemas/RemovedLineItem'}
        checkouts:
          type: array
          items: {$ref: '#/components/schemas/Checkout'}
        events:
          description: The undelivered `cart.abandoned` events. Other events store no data beyond their checkout.
          type: array
          items: {$ref: '#/components/schemas/QueuedEvent'}
        same_address_checkout_ids:
          description: |
            Checkouts that lack the guest's email, but share a cart and an address with one of hers, and have no payment
            attempt. They are erased with her, but not exported, because they may be another person's. Absent if there are none.
          type: array
          items: {type: string}
          x-go-name: SameAddressCheckoutIDs
        uncertain_checkout_ids:
          description: Checkouts that may be this person's or another's. They are neither exported nor erased. Absent if there are none.
          type: array
          items: {type: string}
          x-go-name: UncertainCheckoutIDs
        uncertain_cart_ids:
          description: Like `uncertain_checkout_ids`, for carts.
          type: array
          items: {type: string}
          x-go-name: UncertainCartIDs
        undelivered_checkout_ids:
          description: |
            The checkouts whose `checkout.completed` webhook has not been delivered. After an erasure, it arrives without the
            email and addresses. Absent if there are none.
          type: array
          items: {type: string}
          x-go-name: UndeliveredCheckoutIDs

    QueuedEvent:
      description: A webhook event that has not been delivered.
      type: object
      required: [id, type, cart_id, data]
      properties:
        id: {type: string}
        type: {type: string, example: cart.abandoned}
        cart_id: {type: string}
        data: {$ref: '#/components/schemas/Cart'}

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

        Addresses, `country`, `shipping_option`, `messages`, `private_metadata`, `holds`, `payment` and `other_payments` are
        present only if they are set.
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
        line_item_ids:
          description: The IDs of `line_items`. Present only if the checkout was opened with `line_item_ids`.
          x-go-name: LineItemIDs
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        line_items:
          type: array
          items: {$ref: '#/components/schemas/LineItem'}
        discount_codes:
          type: array
          items: {type: string}
        note: {type: string, nullable: true}
        email: {type: string, nullable: true}
        shipping_address: {$ref: '#/components/schemas/Address'}
        billing_address: {$ref: '#/components/schemas/Address'}
        country:
          description: The country of the shipping address, or else of the billing address. It remains after an erasure.
          type: string
          example: DE
        shipping_option: {description: The `id` of the shipping option that the shopper chose., type: string}
        metadata: {$ref: '#/components/schemas/Metadata'}
        total_quantity: {type: integer, format: int64, minimum: 1}
        subtotal: {$ref: '#/components/schemas/Money'}
        adjustments:
          type: array
          items: {$ref: '#/components/schemas/Adjustment'}
        total: {$ref: '#/components/schemas/Total'}
        messages:
          description: A `price_missing` message for each line without a price.
          type: array
          items: {$ref: '#/components/schemas/Message'}
        private_metadata:
          description: Key-value pairs from your back end. Shown only to `storefront` and `admin` keys sent as `Bearer`, and in webhooks.
          type: object
          additionalProperties: {type: string}
        holds:
          description: What the sale uses up, with one entry for each key. Shown only to `Bearer` API keys and in webhooks.
          type: array
          items: {$ref: '#/components/schemas/Hold'}
        payment: {$ref: '#/components/schemas/Payment'}
        other_payments:
          description: |
            The attempts other than `payment` that have a `reference`, oldest first. Shown only to `Bearer` API keys and
            in webhooks.
          type: array
          items: {$ref: '#/components/schemas/Payment'}
        order_id: {description: The order ID that you supplied when you completed the checkout., type: string, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {description: The time at which the checkout expires if it is still open., type: string, format: date-time}
        completed_at: {type: string, format: date-time, nullable: true}
        erased: {description: "`true` if the checkout's personal data was erased. Otherwise absent.", type: boolean}
        sold_by:
          description: |
            The ID of a completed checkout that prevents this one from being completed. Absent if there is none.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'

    CheckoutCreate:
      description: The parameters for opening a checkout. `null` is the same as omitting a field.
      type: object
      additionalProperties: false
      properties:
        line_item_ids:
          description: The lines to buy, in any order. The default is the whole cart. Send the same lines as for the quote.
          x-go-name: LineItemIDs
          type: array
          nullable: true
          minItems: 1
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$', example: u1zvKHCT2c4Bz78idfJEmw}
        quote_id:
          description: |
            The `id` of the quote that the shopper saw. The response is a 409 if the total, a price, the selection, the
            email, an address or the shipping option has changed since.
          type: string
          nullable: true
          minLength: 1
          maxLength: 255
        expected_total: {$ref: '#/components/schemas/Total'}
        adjustments:
          description: |
            Adjustments that your back end computed. Requires a `storefront` key, and returns 422 if the shop has a quote
            endpoint. Different adjustments make a different checkout.
          type: array
          nullable: true
          items: {$ref: '#/components/schemas/Adjustment'}
        private_metadata:
          description: |
            Key-value pairs that shoppers never see, with the limits of `metadata`. Requires a `storefront` key.
          x-go-type: Metadata
          x-go-type-skip-optional-pointer: true
          type: object
          nullable: true
          maxProperties: 20
          additionalProperties: {type: string, maxLength: 512, nullable: true}
        holds:
          description: |
            Holds in addition to those of the catalog and the quote endpoint: at most one for each line, and 100 more.
            Requires a `storefront` key. Different holds make a different checkout.
          type: array
          nullable: true
          items: {$ref: '#/components/schemas/HoldInput'}

    HoldInput:
      description: |
        A quantity that the sale uses up, such as stock, the uses of a code or the value of a gift card. A payment starts
        only if the sold and pending quantities of the key, plus this one, are within the limit. Entries with the same key
        are summed, and the lowest limit applies.
      type: object
      required: [key, quantity, limit]
      properties:
        key: {description: Any text of up to 512 bytes without control characters. Shoppers never see it., type: string, minLength: 1, maxLength: 512, example: 'gift:7F3K'}
        quantity: {type: integer, format: int64, minimum: 0, maximum: 9007199254740991}
        limit: {description: 'The most that all sales with this key may ever use up, including past ones.', type: integer, format: int64, minimum: 0, maximum: 9007199254740991}
        line_item_id: {description: The line to name if the hold does not fit., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        discount_code: {description: The discount code to name if the hold does not fit., type: string, nullable: true}

    Hold:
      description: A hold of a checkout. See `HoldInput`.
      type: object
      required: [key, quantity, limit]
      properties:
        key: {description: "`null` after the checkout's personal data was erased. The hold still counts.", type: string, nullable: true, example: 'sku:SHOE'}
        quantity: {type: integer, format: int64, minimum: 0}
        limit: {type: integer, format: int64, minimum: 0}
        line_item_id: {description: The first line that the hold concerns., type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        discount_code: {type: string}

    HoldUsage:
      description: How much of a hold's key is taken.
      type: object
      required: [key, sold, pending]
      properties:
        key: {type: string, example: 'sku:SHOE'}
        sold: {description: The total of all completed checkouts., type: integer, format: int64, minimum: 0}
        pending: {description: The total of all pending payment attempts., type: integer, format: int64, minimum: 0}

    AvailabilityList:
      description: The availability of products, in the order and the spelling of the request.
      type: object
      required: [items]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/Availability'}

    Availability:
      description: Whether a product can be bought.
      type: object
      required: [sku, status]
      properties:
        sku: {type: string, example: SHOE}
        status:
          description: |
            - `available`: it can be bought.
            - `in_payment`: other shoppers are paying for the last units, which may come back.
            - `sold_out`: it is out of stock, or has reached its `sales_limit`.
            - `not_for_sale`: it is unknown or withdrawn, or has no price in the currency.
            - `unknown`: the catalog or the ledger has not responded. Let the shopper try.
          type: string
          enum: [available, in_payment, sold_out, not_for_sale, unknown]

    SalesLimitList:
      description: A page of products with their sales limits.
      type: object
      required: [items, next_cursor, catalog_endpoint]
      properties:
        items:
          type: array
          items: {$ref: '#/components/schemas/SalesLimit'}
        next_cursor: {description: 'The `cursor` of the next page, or null on the last.', type: string, nullable: true}
        catalog_endpoint: {description: 'Whether the node has a catalog endpoint, whose products appear only if they are named.', type: boolean}

    SalesLimit:
      description: The sales limit of a product, and how much of it is taken.
      type: object
      required: [sku, limit, sold, pending, left]
      properties:
        sku: {type: string, example: SHOE}
        limit: {description: Null if the product is unknown or has no limit., type: integer, format: int64, minimum: 0, nullable: true}
        sold: {description: The units of all completed checkouts., type: integer, format: int64, minimum: 0}
        pending: {description: The units of all pending payment attempts., type: integer, format: int64, minimum: 0}
        left: {description: The units that are neither sold nor pending. Null without a limit., type: integer, format: int64, minimum: 0, nullable: true}

    PaymentState:
      description: |
        The state of a payment attempt.

        - `pending`: the provider may take the money, and the checkout is reserved.
        - `completed`: the attempt completed the checkout.
        - `failed`: you reported that the provider can no longer take the money.
        - `cancelled`: the checkout was canceled, or another attempt completed it.
        - `expired`: the period for late payments ended.

        After `cancelled` or `expired`, the payment may still have to be canceled at the provider.
      type: string
      enum: [pending, completed, failed, cancelled, expired]

    Payment:
      description: |
        A payment attempt. A checkout's `payment` is the attempt that completed it, or else the latest. Shoppers do not see
        `idempotency_key`, `reference` or `managed`.
      type: object
      required: [attempt, state, started_at]
      properties:
        attempt: {description: 'The number of the attempt, starting at 1.', type: integer, minimum: 1}
        state: {$ref: '#/components/schemas/PaymentState'}
        idempotency_key: {description: The key to give to the payment provider., type: string}
        reference: {description: "The provider's ID for the payment, or `null` if none was stored.", type: string, nullable: true}
        started_at: {type: string, format: date-time}
        managed: {description: '`true` if cartd started the attempt through the payment endpoint. Do not complete, fail or refund such an attempt. Otherwise absent.', type: boolean}
        processing: {description: '`true` if the attempt is pending, and the payment endpoint has reported it as `processing`, as for a direct debit. Otherwise absent.', type: boolean}

    PaymentAttempt:
      description: One attempt to collect a checkout's total.
      type: object
      required: [attempt, state, idempotency_key, reference, started_at, total]
      properties:
        attempt: {description: 'The number of the attempt, starting at 1.', type: integer, minimum: 1}
        state: {$ref: '#/components/schemas/PaymentState'}
        idempotency_key: {description: The key to give to the payment provider. Each attempt has its own., type: string}
        reference: {description: "The provider's ID for the payment, or `null` if none was stored.", type: string, nullable: true}
        started_at: {description: '`null` if release 0.3.0 started the next attempt.', type: string, format: date-time, nullable: true}
        managed: {description: '`true` if cartd started the attempt through the payment endpoint. Do not complete, fail or refund such an attempt. Otherwise absent.', type: boolean}
        processing: {description: '`true` if the attempt is pending, and the payment endpoint has reported it as `processing`, as for a direct debit. Otherwise absent.', type: boolean}
        total: {$ref: '#/components/schemas/Money'}

    CheckoutPay:
      description: The parameters for paying for a checkout. `null` is the same as omitting a field.
      type: object
      additionalProperties: false
      properties:
        fields:
          description: |
            The shop's own form fields, such as consent to its terms. Each name has 1 to 255 bytes, and each value up to 4,096,
            within the limit of 64 KiB for the body. cartd passes them to the payment endpoint's `create`, and does not store them.
          x-go-type: map[string]string
          x-go-type-skip-optional-pointer: true
          type: object
          nullable: true
          maxProperties: 20
          additionalProperties: {type: string, maxLength: 4096}

    PaymentResult:
      description: The result of `pay` or `settle`.
      type: object
      required: [status, checkout]
      properties:
        status:
          description: |
            - `completed`: the checkout is sold.
            - `action-required`: the shopper can pay at `url`.
            - `processing`: a payment is pending, or the provider is processing one that can still complete the checkout, although its
              attempt has ended. Call `settle` again in a few seconds.
            - `unpaid`: no payment is pending, and the checkout can be paid.
            - `closed`: the checkout is expired or canceled, another checkout of the cart was sold, or `pay` can start no
              payment for it.
          type: string
          enum: [completed, action-required, processing, unpaid, closed]
        url: {description: "The provider's page. Present only with `action-required`.", type: string, example: 'https://pay.example/cs_1'}
        message: {description: "The shop's reason why the payment failed, as plain text. Only with `unpaid`, and optional.", type: string}
        checkout: {$ref: '#/components/schemas/Checkout'}

    PaymentPatch:
      description: The changes to a payment attempt.
      type: object
      additionalProperties: false
      required: [reference]
      properties:
        reference: {description: "The provider's ID for the payment, 1 to 255 bytes.", type: string, minLength: 1, maxLength: 255}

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
        attempt:
          description: The number of the payment attempt that collected the money.
          type: integer
          nullable: true
          minimum: 1

    CheckoutList:
      description: A page of checkouts.
      type: object
      required: [checkouts, next_cursor]
      properties:
        checkouts:
          type: array
          items: {$ref: '#/components/schemas/Checkout'}
        next_cursor: {description: 'The `cursor` for the next page, or `null` on the last page.', type: string, nullable: true}

    Task:
      description: An order or a refund that needs the attention of staff.
      type: object
      required: [kind, checkout_id, order_id, since]
      properties:
        kind:
          description: |
            The reason for the task. Later releases may add kinds.

            - `order_undelivered`: the order's `checkout.completed` webhook has failed, or has waited for a minute.
            - `refund_owed`: a payment bought nothing, and the provider has not accepted its refund.
            - `refund_processing`: the provider has accepted the refund, and has not finished it.
            - `refund_withheld`: the payment may have bought an order, so staff must decide on its refund.
          type: string
        checkout_id: {description: The checkout. That of a refund may have been erased or lost., type: string}
        order_id: {description: "The checkout's `order_id`, or `null`.", type: string, nullable: true}
        since: {description: 'When the order was completed, or the refund became due.', type: string, format: date-time}
        attempt: {description: The payment attempt of a refund., type: integer, minimum: 1}
        reference: {description: "The provider's ID for the payment of a refund.", type: string}
        error: {description: Why the latest delivery of an order failed., type: string}

    TaskList:
      description: |
        A page of tasks. `dropped_orders` and `unconfirmed_orders` are always 0. An order that the shop has not
        acknowledged is a task of the kind `order_undelivered`.
      type: object
      required: [tasks, next_cursor, counts, dropped_orders, unconfirmed_orders]
      properties:
        tasks:
          type: array
          items: {$ref: '#/components/schemas/Task'}
        next_cursor: {description: 'The `cursor` for the next page, or `null` on the last page.', type: string, nullable: true}
        counts:
          description: The number of tasks of each kind that has any, regardless of the parameters.
          type: object
          additionalProperties: {type: integer, minimum: 1}
        dropped_orders: {$ref: '#/components/schemas/OrderCount'}
        unconfirmed_orders: {$ref: '#/components/schemas/OrderCount'}

    OrderCount:
      description: A number of orders that may not have reached the shop.
      type: object
      required: [count, oldest]
      properties:
        count: {type: integer, minimum: 0}
        oldest: {description: 'When the earliest was completed, or `null` if there is none.', type: string, format: date-time, nullable: true}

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
      description: The changes to a cart's note, email, addresses, shipping option or metadata.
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
        shipping_address: {$ref: '#/components/schemas/Address'}
        billing_address: {$ref: '#/components/schemas/Address'}
        shipping_option:
          description: |
            The `id` of one of the quote's `shipping_options`. It may be followed by `:` and more text, as in `locker:4711`,
            if the shop's `shipping` adjustments then add up to that option's amount. Send `null` to delete it.
          type: string
          nullable: true
          maxLength: 128
          example: standard
        metadata: {$ref: '#/components/schemas/MetadataPatch'}

    LineItemAdd:
      description: |
        The parameters for adding units of a product. `null` is the same as omitting a field.

        Limits count the bytes of the UTF-8 encoding, so they are stricter than `maxLength`. All text in requests follows
        these rules:

        | Field | Line breaks and tabs allowed | Direction marks allowed | Stored |
        |---|---|---|---|
        | `note`, values in `options` and `metadata` | Yes | Yes | Byte for byte |
        | `title` | No | Yes | Byte for byte |
        | Keys in `options` and `metadata`, `image_url` | No | No | Byte for byte; must not be blank |
        | Discount codes, `email` | No | No | Trimmed of spaces and invisible characters |
        | `sku` | No | No | Trimmed likewise and normalized to NFC; `="00420"` becomes `00420` |

        Line breaks are LF, CR, VT, FF and U+0085. Direction marks are U+200E, U+200F, U+061C, U+202A–U+202E and
        U+2066–U+2069. A disallowed character returns a 422 that names the character. SKUs and discount codes are
        case-sensitive, and return 422 if they are empty after trimming. If an earlier release stored a SKU or code
        without normalizing it, you can refer to it exactly as the API returns it.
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
          example: SAMPLE-TEE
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
        adjustable: {$ref: '#/components/schemas/Adjustable'}
        hold_price: {$ref: '#/components/schemas/HoldPrice'}
        title: {description: "The product's title, up to 512 bytes.", type: string, nullable: true, maxLength: 512}
        image_url:
          description: The URL of the product's image. An absolute HTTP or HTTPS URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    LineItemPatch:
      description: The changes to a line's quantity, price or metadata.
      type: object
      additionalProperties: false
      minProperties: 1
      not:
        required: [quantity, quantity_delta]
        properties: {quantity: {type: integer}, quantity_delta: {type: integer}}
      properties:
        quantity:
          description: The new quantity, up to the quantity limit (9,999 by default). 0 removes the line.
          type: integer
          nullable: true
          minimum: 0
          maximum: 1000000
        quantity_delta:
          description: |
            The number of units to add, or to subtract if negative, up to the quantity limit. The line is removed if no
            units remain.
          type: integer
          nullable: true
          minimum: -1000000
          maximum: 1000000
        unit_price:
          description: The new price of one unit, in the cart's currency. Requires a `storefront` key.
          x-go-type: Money
          type: object
          additionalProperties: false
          required: [amount, currency]
          properties:
            amount: {type: integer, format: int64, minimum: 0, maximum: 100000000000}
            currency: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
        adjustable: {$ref: '#/components/schemas/Adjustable'}
        hold_price: {$ref: '#/components/schemas/HoldPrice'}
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
        adjustable: {$ref: '#/components/schemas/Adjustable'}
        hold_price: {$ref: '#/components/schemas/HoldPrice'}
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
        adjustable: {$ref: '#/components/schemas/Adjustable'}
        hold_price: {$ref: '#/components/schemas/HoldPrice'}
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
          description: The time until which the ticket can open a stream, at most one minute after its creation.
          type: string
          format: date-time

    CatalogRequest:
      description: A request to the shop's catalog endpoint.
      type: object
      required: [type, currency, items]
      properties:
        type: {type: string, enum: [catalog.lookup]}
        currency: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
        items:
          type: array
          maxItems: 100
          items: {$ref: '#/components/schemas/CatalogRequestItem'}

    CatalogRequestItem:
      description: A product with one choice of options. Shoppers choose both, so treat them as untrusted input.
      type: object
      required: [sku, options]
      properties:
        sku: {type: string, example: MUG}
        options: {$ref: '#/components/schemas/LineItemOptions'}

    CatalogResponse:
      description: The response of the shop's catalog endpoint. Unknown fields are ignored.
      type: object
      required: [items]
      properties:
        items:
          description: The requested items that are for sale.
          type: array
          items: {$ref: '#/components/schemas/CatalogItem'}
        ttl: {description: The number of seconds for which nodes may cache the results., type: integer, minimum: 0, default: 60}

    CatalogItem:
      description: The price and quantity rules of a product.
      type: object
      required: [sku, unit_price]
      properties:
        sku: {type: string, example: MUG}
        options:
          description: |
            If absent, the item matches all lines of the SKU. `{}` matches only lines without options. An exact match
            wins.
          type: object
          additionalProperties: {type: string}
          x-go-type-skip-optional-pointer: false
        unit_price: {description: "The price in minor units of the request's currency.", type: integer, format: int64, minimum: 0, maximum: 100000000000}
        title: {type: string, nullable: true, maxLength: 512}
        image_url: {type: string, nullable: true, maxLength: 2048}
        min_quantity: {description: The smallest quantity of a line., type: integer, format: int64, nullable: true, minimum: 1}
        max_quantity: {description: The most units in all lines that the item matches. 0 means sold out., type: integer, format: int64, nullable: true, minimum: 0}
        quantity_step: {description: The number of which a line's quantity must be a multiple., type: integer, format: int64, nullable: true, minimum: 1}
        sales_limit:
          description: |
            The most units of the SKU that may ever be sold, including past sales, in all currencies and with any options.
            Unlike `max_quantity`, it is exact. It gives a checkout a hold whose key is `sku:` followed by the SKU.
            A value that is clearly no number, such as `2 per household`, is ignored with a warning.
          type: integer
          format: int64
          nullable: true
          minimum: 0
          maximum: 9007199254740991

    QuoteRequest:
      description: A request to the shop's quote endpoint. If the shopper has selected lines, `cart` and its sums have only those.
      type: object
      required: [type, purpose, cart]
      properties:
        type: {type: string, enum: [cart.quote]}
        purpose:
          description: '`display` for the cart page, or `checkout` if the result will be frozen and charged.'
          type: string
          enum: [display, checkout]
        cart: {$ref: '#/components/schemas/Cart'}

    QuoteResponse:
      description: |
        The response of the shop's quote endpoint. Amounts are integers in minor units of the cart's currency. Unknown
        fields are ignored. So are `prices` without any `line_item_id`, and `holds` without any `key` or `limit`, with a
        warning.
      type: object
      properties:
        adjustments:
          type: array
          items: {$ref: '#/components/schemas/ShopAdjustment'}
        shipping_options:
          type: array
          items: {$ref: '#/components/schemas/ShopShippingOption'}
        messages:
          type: array
          items: {$ref: '#/components/schemas/ShopMessage'}
        private_metadata:
          description: Key-value pairs to store in the checkout, such as the ID of a tax calculation. Shoppers never see them.
          type: object
          additionalProperties: {type: string}
        holds:
          description: 'What the sale uses up: at most one hold for each line, and 100 more. Ignored if the purpose is `display`.'
          type: array
          items: {$ref: '#/components/schemas/HoldInput'}
        prices:
          description: |
            Unit prices that replace the catalog's, at most one for each line of the request. The price of a line that has
            `back_end_price` or is not for sale is ignored.
          type: array
          items: {$ref: '#/components/schemas/ShopPrice'}

    PaymentRequest:
      description: A request to the shop's payment endpoint. Every action except `check` has `checkout_id`, `attempt` and `idempotency_key`.
      type: object
      required: [type, action]
      properties:
        type: {type: string, enum: [payment]}
        action:
          description: |
            - `create`: create a payment for `amount`, or refuse it.
            - `status`: look up the payment.
            - `cancel`: keep the payment from taking money, if that is still possible. Never refund it.
            - `refund`: return the money, because the payment bought nothing.
            - `check`: do nothing. `cartd check` sends it.

            Later releases may add actions.
          type: string
          example: create
        checkout_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        attempt: {description: 'The number of the attempt, starting at 1.', type: integer, minimum: 1}
        idempotency_key: {description: The key to give to the payment provider. Each attempt has its own., type: string}
        reference: {description: 'With `status`, `cancel` and `refund`: the reference that `create` returned.', type: string}
        checkout: {$ref: '#/components/schemas/Checkout'}
        amount:
          description: "With `create`, which also has `checkout`: its total in major units, with as many decimals as ISO 4217 gives the currency."
          type: string
          pattern: '^[0-9]+(\.[0-9]+)?$'
          example: '14.00'
        fields:
          description: 'With `create`: the `fields` of `pay`, or `{}`. They come from the shopper, so check them.'
          type: object
          additionalProperties: {type: string}
        client_address: {description: "With `create`: the shopper's IP address. Absent if it is unknown, as when `pay` was called with an API key.", type: string, example: 192.0.2.7}

    PaymentResponse:
      description: |
        The response of the shop's payment endpoint. `null` and `""` are the same as omitting a field. Unknown fields are
        ignored, and so are fields that do not belong to the state.
      type: object
      properties:
        state:
          description: |
            Required after `create`, `status`, `cancel` and `refund`. After `refund`, it must be `processing` or `failed`.

            - `open`: the shopper can still pay.
            - `processing`: the provider will decide soon.
            - `paid`: the shop accepts the order.
            - `failed`: the payment holds no money, because it was refused, declined, canceled or refunded, or has expired.
          type: string
          enum: [open, processing, paid, failed]
        reference:
          description: |
            The provider's ID for the payment, up to 255 bytes. Required after `create`, unless the state is `failed`. After
            other actions it is optional, and must be that of the request.
          type: string
          nullable: true
          maxLength: 255
        url:
          description: |
            The provider's page, up to 8,192 bytes. Required with `open`, except after `cancel`. It must use HTTPS, unless its
            host is a loopback address or the node has `--allow-http`.
          type: string
          nullable: true
          maxLength: 8192
        order_id: {description: 'With `paid`: your own ID for the order, up to 255 bytes. Return the same one each time.', type: string, nullable: true, maxLength: 255}
        message: {description: 'With `failed`: plain text for the shopper, up to 1,000 characters.', type: string, nullable: true, maxLength: 1000}

    ShopPrice:
      description: The unit price of a line for this customer, country or quantity.
      type: object
      required: [line_item_id, unit_price]
      properties:
        line_item_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        unit_price: {type: integer, format: int64, minimum: 0, maximum: 100000000000}

    ShopAdjustment:
      description: An `Adjustment` in a response of the shop.
      type: object
      required: [type, label, amount]
      properties:
        type: {$ref: '#/components/schemas/AdjustmentType'}
        label: {type: string, example: Spring sale}
        amount: {description: Negative for a discount. One may be positive if the sum of the discounts that are not `included` is not., type: integer, format: int64}
        included: {description: Whether the prices already contain this amount., type: boolean}
        discount_code: {type: string}
        line_item_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        metadata:
          description: Key-value pairs such as a tax rate and code. Ignored with a warning if they break the limits of `metadata`.
          type: object
          maxProperties: 20
          additionalProperties: {type: string, maxLength: 512}

    ShopShippingOption:
      description: A `ShippingOption` in a response of the shop. To charge for the chosen option, also return an adjustment.
      type: object
      required: [id, label, amount]
      properties:
        id: {type: string, example: standard}
        label: {type: string, example: Standard}
        amount: {type: integer, format: int64, minimum: 0}

    ShopMessage:
      description: A `Message` in a response of the shop.
      type: object
      required: [code, severity, detail]
      properties:
        code: {description: Any code other than those of cartd., type: string, example: discount_code_invalid}
        severity: {$ref: '#/components/schemas/Severity'}
        detail: {type: string, example: This code has expired.}
        discount_code: {type: string}
        line_item_id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}

    WebhookEvent:
      description: The body of a webhook. Ignore event types that you do not recognize.
      type: object
      oneOf:
        - $ref: '#/components/schemas/CheckoutWebhook'
        - $ref: '#/components/schemas/CartWebhook'

    CheckoutWebhook:
      type: object
      required: [type, timestamp, data]
      properties:
        type: {type: string, enum: [checkout.opened, checkout.completed, checkout.cancelled, checkout.expired]}
        timestamp: {type: string, format: date-time}
        data: {$ref: '#/components/schemas/Checkout'}

    CartWebhook:
      type: object
      required: [type, timestamp, data]
      properties:
        type: {type: string, enum: [cart.abandoned]}
        timestamp: {type: string, format: date-time}
        data: {$ref: '#/components/schemas/Cart'}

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
        - /problems/erasure-incomplete
        - /problems/feed-unsupported
        - /problems/forbidden
        - /problems/hold-unavailable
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
        - /problems/payment-pending
        - /problems/precondition-failed
        - /problems/precondition-required
        - /problems/pricing-unavailable
        - /problems/quantity-limit
        - /problems/rate-limited
        - /problems/size-limit
        - /problems/unauthorized
        - /problems/unsupported-media-type
        - /problems/upgrade-pending
        - /problems/validation-failed

    Problem:
      description: |
        An error, in the RFC 9457 problem details format. In code, match on `type`.

        In addition to the errors listed for each endpoint, an unknown path returns 404 `not-found`, and an unsupported
        method returns 405 `method-not-allowed` with an `Allow` header.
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
          description: For a `checkout-conflict` when paying or completing, the ID of the checkout that was completed first.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        cart: {$ref: '#/components/schemas/Cart'}
        quote: {$ref: '#/components/schemas/Quote'}
        refund:
          description: |
            For a rejected completion that named an `attempt`, whether to refund that payment. It is `true` only if the payment
            has bought nothing and never can.
          type: boolean
        body_incomplete:
          description: For `malformed-request`, present if the body did not arrive in full. The request can be retried.
          type: boolean
        checkout_id:
          description: For `payment-pending`, the ID of the checkout whose payment is pending.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        attempt: {description: 'For `payment-pending`, the number of the pending attempt.', type: integer, minimum: 1}
        min_quantity: {description: "The product's minimum quantity, if the request is below it.", type: integer, format: int64}
        max_quantity: {description: "The product's maximum quantity, if the request exceeds it. 0 means sold out.", type: integer, format: int64}
        quantity_step: {description: "The product's quantity step, if the request is not a multiple of it.", type: integer, format: int64}
        line_item_id: {description: 'For `hold-unavailable`, the line that the hold concerns.', type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        discount_code: {description: 'For `hold-unavailable`, the discount code that the hold concerns.', type: string}
        available:
          description: For `hold-unavailable` about a line, the quantity that is left for all lines of the product.
          type: integer
          format: int64
          minimum: 0
        payments_pending:
          description: For `hold-unavailable`, whether the hold would fit if pending payments failed. If so, the shopper can try again later.
          type: boolean
        not_for_sale:
          description: |
            For a `checkout-conflict` when opening, the IDs of the lines in `cart` that are no longer for sale. Remove
            these lines and open the checkout again.
          type: array
          minItems: 1
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$', example: u1zvKHCT2c4Bz78idfJEmw}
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
