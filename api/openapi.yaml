openapi: 3.0.3
info:
  title: cartd
  version: v1
  license:
    name: Apache-2.0
    url: https://www.apache.org/licenses/LICENSE-2.0
  description: |
    Shopping carts for storefronts. Any node takes any write to any cart at any time; writes that never met merge into
    the cart that the shopper meant.

    ## Who may

    `POST /v1/carts` is open to anybody. Its answer has a `token`, which is shown once: send it as `Cart-Token` with each
    request about that cart, and keep it as you would a password. Whoever does not have it is told that there is no such
    cart.

    A customer who has logged in sends the JWT of the shop's identity provider, as `Authorization: Bearer …`. It opens her carts,
    one for each currency, and no others. `GET /v1/me/cart` finds them, and `POST /v1/me/cart/merge` brings in what she chose as a
    guest.

    The back end of a shop sends an API key instead, as `Authorization: Bearer …`, and may have any cart. What a product
    costs, and how it is called and looks, is the shop's own: `unit_price`, `title` and `image_url` are taken from callers
    with a key of scope `storefront`, and are 422 from others. Who adds a product without them gets those of the shop's
    catalogue. Where there is one, nothing else can be added without such a key.

    A line keeps its price while its quantity changes, by `PATCH` or by `set`; an add takes all that the catalogue says now.
    Less is always allowed. Without a key, more is allowed only while the product is sold, and not where the back end has
    given the line a price of its own. With `--legacy-pricing`, shoppers may raise such a line, and `set` takes the
    catalogue's price. Opening a checkout brings catalogue prices up to date.

    ## What a client has seen

    Each answer about a cart has a `Cart-Context`. Echo the last one in the next request about that cart: then no node
    answers with less than you have seen, and a write changes what you have seen and nothing else. A removal takes what
    was there, and what somebody added meanwhile stays.

    Adds sum up, wherever they were made. Of two concurrent assignments of a quantity the later one stands.

    ## Requests that went unanswered

    Give each command an `Idempotency-Key` of its own, a UUID say, and send it again under that key until it is answered:
    it counts once. After 503 and 429 wait for as many seconds as `Retry-After` says. A write that is answered with 2xx is
    durable.

    ## Long carts

    With `Prefer: return=minimal` the answer to a change leaves out the lines that stayed as they were. All else, the totals
    too, is of the whole cart. Such an answer has `Preference-Applied` and `removed_line_item_ids`. To bring a copy of the cart up
    to date, take out the lines that were removed or are in `line_items`, then put each of `line_items` in at its `position`.

    Send the `Cart-Context` of that copy. Where the cart has changed since, by others or by an earlier try of the same request,
    the answer is the whole cart. So is that of a node of an earlier release. Without `Cart-Context` nothing is checked: the answer
    suits a badge or a total, but cannot update a copy, and its context and `ETag` stand for the whole cart.

    Answers of 8 KiB or more with the status 200 come in gzip where `Accept-Encoding` names it, under the same `ETag`; events do
    not. Only the lines are compressed, those of each cart by themselves, so the length tells nothing of what the other fields say.

    ## Rates

    Callers without an API key, customers too, may make so many requests a second from one address, by default 20, and 40 at
    once; the addresses of an IPv6 network (/64) count as one. `RateLimit-Policy` and `RateLimit` tell so in every answer about
    carts, and beyond it there is 429 `rate-limited` with `Retry-After`.

    Such an address also has these limits at each node, by default. Beyond them the answer is 429 `rate-limited` too.

    - 400 open streams of events. `Retry-After` is 60: meanwhile a page reads the cart now and then, and asks for no ticket.
    - 50,000 new carts and 256 MiB of writes a day (an IPv6 /56 counts as one address). Both come back evenly over the day, and
      `Retry-After` says when there is enough for the request. Reads, tickets and `DELETE` are never refused for this.
    - 16 MiB at once of the node's pages and of this document, which come back within 10 s.

    A client that leaves its answers unread loses its connection. One HTTP/2 connection carries 100 requests at once.

    ## Problems

    Every refusal is a problem (RFC 9457), `application/problem+json`. Programs compare `type`, which is
    `/problems/<name>`; `detail` is for people, and `errors` points at the values that were refused. Beside the names that
    an operation lists, any path may answer `not-found` (404) where there is no such path, and `method-not-allowed` (405,
    with `Allow`) where there is no such method.

    What is not well-formed HTTP does not reach the API. It is answered with a line of text, 400, 417, 431 (headers of more
    than 32 KiB) or 501, and the connection is closed.

    ## Bodies

    JSON in UTF-8, up to 64 KiB, uncompressed. Unknown fields, duplicate keys, trailing data, invalid UTF-8 and control
    characters other than line breaks and tabs are refused with 400. Values of a wrong type or out of range are 422, and
    `errors` lists them all, up to 20; what depends on the cart or the catalogue is judged once they are right. In adds, new
    carts and operations `null` is as if absent; in a `PATCH` it deletes.

    A parameter of a query that is unknown or comes twice is 400 in lists and merges, and a value out of range is 422. A header
    that may come once and comes twice is 400. HEAD is answered like GET, without the body.

    Times are RFC 3339 in UTC. Money is an integer in minor units (cents, pence) and an ISO 4217 code; totals are computed
    from the lines. Lengths in bytes are counted in UTF-8; the `maxLength` of a schema counts characters and is therefore
    the looser of the two.

    ## Text

    | text | line breaks, tabs | direction marks | kept |
    |---|---|---|---|
    | `note`, values of `options` and `metadata` | yes | yes | byte for byte |
    | `title` | no | yes | byte for byte |
    | names of `options` and `metadata`, `image_url` | no | no | byte for byte; not blank |
    | discount codes, `email` | no | no | without spaces and invisible characters around |
    | `sku` | no | no | likewise, with accents composed (NFC), and `="00420"` as `00420` |

    Line breaks are LF, CR, VT, FF and U+0085; direction marks U+200E, U+200F, U+061C, U+202A–U+202E and U+2066–U+2069. Where
    one may not stand, the answer is 422 and names it. A SKU or a code of which nothing is left is 422, and letter case matters
    in both. A line or a code that an earlier release stored in another spelling can be named as it is shown.

    ## Webhooks

    Nodes with `--webhook-url` post `{"type", "timestamp", "data"}` there: `checkout.opened`, `checkout.completed`,
    `checkout.cancelled` and `checkout.expired` with the `Checkout`, and `cart.abandoned` with the `Cart`. They follow the
    Standard Webhooks specification: `webhook-id` is the same at each try, `webhook-timestamp` is in seconds, and `webhook-signature`
    has `v1,` and the base64 of HMAC-SHA256 over id `.` timestamp `.` body, once for each secret. Each comes at least once, in no
    order. Without a 2xx within 15 s it is tried 10 times in 75 h; a 410 gives it up.
servers:
  - url: /
    description: Where this document is served.
tags:
  - {name: carts, description: A cart as a whole.}
  - {name: line items, description: The products in a cart.}
  - {name: discount codes, description: Codes that the shopper has entered.}
  - {name: operations, description: Several commands in one request.}
  - {name: events, description: Changes as they happen.}
  - {name: customers, description: The carts of shoppers who have logged in.}
  - {name: checkouts, description: 'Selling exactly what the shopper saw, once.'}
  - {name: back office, description: For API keys of the scope `admin`.}
  - {name: document, description: This description of the API.}
  - {name: node, description: For load balancers.}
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
      summary: Create an anonymous cart
      description: |
        The answer alone carries `token`, which opens this cart and no other. `Idempotency-Key` is ignored
        here, because only a hash of the token is kept: a retry makes another cart, and the one that was
        never answered expires unseen. So `If-None-Match: *` always holds here: there is no cart yet.

        A customer gets 403: her cart is at `/v1/me/cart`.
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
        The longest untouched first, as the region's database has them, which may be some seconds behind. A cart that is not
        written to meanwhile is on exactly one page; one that is may come again. A parameter that is empty is as if absent.
      security:
        - APIKey: []
      parameters:
        - name: customer_id
          in: query
          description: Only the carts of this customer, and the guests' carts that were merged into them.
          schema: {type: string, maxLength: 255}
        - name: state
          in: query
          description: Only carts in this state.
          schema: {$ref: '#/components/schemas/CartState'}
        - name: updated_before
          in: query
          description: Only carts that were last written to before this time.
          schema: {type: string, format: date-time, example: '2036-07-01T00:00:00Z'}
        - name: updated_after
          in: query
          description: Only carts that were last written to after this time.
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
      summary: Read a cart
      description: |
        Shows only what is durable. With `Cart-Context`, never less than the client has seen.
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
          description: The client has this version, by `If-None-Match`.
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
      summary: Change note, email or metadata
      description: |
        A JSON merge patch (RFC 7396): what is absent stays, `null` deletes. Each of the fields, and each
        key of `metadata`, is decided by the last writer.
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
      summary: Erase a cart for good
      description: |
        Nothing brings an erased cart back. It is answered like an unknown one from then on, so a client
        whose first attempt went unanswered takes a 404 for done.

        The 204 waits up to 100 ms for the other nodes of the region. A node that is slower or cut off, and other regions, may
        show the cart and take changes until the erasure reaches them; such changes are erased with it.

        Soon after the response, its checkouts lose their email, note and metadata. An open checkout can still be completed.

        A customer's cart is emptied instead, and stays hers, with its checkouts. Only the back office erases a customer.
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IdempotencyKey'
        - $ref: '#/components/parameters/IfMatch'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: Erased.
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
      summary: Add to a line
      description: |
        Increments the line of this SKU and these options, or makes it. A price, title or image that
        comes along, or that the catalogue has, replaces the line's. A title or image that the catalogue no longer has goes.
        A line that was removed comes back as new, without its old price, title, image and metadata, at its old place.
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
      summary: Clear the cart
      description: Removes of every line what was observed.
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
      summary: Change the quantity or the metadata of a line
      description: |
        `quantity` sets, `quantity_delta` adds or takes off; at most one of them. A quantity of 0, and a
        delta that leaves nothing, remove the line. A line that is not in the cart is 404.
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
      summary: Remove a line
      description: Removes what was observed of it. A line that is not in the cart is 404.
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
      summary: Keep a discount code with the cart
      description: |
        cartd keeps the codes, the shop decides what they are worth. A code that is there already stays;
        one that is put while somebody else removes it stays, too.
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
      description: A code that is not with the cart changes nothing and is 200.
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
      summary: Apply up to 100 commands, all or none
      description: |
        For what a client queued while it was offline. The operations apply in order; if one is refused,
        none has happened. Each may carry an id, under which it counts once however often and wherever it
        is sent. On a line that is absent, `set` assigns; `decrement` and `remove` do nothing.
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
          description: The cart after the last operation, and one result for each.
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
      summary: Follow a cart
      description: |
        Server-sent events: the cart as it is, and again whenever it has changed, wherever that was. `data` is the cart
        as in other answers, on one line, and `id` its `Cart-Context`.

        - `cart.snapshot` comes first, unless `Last-Event-ID` is the context of the cart as it is, or of a state that has
          yet to arrive in this region.
        - `cart.updated` for each newer state. Who reads slowly misses those in between and gets the newest.
        - `cart.expired` with `{}`: nothing comes after it.
        - `cart.merged` with `merged_into`: the guest has logged in, and nothing comes after it.

        A comment comes every 15 s. The stream ends with the cart, after an hour at most, at its next event or comment once its
        API key or the key of its JWT is revoked, when that JWT expires, and at any time when a node stops or carts move between
        nodes; `retry` says when to come back.

        An `EventSource` does so by itself, but gives up for good on any status other than 200, as it gets once its ticket has
        run out: get another ticket then, and open another one. It does not show the status, which may as well be 429 for too
        many streams (see "Rates"): wait longer after each attempt that fails, up to a minute, and read the cart meanwhile.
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
          description: The events, each a `CartEvent`.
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
      summary: Get a ticket to follow a cart
      description: |
        For browsers, whose `EventSource` sends no headers. A ticket opens the events of this cart, at any node, and
        nothing else; a stream that it has opened goes on after it has run out. The request has no body. It makes a customer's cart
        that there is not yet.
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
      summary: Tell why each quantity is what it is
      description: Also of a cart that was merged or has expired, until it is deleted. What was removed has left no entry.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The lines and what makes them.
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
        Makes an offer of exactly what `Cart-Context` showed, with the note and the email as they are now. Without that header the
        answer is 428, and where it showed no line 422. The request has no body.

        Lines added since are not part of the offer. If something was removed or sold since, or its price has changed, the
        response is 409 with the current cart: show it, and open again with its context.

        The offer is compared with the catalogue, unless the node runs with `--keep-prices`. An outdated price is a 409, and the
        returned cart has been repriced. A product that is no longer sold is a 409 with `not_for_sale`. Lines priced by a back end
        are exempt. A successful opening does not reprice the cart.

        An `Idempotency-Key` names the opening for 48 h, whatever became of the checkout. With another `Cart-Context` it still
        returns the first offer: use a new key for each cart that is shown.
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
          description: The same offer was open already, so two tabs pay one checkout.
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
      description: The oldest first. A parameter that is empty is as if absent.
      security:
        - APIKey: []
      parameters:
        - name: cart_id
          in: query
          description: Only checkouts of this cart.
          schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        - name: state
          in: query
          description: Only checkouts in this state.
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
      summary: Read a checkout
      description: For who has its cart, or the cart that this was merged into.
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
        Its units are sold, and leave the cart. Only for a key of the scope `storefront`, since a browser cannot say that it has paid.
        Authorise the payment, complete, then capture: so a 409 costs nobody money. After a 503 send it again; it counts once.
        After `checkout-closed` read the checkout, and release the payment only if it is not completed.

        One that has expired can be completed for 7 days, if nothing else of its cart was sold meanwhile.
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
          description: The checkout, completed now or before.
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
      description: It will not be paid, and the cart stays as it is. For who has that, or the cart that it was merged into. The request has no body.
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: The checkout, cancelled now or before.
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
      summary: Read the customer's cart
      description: |
        She has one for each currency, with the same id in all regions. One that there is not yet is shown empty and is not saved;
        its id is good for all routes of carts, and the first write makes it. 90 days after its last write it is empty again.
      security:
        - Customer: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - name: currency
          in: query
          required: true
          description: ISO 4217 code, upper case.
          schema: {type: string, pattern: '^[A-Z]{3}$', example: EUR}
        - $ref: '#/components/parameters/CartContext'
        - $ref: '#/components/parameters/IfNoneMatch'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: Her cart.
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
          description: The client has this version, by `If-None-Match`.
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
      summary: Merge a guest's cart into the customer's
      description: |
        Into her cart of the same currency: quantities add up, and what was removed from either stays removed. A merge may be
        repeated, also in two regions at once, and counts once. The guest's cart then answers 410 `cart-merged`; what a node takes
        for it before it has heard of the merge follows by itself. Nothing is dropped for a limit: see `warnings`. Only a cart
        that would be over twice as large as one may is refused, with 422 `size-limit`.

        A wrong token and an unknown cart are 404, a customer's cart is 422, and one that went to somebody else 410. A
        `Cart-Context` of either cart is heeded, and any other is ignored. Only with that of hers can the answer be minimal.
      security:
        - Customer: []
        - {APIKey: [], CartCustomer: []}
      parameters:
        - name: dry_run
          in: query
          description: With `true` the answer shows what would become of her cart, and nothing changes.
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
          description: Her cart, and what came. A dry run has no `Cart-Context`, `ETag` and `Cart-Durability`.
          headers:
            Cart-Context: {$ref: '#/components/headers/CartContext'}
            ETag: {description: The version of her cart., schema: {type: string}}
            Cart-Durability: {description: What held the merge when it was answered., schema: {type: string}}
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
      summary: Read all that is known of a customer
      description: cartd keeps no list of customers, so one that it has never seen is 200 with nothing, as is one that was erased.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: Her data.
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
      summary: Erase a customer for good
      description: |
        Her carts in all currencies go, and the guests' carts that were merged into them; in a region that is cut off, once it is
        back. Their ids answer her with 410 `customer-erased`. If she logs in again she has new, empty carts. Their checkouts
        lose her id, email, note and metadata; what was sold stays.

        After any answer but 204, send the request again: it completes what was begun.
      security:
        - APIKey: []
      parameters:
        - $ref: '#/components/parameters/CartDurability'
        - $ref: '#/components/parameters/RequestID'
      responses:
        '204':
          description: Erased.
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
      summary: Read this document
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
      summary: Ask whether the node is to be sent requests
      description: |
        For load balancers. A node is not ready while it starts, while it could not acknowledge a write, and from
        the moment it is told to stop. A node of a region goes on answering for a while then, two seconds by default, so
        that who asks each second fails no request. What it is that is not ready, the operators' listener tells.
      security: []
      parameters:
        - $ref: '#/components/parameters/RequestID'
      responses:
        '200':
          description: Ready.
          headers:
            X-Request-Id: {$ref: '#/components/headers/RequestID'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Readiness'}
        '503':
          description: '`not-ready`.'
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
        256 random bits in base64url, given once when the cart was created; opens that cart alone. A wrong
        or absent token is answered like an unknown cart: 404. In a region, a request with a token waits up to
        250 ms before that, for a cart that another node may just have made.

    Customer:
      type: http
      scheme: bearer
      bearerFormat: JWT
      description: |
        A JWT of up to 8 KiB with `iss`, `aud`, `exp` and `sub`, which names the customer in 1 to 255 bytes. It opens her carts,
        which no `Cart-Token` does; with a `Cart-Token` beside it, that guest's cart too. One that is not good is 401.

    CartCustomer:
      type: apiKey
      in: header
      name: Cart-Customer
      description: |
        The id of a customer, from a back end that keeps sessions itself, beside its key of the scope `storefront`. It is answered as
        she would be, but may set prices and complete her checkouts, and has no rate limit.
        From others it is 403, except at a node with `--dev`.

    APIKey:
      type: http
      scheme: bearer
      description: |
        For the shop's own servers, never for browsers: `Authorization: Bearer cartd_…`, a key that `cartd apikey` has
        made. Its scopes are

        - `storefront`, for the back end of a shop: it may do everything with any cart, sets prices, titles and
          images, and completes checkouts.
        - `admin`, for the back office: it lists, reads and erases carts and customers, and reads checkouts.
          All else is 403 `forbidden`.

        A `Bearer` that is neither a good key nor a good JWT, or a key under another scheme, is 401 `unauthorized`.
        Other `Authorization` headers, as the `Basic` of a staging proxy, are ignored.

    Ticket:
      type: apiKey
      in: query
      name: ticket
      description: |
        From `POST …/events/tickets`; follows that cart for a minute after. A wrong one is answered like an unknown
        cart: 404. It may end early when a cluster key is removed or an upgrade ends: get another one.

  parameters:
    CartID:
      name: cart_id
      in: path
      required: true
      description: The cart. A malformed id is answered like an unknown one, 404.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    CheckoutID:
      name: checkout_id
      in: path
      required: true
      description: The checkout. A malformed id is answered like an unknown one, 404.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    CustomerID:
      name: customer_id
      in: path
      required: true
      description: The `sub` of her tokens, 1 to 255 bytes, percent-encoded where the URL needs it.
      schema: {type: string, minLength: 1, maxLength: 255}
    Cursor:
      name: cursor
      in: query
      description: The `next_cursor` of the page before. With other filters than that page had, it is 400.
      schema: {type: string}
    PageLimit:
      name: limit
      in: query
      description: The most that the page shall have.
      schema: {type: integer, minimum: 1, maximum: 200, default: 100}
    LineItemID:
      name: line_item_id
      in: path
      required: true
      description: The line, from `id` of a line item. A malformed id is answered like an unknown one, 404.
      schema: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
    DiscountCode:
      name: code
      in: path
      required: true
      description: |
        1 to 64 bytes without the spaces around, percent-encoded where the URL needs it. Case matters. `.` and `..` are no
        codes: most clients take them out of a path, which is 404 then, and from others they are 422.
      schema: {type: string, minLength: 1, maxLength: 64, pattern: '\S'}
    CartContext:
      name: Cart-Context
      in: header
      description: |
        The `Cart-Context` of the last answer about this cart: what the client has seen, opaque. A node
        that has not seen it waits up to 250 ms for it, then answers 503 `context-unavailable`; a client
        that keeps getting that may read again without the header. Malformed or another cart's: 400. Up to
        24 KiB.
      schema: {type: string}
    LastEventID:
      name: Last-Event-ID
      in: header
      description: |
        The `id` of the last event that the client has got, or any `Cart-Context` of the cart: nothing older than that
        is sent. A region that has not got that state yet answers 200, and sends no event until it has.
      schema: {type: string}
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        Names this command across its retries, for 48 h at least: 1 to 255 visible ASCII characters, unique per
        cart. A replay repeats the effect and the status with the current cart. The same key with another
        body is 422 `idempotency-key-reused`. A cart remembers 5,000 keys; see the answer 429.
      schema: {type: string, minLength: 1, maxLength: 255, pattern: '^[!-~]+$'}
    IfMatch:
      name: If-Match
      in: header
      description: |
        An `ETag` or `*`. 412 where this node knows another version. What a proxy that compresses has made
        of an `ETag`, as `W/"…"` or `"…-gzip"`, names the same version.
      schema: {type: string}
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: |
        One or more `ETag`s, or `*`. Where one of them is the cart's, a read is 304 and a write 412. With `*` a write is 412
        where there is already what it is for: the discount code or the line of its path, or else the cart. So a `PUT`
        with `*` enters a code only if it is new. The retry of a write that has taken effect, under its
        `Idempotency-Key`, is a replay all the same.
      schema: {type: string}
    CartDurability:
      name: Cart-Durability
      in: header
      description: |
        What must hold the write before it is answered. `default`: as many nodes as one more than may fail, or
        the database. `database`: a commit in the database, whatever nodes hold. Where nodes keep a file each
        there is none, and `database` adds a commit to the file of the node that answers.

        `regions=2`, or another number, and `regions=all`: nodes or databases of that many regions hold the write and all that it
        builds on. That takes a round trip between regions. Where they cannot be reached in time the answer is 503 `not-durable`,
        and the write may still arrive. `database; regions=2` asks for both. Without the header, the node's
        `--durability` counts, lowered to the regions that remain once a lost one is forgotten.
      schema: {type: string, pattern: '^(default|database|(database; ?)?regions=([1-9]|[1-5][0-9]|6[0-4]|all))$', example: default}
    Prefer:
      name: Prefer
      in: header
      description: With `return=minimal` (RFC 7240) the answer may have the changed lines alone; see "Long carts". Other preferences are ignored.
      schema: {type: string}
    RequestID:
      name: X-Request-Id
      in: header
      description: |
        1 to 128 visible ASCII characters, which come back in the answer and stand in the logs. For any other value, or none,
        the server makes one up.
      schema: {type: string, maxLength: 128, pattern: '^[!-~]+$'}

  headers:
    CartContext:
      description: |
        What this answer showed, opaque; to be echoed in the next request about this cart. Up to 1 KiB. While
        nodes are upgraded, and until its first write after that, a cart that is very old may have one of up to
        3 KiB, or none: then the next request has none either.
      schema: {type: string}
    ETag:
      description: |
        The cart's version, a strong entity tag, the same on nodes with equal limits. It changes with each write that the cart records,
        as `Cart-Context` does, even if the body stays the same: `updated_at` does not tell two writes in one millisecond
        apart. It also changes where other limits bring other `warnings`, which the conditions of a write disregard.
      required: true
      schema: {type: string}
    Location:
      description: The path of the cart or the checkout.
      required: true
      schema: {type: string}
    IdempotentReplayed:
      description: |
        `true` where all that the request asks was executed before: under this `Idempotency-Key`, or each operation under its
        `operation_id`. Such a request changes nothing, and uses up no key. Absent otherwise.
      schema: {type: string, enum: ['true']}
    CartDurability:
      description: |
        What held the write when it was answered: `database`, a commit in the database, or in the file of a node
        that is alone; or `peers=` and so many nodes, the answering one included. Where regions were asked for, their number
        follows: `peers=2; regions=2`.
      required: true
      schema: {type: string, pattern: '^(database|peers=[1-9][0-9]*)(; regions=[1-9][0-9]*)?$'}
    PreferenceApplied:
      description: The answer has the changed lines alone. Absent where it has the whole cart.
      schema: {type: string, enum: [return=minimal]}
    RetryAfter:
      description: Seconds to wait before the next attempt.
      required: true
      schema: {type: integer, minimum: 0}
    RateLimit:
      description: |
        How many requests are left (`r`), and in how many seconds there are more (`t`). Absent where no rate is limited.
      schema: {type: string, pattern: '^"default";r=[0-9]+;t=1$'}
    RateLimitPolicy:
      description: How many requests (`q`) may be made in how many seconds (`w`). Absent where no rate is limited.
      schema: {type: string, pattern: '^"default";q=[0-9]+;w=[0-9]+$'}
    WWWAuthenticate:
      description: What is wanted instead. [RFC 6750]
      required: true
      schema: {type: string}
    RequestID:
      description: The request's id.
      required: true
      schema: {type: string}

  responses:
    Cart:
      description: The cart after the command.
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
      description: '`malformed-request`: the body is not the JSON asked for, or a header, the query or a cursor is malformed.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/malformed-request
            title: The request cannot be read
            status: 400
            detail: 'At byte 14 of the body: the string has no end.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Unauthorized:
      description: |
        `unauthorized`: the `Bearer` of `Authorization` is no API key or JWT that is good here, a key comes under another
        scheme, or there is none where one is needed.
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
            title: The API key is not good
            status: 401
            detail: The Authorization header has to be Bearer and an API key that is good here.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    Forbidden:
      description: |
        `forbidden`: the route is not for this caller, or for the scope of this API key; or `Cart-Customer` comes without a key of
        the scope `storefront`.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/forbidden
            title: The API key is not for this
            status: 403
            detail: The API key has the scope admin, which is not for this.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    CartNotFound:
      description: |
        `cart-not-found`: unknown, malformed, erased, another's, or the token is wrong. Which of these it
        is, the answer does not tell.

        In a region, a request with `Cart-Context` for an unknown cart or another's gets 503 `context-unavailable` instead, since
        the cart may be on its way. For an erased one it gets 404 if it has any `Cart-Token`, a good ticket or an API key.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/cart-not-found
            title: There is no such cart
            status: 404
            detail: There is no such cart.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    LineItemNotFound:
      description: '`cart-not-found` as elsewhere, or `line-item-not-found`: the cart has no such line.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/line-item-not-found
            title: There is no such line item in the cart
            status: 404
            detail: There is no such line in the cart.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items/kqK0yXbhEjX4jUDYhCcv2Q
    CheckoutNotFound:
      description: |
        `checkout-not-found`: unknown, malformed or another's. Which of these it is, the answer does not tell.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/checkout-not-found
            title: There is no such checkout
            status: 404
            detail: There is no such checkout.
            instance: /v1/checkouts/p3Xk0mJ1RZ6uYw8dTq2LbA
    CheckoutConflict:
      description: |
        `checkout-conflict` at an opening: the cart no longer has what the context showed, a price was outdated, or the lines in
        `not_for_sale` are no longer sold. `cart` is the current cart with up-to-date prices, and `Cart-Context` is its context.
        At a completion: the checkout `sold_by` came first.

        `checkout-closed`: it was cancelled, or expired more than 7 days ago, and is to be completed; or it was completed, and is to be
        cancelled or to get another `order_id`.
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
            title: The checkout is closed
            status: 409
            detail: The checkout was cancelled.
            instance: /v1/checkouts/p3Xk0mJ1RZ6uYw8dTq2LbA/complete
    PreconditionRequired:
      description: |
        `precondition-required`: there is no `Cart-Context`.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/precondition-required
            title: The request has to say what was seen
            status: 428
            detail: A checkout needs the Cart-Context of the cart that the shopper saw.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/checkout
    CurrencyMismatch:
      description: |
        `currency-mismatch`: a price is not in the cart's currency, or the shop does not sell the product in it.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/currency-mismatch
            title: The price is not in the cart's currency
            status: 409
            detail: A price in USD in a cart in EUR.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Gone:
      description: |
        `cart-expired`: 30 days have passed since the last write. After 7 more the cart is deleted, and the answer is 404
        `cart-not-found`.

        `cart-merged`: the guest has logged in. `merged_into` names the customer's cart, unless the caller is another customer.

        `customer-erased`: the cart was the caller's, and she was erased. `GET /v1/me/cart` without
        the old `Cart-Context` gives her a new one.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/cart-expired
            title: The cart has expired
            status: 410
            detail: 'The cart expired at 2026-07-01T09:30:00Z.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw
    PreconditionFailed:
      description: |
        `precondition-failed`: this node knows another version than that of `If-Match`, or it has what `If-None-Match` is
        not to find.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/precondition-failed
            title: The cart has changed
            status: 412
            detail: The cart has changed since.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    TooLarge:
      description: '`body-too-large`: more than 64 KiB.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/body-too-large
            title: The body is too large
            status: 413
            detail: The body may have 65536 bytes.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    UnsupportedMediaType:
      description: '`unsupported-media-type`: the body is not declared as JSON in UTF-8.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/unsupported-media-type
            title: The body is not of a type that is read here
            status: 415
            detail: The Content-Type has to be application/json.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Invalid:
      description: |
        - `validation-failed`: values of a wrong type or out of range, and products that the shop does not sell.
        - `line-limit`: too many lines (1,000 by default), or too many different ones since the cart was made (4,000 where the
          limit is not above 1,000, else 4 times that).
        - `quantity-limit`: too much of one line (9,999 by default, up to 1,000,000), or more adds and decrements that were not
          replaced by a set than are kept (2,000 a line, 100,000 a cart).
        - `size-limit`: the SKUs, options, titles, URLs and metadata of the cart, removed lines included, take more than
          1,000 KiB, or 1 KiB a line of a higher limit. Or a name of metadata is new to a cart or line whose deleted names take
          more than 256 KiB, each with 18 bytes more than it has.
        - `idempotency-key-reused`: this key, or this `operation_id`, came with another command before.
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/validation-failed
            title: A value is out of range
            status: 422
            detail: A quantity of 0 is not between 1 and 9999.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
            errors: [{pointer: /quantity, detail: a quantity of 0 is not between 1 and 9999}]
    TooManyRequests:
      description: |
        `rate-limited`: the client's address is beyond one of the limits under "Rates", and was not heeded.

        Or the cart remembers 5,000 keys already, or 100,000 operations; `Retry-After` is 3600. A batch takes one key, and
        its operations count if it has a key or they have ids. While a node of the first release is a member, keys and
        operations share the 5,000. Those of commands that nothing is left of are forgotten after 48 h, with the next command.
        Removals of lines, and commands without key and id, are still taken.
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
            title: Too many requests under keys
            status: 429
            detail: 'The cart remembers 5000 keys of requests, for 48 hours at least.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Internal:
      description: '`internal-error`: a fault of the server. Whether a command took effect is unknown.'
      headers:
        RateLimit: {$ref: '#/components/headers/RateLimit'}
        RateLimit-Policy: {$ref: '#/components/headers/RateLimitPolicy'}
        X-Request-Id: {$ref: '#/components/headers/RequestID'}
      content:
        application/problem+json:
          schema: {$ref: '#/components/schemas/Problem'}
          example:
            type: /problems/internal-error
            title: Something went wrong here
            status: 500
            detail: The request was not answered; it is in the logs under its X-Request-Id.
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items
    Unavailable:
      description: |
        `not-durable`: the command may be held, but not safely enough to say so, or was not taken, as
        `detail` tells; repeat it under the same `Idempotency-Key`. `context-unavailable`: this node has not
        seen what the client has. `cart-unavailable`: the cart cannot be loaded now. `overloaded`: the node answers as
        many requests as it may already, and did not heed this one. `upgrade-pending`: the request asks for something
        that not all nodes know yet, and changed nothing. `customers-unavailable`: the node lacks the keys that it needs for
        customers. `checkout-unavailable`: there is no ledger, it did not answer in time, or it may have lost the checkout
        and awaits a restore; send the request again.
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
            title: The write is not safe
            status: 503
            detail: 'The store takes no writes at present: nothing was changed.'
            instance: /v1/carts/VfJ5qRGqkUeRDJYwGD4cRw/line-items

  schemas:
    Money:
      type: object
      required: [amount, currency]
      properties:
        amount:
          description: Integer minor units (cents, pence).
          type: integer
          format: int64
          minimum: 0
        currency:
          description: ISO 4217 code, upper case.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR

    LineMoney:
      description: |
        `Money` of a line: its `unit_price`, or its `subtotal`, which is `quantity` × `unit_price`. `null` where no price is
        known, and for a subtotal beyond 63 bits.
      x-go-type: Money
      type: object
      nullable: true
      required: [amount, currency]
      properties:
        amount: {type: integer, format: int64, minimum: 0}
        currency: {type: string, pattern: '^[A-Z]{3}$', example: EUR}

    Price:
      description: The price of one unit, in the cart's currency; at most 10^11 minor units.
      x-go-type: Money
      type: object
      nullable: true
      additionalProperties: false
      required: [amount, currency]
      properties:
        amount:
          description: Integer minor units (cents, pence), 0 to 10^11.
          type: integer
          format: int64
          minimum: 0
          maximum: 100000000000
        currency:
          description: ISO 4217 code, upper case; the cart's, else 409 `currency-mismatch`.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR

    LineItemOptions:
      description: What tells variants of a SKU apart.
      x-go-type: map[string]string
      x-go-type-skip-optional-pointer: true
      type: object
      maxProperties: 16
      additionalProperties: {type: string, maxLength: 1024}
      example: {size: M}

    OptionsInput:
      description: |
        What tells variants of a SKU apart: at most 16 pairs, names of 1 to 64 bytes, values of up to 1,024 bytes, and
        8 KiB in all with the SKU and 2 bytes a pair. Compared byte by byte, not normalised; `{}` is the same as absent.
      x-go-type: LineItemOptions
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      maxProperties: 16
      additionalProperties: {type: string, maxLength: 1024, nullable: true}
      example: {size: M}

    Metadata:
      description: The shop's own keys. More than 20 only where concurrent writes came together.
      x-go-type: map[string]string
      x-go-type-skip-optional-pointer: true
      type: object
      additionalProperties: {type: string, maxLength: 512}

    MetadataInput:
      description: |
        Keys to set; others stay. Names of 1 to 64 bytes, values of up to 512 bytes. A cart and each of its lines may have
        20 at a time.
      x-go-type: Metadata
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      maxProperties: 20
      additionalProperties: {type: string, maxLength: 512, nullable: true}

    MetadataPatch:
      description: |
        Keys to set, and with `null` to delete; others stay. `null` for the whole deletes all. Bounds as
        of `MetadataInput`, which hold for what results: deleted keys do not count.
      x-go-type: map[string]*string
      x-go-type-skip-optional-pointer: true
      type: object
      nullable: true
      additionalProperties: {type: string, maxLength: 512, nullable: true}

    LineItem:
      type: object
      required: [id, sku, options, title, image_url, quantity, unit_price, subtotal, metadata]
      properties:
        id:
          description: 128 bits in base64url, made from SKU and options; the same in every cart.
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
          description: Units. Above the shop's limit only where concurrent writes summed up or it was lowered, which `warnings` tells.
          type: integer
          minimum: 1
          example: 2
        unit_price: {$ref: '#/components/schemas/LineMoney'}
        subtotal: {$ref: '#/components/schemas/LineMoney'}
        metadata: {$ref: '#/components/schemas/Metadata'}
        position:
          description: Its index among all lines of the cart. Only in a minimal answer.
          type: integer
          minimum: 0

    CartState:
      description: Only the back office is shown carts that are not `active`.
      type: string
      enum: [active, merged, expired]

    Cart:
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
          description: 128 bits in base64url, which nobody can guess.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        state: {$ref: '#/components/schemas/CartState'}
        merged_into:
          description: The customer's cart that it went into. Only where it is `merged`.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        customer_id:
          description: Whose cart it is; `null` for a guest's.
          type: string
          nullable: true
        currency:
          description: ISO 4217 code, fixed at creation.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR
        line_items:
          description: In the order in which they were first added. A minimal answer has only those that changed.
          type: array
          items: {$ref: '#/components/schemas/LineItem'}
        removed_line_item_ids:
          description: The lines that the change took out of the cart. In every minimal answer, and in no other.
          type: array
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
          x-go-name: RemovedLineItemIDs
        discount_codes:
          description: At most 50, sorted by bytes.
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
          description: Units of all lines.
          type: integer
          format: int64
          minimum: 0
        subtotal:
          description: The sum of the lines' subtotals; lines without a price do not count.
          allOf: [{$ref: '#/components/schemas/Money'}]
        created_at: {type: string, format: date-time}
        updated_at: {type: string, format: date-time}
        expires_at:
          description: When the cart will be gone, or a customer's empty, unless it is written to before.
          type: string
          format: date-time
        warnings:
          description: |
            Limits that concurrent writes overshot, or that were lowered since, in words. Nothing is dropped for that.
            Absent where there is none.
          type: array
          items: {type: string}

    CreatedCart:
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [token]
          properties:
            token:
              description: What `Cart-Token` wants, 256 random bits in base64url. It is not shown again.
              type: string
              pattern: '^[A-Za-z0-9_-]{43}$'

    CartMerge:
      type: object
      additionalProperties: false
      required: [cart_id, token]
      properties:
        cart_id: {description: The guest's cart; not empty., type: string}
        token: {description: Its token; not empty., type: string}
        cart_context:
          description: The last `Cart-Context` of the guest's cart. With it the answer has all that the guest was shown.
          type: string
          nullable: true

    MergedCart:
      allOf:
        - $ref: '#/components/schemas/Cart'
        - type: object
          required: [merge_report]
          properties:
            merge_report: {$ref: '#/components/schemas/MergeReport'}

    MergeReport:
      type: object
      required: [cart_id, line_items]
      properties:
        cart_id: {description: The guest's cart., type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        line_items:
          description: The lines that it brought. A merge that was made before brings none.
          type: array
          items: {$ref: '#/components/schemas/MergedLineItem'}

    MergedLineItem:
      type: object
      required: [id, sku, had, came, now]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {type: string, example: TEE-RED}
        had: {description: Units in her cart before., type: integer, format: int64, example: 2}
        came: {description: Units that the guest's cart brought; below zero for a late removal., type: integer, format: int64, example: 1}
        now: {description: Units in her cart now., type: integer, format: int64, example: 3}

    CartList:
      type: object
      required: [carts, next_cursor]
      properties:
        carts:
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        next_cursor: {description: 'The `cursor` of the next page, or `null` at the end.', type: string, nullable: true}

    Explanation:
      type: object
      required: [cart, line_items]
      properties:
        cart: {$ref: '#/components/schemas/Cart'}
        line_items:
          description: The lines that have entries, also where those come to nothing.
          type: array
          items: {$ref: '#/components/schemas/ExplainedLineItem'}

    ExplainedLineItem:
      type: object
      required: [id, sku, quantity, sentence, entries]
      properties:
        id: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {type: string, example: TEE-RED}
        quantity: {type: integer, format: int64, minimum: 0, example: 3}
        sentence: {description: For people., type: string, example: 'The quantity is 3: it was set to 2 and 1 was added.'}
        entries:
          description: The oldest first, after those without a time.
          type: array
          items: {$ref: '#/components/schemas/ExplainedEntry'}

    ExplainedEntry:
      type: object
      required: [kind, quantity, at, counts, why_not, from_cart]
      properties:
        kind: {type: string, enum: [add, set]}
        quantity: {description: Below zero for an `add` that took units off., type: integer, format: int64}
        at:
          description: When it was made. The cart does not keep that for an `add` without an `Idempotency-Key` or `operation_id`.
          type: string
          format: date-time
          nullable: true
        counts: {type: boolean}
        why_not: {description: 'What keeps it from counting, for people.', type: string, nullable: true}
        from_cart: {description: The guest's cart that it came from., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}

    CustomerExport:
      type: object
      required: [customer_id, carts, removed_line_items, checkouts]
      properties:
        customer_id: {type: string}
        carts:
          description: Hers, and the guests' carts that were merged into them and are not deleted yet.
          type: array
          items: {$ref: '#/components/schemas/Cart'}
        removed_line_items:
          description: What these carts remember of lines that were removed or sold.
          type: array
          items: {$ref: '#/components/schemas/RemovedLineItem'}
        checkouts:
          description: Hers, and those of the guests' carts that were merged into hers.
          type: array
          items: {$ref: '#/components/schemas/Checkout'}

    RemovedLineItem:
      type: object
      required: [sku, options, title, image_url, metadata]
      properties:
        sku: {type: string}
        options: {type: object, additionalProperties: {type: string}}
        title: {type: string, nullable: true}
        image_url: {type: string, nullable: true}
        metadata: {type: object, additionalProperties: {type: string}}

    CheckoutState:
      type: string
      enum: [open, completed, cancelled, expired]

    Checkout:
      description: An offer of what a cart showed. It is also the `data` of the webhooks `checkout.*`.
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
        customer_id: {description: "Whose cart it was; `null` for a guest's, and once she is erased.", type: string, nullable: true}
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
        order_id: {description: What the shop named when it completed the checkout., type: string, nullable: true}
        created_at: {type: string, format: date-time}
        expires_at: {description: From when on it is `expired` if it is still open., type: string, format: date-time}
        completed_at: {type: string, format: date-time, nullable: true}
        sold_by:
          description: The id of the completed checkout that makes this one impossible to complete. Absent otherwise.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'

    CheckoutCompletion:
      type: object
      additionalProperties: false
      properties:
        order_id:
          description: The shop's own name for the order, 1 to 255 bytes.
          type: string
          nullable: true
          minLength: 1
          maxLength: 255

    CheckoutList:
      type: object
      required: [checkouts, next_cursor]
      properties:
        checkouts:
          type: array
          items: {$ref: '#/components/schemas/Checkout'}
        next_cursor: {description: 'The `cursor` of the next page, or `null` at the end.', type: string, nullable: true}

    CartCreate:
      type: object
      additionalProperties: false
      required: [currency]
      properties:
        currency:
          description: ISO 4217 code, upper case. All prices of the cart are in it.
          type: string
          pattern: '^[A-Z]{3}$'
          example: EUR
        line_items:
          description: Added in this order; at most as many as a cart may have lines (1,000 by default).
          type: array
          nullable: true
          items: {$ref: '#/components/schemas/LineItemAdd'}

    CartPatch:
      type: object
      additionalProperties: false
      properties:
        note:
          description: Up to 2,000 bytes; `null` deletes.
          type: string
          nullable: true
          maxLength: 2000
        email:
          description: One address of up to 254 bytes; spaces around it go. `null` and `""` delete.
          example: ada@shop.example
          type: string
          nullable: true
          maxLength: 254
        metadata: {$ref: '#/components/schemas/MetadataPatch'}

    LineItemAdd:
      type: object
      additionalProperties: false
      required: [sku]
      properties:
        sku:
          description: 1 to 128 bytes.
          type: string
          minLength: 1
          maxLength: 128
          pattern: '\S'
          example: TEE-RED
        quantity:
          description: Units to add, 1 where absent. The line may hold as many as the shop allows, 9,999 by default.
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000
        options: {$ref: '#/components/schemas/OptionsInput'}
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: Up to 512 bytes., type: string, nullable: true, maxLength: 512}
        image_url:
          description: An absolute http or https URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    LineItemPatch:
      type: object
      additionalProperties: false
      minProperties: 1
      not: {required: [quantity, quantity_delta]}
      properties:
        quantity:
          description: Units that the line shall have, up to the shop's limit, 9,999 by default; 0 removes it.
          type: integer
          minimum: 0
          maximum: 1000000
        quantity_delta:
          description: |
            Units to add or, below zero, to take off, up to the same limit. The line is removed where nothing
            would be left.
          type: integer
          minimum: -1000000
          maximum: 1000000
        metadata: {$ref: '#/components/schemas/MetadataPatch'}

    OperationType:
      type: string
      enum: [add, set, decrement, remove, clear]

    OperationID:
      description: A UUID under which the operation counts once, for 48 h at least. Letter case does not tell two apart.
      x-go-type: string
      type: string
      nullable: true
      format: uuid
      example: 0b6f8a52-6f5c-4f0e-9d7a-9f0f3a1c2b3d

    Operation:
      description: |
        A command to one line, or with `clear` to all. The line is named either by `line_item_id`, or by `sku`
        and `options`. A line that never was in the cart can be named by SKU only.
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
      description: Adds units to a line, or makes it.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [add]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: Not with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: 1 to 128 bytes., type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: Units to add, 1 where absent. The line may hold as many as the shop allows, 9,999 by default.
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: Up to 512 bytes., type: string, nullable: true, maxLength: 512}
        image_url:
          description: An absolute http or https URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    SetOperation:
      description: Assigns the quantity of a line, or makes it. With 0 it removes the line, and writes nothing else about it.
      type: object
      additionalProperties: false
      required: [type, quantity]
      properties:
        type: {type: string, enum: [set]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: Not with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: 1 to 128 bytes., type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: Units that the line shall have, up to the shop's limit, 9,999 by default.
          type: integer
          minimum: 0
          maximum: 1000000
        unit_price: {$ref: '#/components/schemas/Price'}
        title: {description: Up to 512 bytes., type: string, nullable: true, maxLength: 512}
        image_url:
          description: An absolute http or https URL of up to 2,048 bytes.
          type: string
          nullable: true
          maxLength: 2048
          example: https://shop.example/tee.png
        metadata: {$ref: '#/components/schemas/MetadataInput'}

    DecrementOperation:
      description: Takes units off a line, and removes it where none would be left.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [decrement]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: Not with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: 1 to 128 bytes., type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity:
          description: Units to take off, 1 where absent; up to the shop's limit, 9,999 by default.
          type: integer
          nullable: true
          minimum: 1
          maximum: 1000000

    RemoveOperation:
      description: Removes what was observed of a line.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [remove]}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {description: Not with `sku`., type: string, nullable: true, pattern: '^[A-Za-z0-9_-]{22}$'}
        sku: {description: 1 to 128 bytes., type: string, nullable: true, minLength: 1, maxLength: 128, pattern: '\S'}
        options: {$ref: '#/components/schemas/OptionsInput'}

    ClearOperation:
      description: Removes of every line what was observed.
      type: object
      additionalProperties: false
      required: [type]
      properties:
        type: {type: string, enum: [clear]}
        operation_id: {$ref: '#/components/schemas/OperationID'}

    OperationBatch:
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
      type: object
      required: [type, operation_id, line_item_id, quantity, replayed]
      properties:
        type: {$ref: '#/components/schemas/OperationType'}
        operation_id:
          description: As in the request; `null` where it had none.
          type: string
          format: uuid
          x-go-type: string
          nullable: true
        line_item_id:
          description: The line; `null` for `clear`.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
          nullable: true
        quantity:
          description: Units of the line after this operation; 0 where it is not in the cart.
          type: integer
          minimum: 0
        replayed:
          description: Whether this operation was executed before, under its id.
          type: boolean

    OperationResults:
      type: object
      required: [cart, results]
      properties:
        cart: {$ref: '#/components/schemas/Cart'}
        results:
          description: One for each operation, in their order.
          type: array
          items: {$ref: '#/components/schemas/OperationResult'}

    CartEvent:
      description: A server-sent event by its fields, with `data` read as JSON. Clients skip events that they do not know.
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
          description: The `Cart-Context` to send once this cart is shown; empty where it has none.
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
              description: The customer's cart; `null` for a follower who is another customer.
              type: string
              nullable: true
              pattern: '^[A-Za-z0-9_-]{22}$'

    Ticket:
      type: object
      required: [ticket, expires_at]
      properties:
        ticket:
          description: For the parameter `ticket`, 48 characters of base64url.
          type: string
          pattern: '^[A-Za-z0-9_-]{48}$'
        expires_at:
          description: Until when it opens a stream, a minute from now.
          type: string
          format: date-time

    Readiness:
      description: A node that is to be sent requests.
      type: object
      required: [status]
      properties:
        status:
          type: string
          enum: [ok]

    ProblemType:
      description: What programs compare. A later release may add to these; a client goes by the status then.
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
      description: RFC 9457 problem details.
      type: object
      required: [type, title, status, detail, instance]
      properties:
        type: {$ref: '#/components/schemas/ProblemType'}
        title:
          description: The problem in words.
          type: string
        status:
          description: The HTTP status, repeated.
          type: integer
          minimum: 400
          maximum: 599
        detail:
          description: What was wrong this time.
          type: string
        instance:
          description: The path of the request.
          type: string
        merged_into:
          description: With `cart-merged`, the customer's cart that it went into.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        sold_by:
          description: With `checkout-conflict` at a completion, the checkout that came first.
          type: string
          pattern: '^[A-Za-z0-9_-]{22}$'
        cart: {$ref: '#/components/schemas/Cart'}
        not_for_sale:
          description: With `checkout-conflict` at an opening, the ids of the lines of `cart` that are no longer sold. Remove them and open again.
          type: array
          minItems: 1
          items: {type: string, pattern: '^[A-Za-z0-9_-]{22}$'}
        errors:
          description: |
            The parts of the body that were refused. `validation-failed` always has it, with each wrong value, up to 20. Any
            other problem has it where one value, or one element of `operations` or `line_items`, is the cause:
            `quantity-limit`, `currency-mismatch`, and in a list also `line-item-not-found`, `line-limit`, `size-limit`, and
            `idempotency-key-reused` for an `operation_id`.
          type: array
          minItems: 1
          maxItems: 20
          items: {$ref: '#/components/schemas/FieldError'}

    FieldError:
      type: object
      required: [pointer, detail]
      properties:
        pointer:
          description: |
            JSON pointer (RFC 6901) into the request's body: to the value, or to where one is missing. Empty for the body as
            a whole and for a discount code. In place of one of more than 1 KiB comes that of the object around. A parameter
            is named like a field, as `/limit`.
          type: string
          example: /quantity
        detail:
          type: string
          example: a quantity of 0 is not between 1 and 9999
