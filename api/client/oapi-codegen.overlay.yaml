# What the generator does not see of openapi.yaml.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: What the generated client leaves to Session and Header
  version: v1
actions:
  # Session sends headers and keeps what comes back in them. Who wants another one gives it with Header.
  - target: $.paths.*.*.parameters[?(@.in != 'query' && @['$ref'] != '#/components/parameters/Cursor' && @['$ref'] != '#/components/parameters/PageLimit')]
    remove: true
  - target: $.components.parameters[?(@.in == 'header')]
    remove: true
  - target: $.paths.*.*.responses.*.headers
    remove: true
  # Session returns a refusal as an error.
  - target: $.paths.*.*.responses['400', '401', '403', '404', '409', '410', '412', '413', '415', '422', '428', '429', '500', '503']
    remove: true
  - target: $.components.responses[?(@.content['application/problem+json'])]
    remove: true
  - target: $.components.responses.*.headers
    remove: true
  # Both are the same JSON.
  - target: $.paths.*.*.requestBody.content['application/merge-patch+json']
    remove: true
  # Go has no unions: an operation is one struct with the fields of all types, which are those of an add.
  - target: $.components.schemas.Operation['oneOf', 'discriminator']
    remove: true
  - target: $.components.schemas.Operation
    update:
      allOf:
        - $ref: '#/components/schemas/AddOperation'
        - properties:
            type: {$ref: '#/components/schemas/OperationType'}
            quantity:
              description: Units to add or take off, 1 where absent; required with `set`. Not with `remove` and `clear`.
              type: integer
  # Schemas that differ only in their bounds are one type, and the type of a problem is a string.
  - target: $.components.schemas['LineItemAdd', 'AddOperation'].properties
    update:
      options: {$ref: '#/components/schemas/LineItemOptions'}
      metadata: {$ref: '#/components/schemas/Metadata'}
  - target: $.components.schemas.LineItem.properties['unit_price', 'subtotal']['$ref']
    remove: true
  - target: $.components.schemas.LineItem.properties['unit_price', 'subtotal']
    update: {description: is nil where no price is known., type: object, nullable: true, x-go-type: Money}
  - target: $.components.schemas.AddOperation.properties.operation_id['$ref']
    remove: true
  - target: $.components.schemas.AddOperation.properties.operation_id
    update: {description: is a UUID under which the operation counts once., type: string}
  - target: $.components.schemas.Problem.properties.type['$ref']
    remove: true
  - target: $.components.schemas.Problem.properties.type
    update: {description: 'is what programs compare, such as /problems/cart-not-found.', type: string}
  - target: $.components.schemas['SetOperation', 'DecrementOperation', 'RemoveOperation', 'ClearOperation']
    remove: true
  - target: $.components.schemas['LineMoney', 'MetadataInput', 'OptionsInput', 'OperationID', 'ProblemType']
    remove: true
  # What is different in Go.
  - target: $.paths['/v1/carts/{cart_id}/events'].get
    update:
      description: |
        The raw server-sent events; most programs want [Session.Follow]. Who reads them from FollowCart sets Session.Context to
        the id of each event that is shown. FollowCartWithResponse returns only when the stream has ended.
  - target: $.components.schemas.CartPatch
    update:
      description: leaves what is nil as it is; [Null] and [NullMetadata] delete.
