package ucp

import (
	"maps"
	"strings"
)

// The input schemas of the MCP tools. They have no $ref, and list every field that UCP defines, because a strict client rejects
// the others.
var (
	text      = object{"type": "string"}
	anyObject = object{"type": "object"}

	profileSchema = described(text, "The URL of the agent's UCP profile. It is not fetched. If you have none, send https://agent.example/profile.")
	unitSchema    = described(anyObject, "Leave it out. The shop sells whole items, and rejects a weight, length or volume.")

	metaSchema = objectOf(object{
		"ucp-agent":       objectOf(object{"profile": profileSchema}, "profile"),
		"idempotency-key": described(text, "A unique key, such as a UUID, that makes a retry safe."),
	}, "ucp-agent")

	contextSchema = objectOf(object{
		"currency": described(text, "The preferred ISO 4217 currency."), "language": text, "intent": text, "address_country": text,
		"address_region": text, "postal_code": text, "eligibility": listOf(text),
	})
	sharedFields = object{"context": contextSchema, "signals": anyObject, "attribution": anyObject}

	lineSchema = objectOf(object{
		"id":        described(text, "The line's id in an earlier response, if it has one."),
		"item":      objectOf(object{"id": described(text, "The product's id, which is its SKU."), "quantity_unit": unitSchema}, "id"),
		"quantity":  object{"type": "integer", "minimum": 1, "description": "The number of items: 1 for one pack of 250 g."},
		"parent_id": text,
	}, "item", "quantity")
	cartFields = object{
		"line_items": object{"type": "array", "items": lineSchema, "maxItems": MaxLines},
		"buyer":      described(anyObject, "Ignored. The shopper enters these details on the shop's page."),
		"id":         described(text, "Ignored."),
	}

	filtersSchema = described(anyObject, "Ignored.")
	searchFields  = object{
		"query": text, "filters": filtersSchema,
		"pagination": objectOf(object{"cursor": text, "limit": object{"type": "integer", "minimum": 1, "default": defaultPage}}),
	}
	lookupFields  = object{"ids": object{"type": "array", "items": text, "minItems": 1, "maxItems": maxIDs}, "filters": filtersSchema}
	productFields = object{"id": text, "selected": listOf(anyObject), "preferences": listOf(text), "filters": filtersSchema}
)

// aboutAmounts ends each tool's description, because an assistant may see only one tool.
const aboutAmounts = "Amounts are in minor units of their currency: 1400 means 14.00 in EUR, and 1400 in JPY."

func objectOf(properties object, required ...string) object {
	schema := object{"type": "object", "properties": properties}
	if len(required) > 0 {
		schema["required"] = required
	}
	return schema
}

func listOf(items object) object { return object{"type": "array", "items": items} }

func described(schema object, description string) object {
	schema = maps.Clone(schema)
	schema["description"] = description
	return schema
}

func (o *Operation) takesID() bool { return strings.HasPrefix(o.Path, CartPath) }

// definition returns the entry for o in the response to tools/list.
func (o *Operation) definition() object {
	arguments, required := object{"meta": metaSchema}, []string{"meta"}
	if o.takesID() {
		arguments["id"] = described(text, "The cart's id.")
		required = append(required, "id")
	}
	if o.argument != "" {
		fields := maps.Clone(sharedFields)
		maps.Copy(fields, o.fields)
		arguments[o.argument] = objectOf(fields, o.required...)
		required = append(required, o.argument)
	}
	return object{
		"name": o.tool, "description": o.description + " " + aboutAmounts, "inputSchema": objectOf(arguments, required...),
		"annotations": object{"readOnlyHint": o.readOnly},
	}
}
