# Changes to openapi.yaml that apply only to code generation.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: Adjustments for the generated client
  version: v1
actions:
  # Session sets the request headers and tracks the response headers. Callers set other headers with Header.
  - target: $.paths.*.*.parameters[?(@.in != 'query' && @['$ref'] != '#/components/parameters/Cursor' && @['$ref'] != '#/components/parameters/PageLimit')]
    remove: true
  - target: $.components.parameters[?(@.in == 'header')]
    remove: true
  - target: $.paths.*.*.responses.*.headers
    remove: true
  # Session returns error responses as Go errors.
  - target: $.paths.*.*.responses['400', '401', '403', '404', '409', '410', '412', '413', '415', '422', '428', '429', '500', '503']
    remove: true
  - target: $.components.responses[?(@.content['application/problem+json'])]
    remove: true
  - target: $.components.responses.*.headers
    remove: true
  # The merge patch media type has the same schema as application/json.
  - target: $.paths.*.*.requestBody.content['application/merge-patch+json']
    remove: true
  # Go has no unions, so Operation is one struct. The fields of AddOperation cover all operation types.
  - target: $.components.schemas.Operation['oneOf', 'discriminator']
    remove: true
  - target: $.components.schemas.Operation
    update:
      allOf:
        - $ref: '#/components/schemas/AddOperation'
        - properties:
            type: {$ref: '#/components/schemas/OperationType'}
            quantity:
              description: is the number of units to add or subtract (default 1). `set` requires it; `remove` and `clear` reject it.
              type: integer
  # Schemas that differ only in their bounds share one Go type, and Problem.Type is a plain string.
  - target: $.components.schemas['LineItemAdd', 'AddOperation'].properties
    update:
      options: {$ref: '#/components/schemas/LineItemOptions'}
      metadata: {$ref: '#/components/schemas/Metadata'}
  - target: $.components.schemas.LineItem.properties['unit_price', 'subtotal']['$ref']
    remove: true
  - target: $.components.schemas.LineItem.properties['unit_price', 'subtotal']
    update: {description: is nil if the line has no price., type: object, nullable: true, x-go-type: Money}
  - target: $.components.schemas.AddOperation.properties.operation_id['$ref']
    remove: true
  - target: $.components.schemas.AddOperation.properties.operation_id
    update: {description: is a UUID that makes the operation idempotent., type: string}
  - target: $.components.schemas.Problem.properties.type['$ref']
    remove: true
  - target: $.components.schemas.Problem.properties.type
    update: {description: 'is the machine-readable error type, such as /problems/cart-not-found.', type: string}
  - target: $.components.schemas['SetOperation', 'DecrementOperation', 'RemoveOperation', 'ClearOperation']
    remove: true
  - target: $.components.schemas['LineMoney', 'MetadataInput', 'OptionsInput', 'OperationID', 'ProblemType']
    remove: true
  # An empty selection must be sent, because an absent one stands for the whole cart.
  - target: $.components.schemas['QuoteCreate', 'CheckoutCreate'].properties.line_item_ids
    update: {x-omitempty: false, x-omitzero: true}
  # Package shop has its own types for the requests that cartd sends.
  - target: $['x-webhooks']
    remove: true
  - target: $.components.schemas['CatalogRequest', 'CatalogRequestItem', 'CatalogResponse', 'CatalogItem', 'QuoteRequest', 'QuoteResponse']
    remove: true
  - target: $.components.schemas['PaymentRequest', 'PaymentResponse']
    remove: true
  - target: $.components.schemas['ShopPrice', 'ShopAdjustment', 'ShopShippingOption', 'ShopMessage', 'WebhookEvent', 'CheckoutWebhook', 'CartWebhook']
    remove: true
  # A body would change the signatures of released methods. Callers add it with Opening or SelectLines.
  - target: $.paths['/v1/carts/{cart_id}/checkout', '/v1/carts/{cart_id}/quote'].post.requestBody
    remove: true
  # A BackEnd keeps no state, so it returns the Cart-Context header with the cart.
  - target: $.components.schemas.Cart.properties
    update:
      context:
        description: identifies this version of the cart; see [Seen]. It is empty unless a [BackEnd] returned the cart.
        type: string
        x-go-json-ignore: true
        x-go-type-skip-optional-pointer: true
  # Go-specific documentation.
  - target: $.paths['/v1/carts/{cart_id}/events'].get
    update:
      description: |
        Returns the raw server-sent events. Most programs should use [Session.Follow] instead. A caller that reads the
        events from FollowCart must set Session.Context to the ID of each event that it displays.
        FollowCartWithResponse returns only after the stream has ended.
  - target: $.components.schemas.CartPatch
    update:
      description: is an update to a cart. Nil fields are unchanged; use [Null], [NullAddress] or [NullMetadata] to delete a field.
