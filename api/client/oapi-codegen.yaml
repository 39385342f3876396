# yaml-language-server: $schema=https://raw.githubusercontent.com/oapi-codegen/oapi-codegen/HEAD/configuration-schema.json
package: client
output: client.gen.go
generate:
  models: true
  client: true
compatibility:
  always-prefix-enum-values: true
output-options:
  skip-prune: true
  skip-enum-validate: true
  skip-response-body-getters: true
  skip-client-response-content-type: true
  name-normalizer: ToCamelCaseWithInitialisms
  additional-initialisms: [SKU]
  prefer-skip-optional-pointer-on-container-types: true
  exclude-schemas: [AddOperation, SetOperation, DecrementOperation, RemoveOperation, ClearOperation, CartEvent, CartShownEvent, CartExpiredEvent, CartMergedEvent]
  overlay:
    path: oapi-codegen.overlay.yaml
