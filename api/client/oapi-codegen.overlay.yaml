# What the generator does not see of openapi.yaml.
overlay: 1.0.0
x-speakeasy-jsonpath: rfc9535
info:
  title: What the generated client leaves to Session and Header
  version: v1
actions:
  # Session sends headers and keeps what comes back in them. Who wants another one gives it with Header.
  - target: $.paths.*.*.parameters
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
  # Programs use the type of a problem as a string.
  - target: $.components.schemas.ProblemType.enum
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
