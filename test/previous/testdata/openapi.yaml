# The sample that TestOpenAPIComparison changes.
openapi: 3.0.3
info: {title: Sample, version: '1'}
paths:
  /carts:
    post:
      requestBody:
        content:
          application/json:
            schema: {type: object, properties: {kind: {type: string, enum: [add, set], default: add}}}
      responses:
        '200':
          description: The cart.
          headers:
            Cart-Erasure: {$ref: '#/components/headers/Outcome'}
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Cart'}
            text/event-stream:
              schema: {type: string}
              x-itemSchema: {type: object, properties: {event: {type: string, enum: [updated]}}}
x-webhooks:
  quote:
    post:
      requestBody:
        content:
          application/json:
            schema: {type: object, properties: {purpose: {type: string, enum: [display]}}}
      responses:
        '200':
          description: The quote.
          content:
            application/json:
              schema: {type: object, properties: {adjustment: {type: string, enum: [tax, fee]}}}
components:
  headers:
    Outcome:
      schema: {type: string, enum: [erased]}
  schemas:
    Cart:
      type: object
      required: [total]
      properties:
        total: {type: integer}
        note: {type: string}
        legacy: {type: string, deprecated: true}
        state: {type: string, enum: [open]}
        problem: {type: string, enum: [/problems/a]}
        result: {oneOf: [{type: string}, {type: integer}]}
