# Changes to openapi.yaml for NSwag's C# generator. docs/own-client.md shows how to apply them.
overlay: 1.0.0
info:
  title: Adjustments for a C# client
  version: v1
actions:
  # NSwag cannot generate a oneOf, so Operation is one class. It has the fields of AddOperation, which cover all types.
  - target: $.components.schemas.Operation.oneOf
    remove: true
  - target: $.components.schemas.Operation.discriminator
    remove: true
  - target: $.components.schemas.Operation
    update:
      additionalProperties: false
      required: [type]
      properties:
        type: {$ref: '#/components/schemas/OperationType'}
        operation_id: {$ref: '#/components/schemas/OperationID'}
        line_item_id: {type: string, nullable: true}
        sku: {type: string, nullable: true}
        options: {$ref: '#/components/schemas/OptionsInput'}
        quantity: {type: integer, nullable: true}
        unit_price: {$ref: '#/components/schemas/Price'}
        adjustable: {$ref: '#/components/schemas/Adjustable'}
        hold_price: {$ref: '#/components/schemas/HoldPrice'}
        title: {type: string, nullable: true}
        image_url: {type: string, nullable: true}
        metadata: {$ref: '#/components/schemas/MetadataInput'}
  # Later releases can add problem types, which a C# enum would fail to parse.
  - target: $.components.schemas.ProblemType.enum
    remove: true
