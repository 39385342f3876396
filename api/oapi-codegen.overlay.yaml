# What the generator does not see of openapi.yaml.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: What the generated code leaves to the handlers
  version: v1
actions:
  # Handlers read headers themselves: the generated binding goes through reflection, at each request.
  - target: $.paths.*.*.parameters
    remove: true
  - target: $.components.parameters[?(@.in == 'header')]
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
  # Programs use the type of a problem as a string.
  - target: $.components.schemas.ProblemType.enum
    remove: true
