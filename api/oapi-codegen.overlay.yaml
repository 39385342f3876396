# Changes to openapi.yaml that apply only to code generation.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: Adjustments for the generated server
  version: v1
actions:
  # Handlers parse headers and queries themselves, because the generated binding uses reflection on every request.
  - target: $.paths.*.*.parameters
    remove: true
  - target: $.components.parameters[?(@.in != 'path')]
    remove: true
  # Each shared response would generate a redundant type, identical to Cart or Problem.
  - target: $.paths.*.*.responses.*
    remove: true
  - target: $.components.responses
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
