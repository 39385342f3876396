# yaml-language-server: $schema=https://raw.githubusercontent.com/oapi-codegen/oapi-codegen/HEAD/configuration-schema.json
package: api
output: openapi.gen.go
generate:
  models: true
  chi-server: true
compatibility:
  always-prefix-enum-values: true
output-options:
  # The schemas are for clients, too; the generated server refers to few of them.
  skip-prune: true
  skip-enum-validate: true
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [SKU]
  prefer-skip-optional-pointer-on-container-types: true
  exclude-schemas: [AddOperation, SetOperation, DecrementOperation, RemoveOperation, ClearOperation, CartEvent, CartShownEvent, CartExpiredEvent, CartMergedEvent]
  overlay:
    path: oapi-codegen.overlay.yaml
