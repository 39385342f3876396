# What the generator does not see of openapi.yaml.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: What the generated code leaves to the handlers
  version: v1
actions:
  # Handlers read headers and queries themselves: the generated binding goes through reflection, at each request.
  - target: $.paths.*.*.parameters
    remove: true
  - target: $.components.parameters[?(@.in != 'path')]
    remove: true
  # A shared response would become one more type, equal to Cart or Problem.
  - target: $.paths.*.*.responses.*
    remove: true
  - target: $.components.responses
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
