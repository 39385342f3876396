package api

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
)

// probe generates values that test one constraint of a schema and satisfy all the others.
type probe struct {
	name  string // location and constraint, such as "/options/k0 beyond maxLength"
	valid bool
	draw  func(*generator) any
}

type object = map[string]any

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// probesOf returns valid and invalid probes for each keyword of s and its nested schemas. It fails the test on an
// unsupported keyword. field is the name of the value that s describes.
func probesOf(t *testing.T, field string, s *openapi3.Schema) (all []probe) {
	add := func(name string, valid bool, draw func(*generator) any) { all = append(all, probe{name, valid, draw}) }
	fixed := func(name string, valid bool, v any) { add(" "+name, valid, func(*generator) any { return v }) }
	bound := func(keyword string, at, step int) {
		add(" at "+keyword, true, func(g *generator) any { return g.sized(s, at) })
		add(" beyond "+keyword, false, func(g *generator) any { return g.sized(s, at+step) })
	}
	within := func(place, field string, inner *openapi3.Schema, wrap func(*generator, any) any) {
		for _, p := range probesOf(t, field, inner) {
			add(place+p.name, p.valid, func(g *generator) any { return wrap(g, p.draw(g)) })
		}
	}
	var keywords object
	if text, err := json.Marshal(s); err != nil || json.Unmarshal(text, &keywords) != nil {
		t.Fatalf("cannot read the schema of %s: %v", field, err)
	}
	for _, keyword := range sortedKeys(keywords) {
		switch keyword {
		case "description", "example", "default", "discriminator", "x-go-type", "x-go-name", "x-go-type-skip-optional-pointer":
		case "nullable": // covered by "type"
		case "type":
			add(" of its type", true, func(g *generator) any { return g.value(field, s) })
			fixed("of another type", false, 1.5)
			fixed("null", s.Nullable, nil)
		case "enum":
			for _, v := range s.Enum {
				fixed(fmt.Sprint(v), true, v)
			}
			fixed("not in enum", false, "other")
		case "pattern", "format":
			fixed("against "+keyword, false, " ")
		case "minimum", "minLength", "minItems", "minProperties":
			bound(keyword, int(keywords[keyword].(float64)), -1)
		case "maximum", "maxLength", "maxItems", "maxProperties":
			bound(keyword, int(keywords[keyword].(float64)), +1)
		case "required":
			for _, name := range s.Required {
				add(" without "+name, false, func(g *generator) any { o := g.complete(s, object{}); delete(o, name); return o })
			}
		case "not":
			add(" with mutually exclusive fields", false, func(g *generator) any { return g.fill(s, object{}, s.Not.Value.Required...) })
		case "properties":
			for _, name := range sortedKeys(s.Properties) {
				within("/"+name, name, s.Properties[name].Value, func(g *generator, v any) any { return g.complete(s, object{name: v}) })
			}
		case "additionalProperties":
			if inner := s.AdditionalProperties.Schema; inner != nil {
				within("/k0", "", inner.Value, func(_ *generator, v any) any { return object{"k0": v} })
			} else {
				add(" with an unknown field", false, func(g *generator) any { return g.complete(s, object{"colour": "red"}) })
			}
		case "items":
			within("/1", "", s.Items.Value, func(g *generator, v any) any { return []any{g.value("", s.Items.Value), v} })
		case "oneOf":
			for _, variant := range s.OneOf {
				for _, p := range probesOf(t, field, variant.Value) {
					add(p.name+" in "+variant.Ref, p.valid, p.draw)
				}
			}
		default:
			t.Fatalf("no probe for the keyword %s of %s", keyword, field)
		}
	}
	return all
}

// generator generates random values that satisfy a schema.
type generator struct {
	*rand.Rand
	known map[string]string // server-issued values by field name: IDs, ETags and contexts
	plain bool              // omit optional fields, so that a new cart accepts the request
}

func (g *generator) maybe() bool { return !g.plain && g.IntN(3) == 0 }

func (g *generator) pick(n int) int {
	if g.plain {
		return 0
	}
	return g.IntN(n)
}

func (g *generator) value(field string, s *openapi3.Schema) any {
	switch {
	case field == "line_item_id" && g.maybe():
		return base64.RawURLEncoding.EncodeToString([]byte("never in a cart!"))
	case field == "sku" && g.plain: // a unique SKU gets its own line
		return fmt.Sprint(g.Uint64())
	case field == "attempt":
		return 1.0
	case field == "cursor": // only the empty cursor is valid with all filters
		return ""
	case s.Type.Is("boolean"):
		return g.maybe()
	case g.known[field] != "":
		return g.known[field]
	case s.Format == "uuid", field == "Idempotency-Key":
		return fmt.Sprintf("%08X-0000-4000-8000-%012x", g.Uint32(), g.Uint32())
	case len(s.OneOf) > 0:
		return g.value(field, s.OneOf[g.pick(len(s.OneOf))].Value)
	case g.plain && slices.Contains(s.Enum, "fee"): // unlike a discount, a fee may have any amount
		return "fee"
	case len(s.Enum) > 0:
		return s.Enum[g.pick(len(s.Enum))]
	case len(s.Properties) > 0:
		return g.complete(s, object{})
	case s.Type.Is("string") && s.Example != nil:
		return s.Example
	}
	return g.sized(s, 1+g.pick(3))
}

// sized returns n for an integer schema, and otherwise a string, array or object of length n.
func (g *generator) sized(s *openapi3.Schema, n int) any {
	switch {
	case s.Type.Is("integer"):
		return float64(n)
	case s.Type.Is("string"):
		example, _ := s.Example.(string)
		return (example + strings.Repeat("x", n))[:n]
	case s.Type.Is("array"):
		list := make([]any, n)
		for i := range list {
			list[i] = g.value("", s.Items.Value)
		}
		return list
	case len(s.Properties) > 0:
		names := slices.DeleteFunc(sortedKeys(s.Properties), func(name string) bool { return slices.Contains(priceFlags, name) })
		return g.fill(s, object{}, names[:n]...)
	}
	o := object{}
	for i := range n {
		o["k"+strconv.Itoa(i)] = g.value("", s.AdditionalProperties.Schema.Value)
	}
	return o
}

// excluded maps a field to the fields that cannot be combined with it.
var excluded = map[string][]string{
	"sku": {"line_item_id"}, "options": {"line_item_id"}, "line_item_id": {"sku", "options"},
	"quantity": {"quantity_delta"}, "quantity_delta": {"quantity"},
}

// priceFlags are the fields that need a unit_price. The document states this only in prose.
var priceFlags = []string{"adjustable", "hold_price"}

// complete adds all required fields and a random choice of optional fields to o.
func (g *generator) complete(s *openapi3.Schema, o object) object {
	present := func(name string) bool {
		v, has := o[name]
		return has && (v != nil || !s.Properties[name].Value.Nullable)
	}
	if o["type"] == "discount" && !present("amount") { // the document states its sign only in prose
		o["amount"] = object{"amount": -1.0, "currency": "EUR"}
	}
	g.fill(s, o, s.Required...)
	for _, name := range sortedKeys(s.Properties) {
		// An operation needs either sku or line_item_id. The document states this only in prose.
		sku, said := o["sku"]
		needed := name == "sku" || name == "line_item_id" && said && sku == nil || len(o) < int(s.MinProps)
		if (needed || g.maybe()) && !slices.ContainsFunc(excluded[name], present) {
			g.fill(s, o, name)
		}
	}
	// A line patch needs more than a null quantity. The document states this only in prose.
	isLinePatch := s.Properties["quantity_delta"] != nil
	if isLinePatch && !slices.ContainsFunc(sortedKeys(s.Properties), present) {
		g.fill(s, o, "metadata")
	}
	for _, flag := range priceFlags {
		if price, said := o["unit_price"]; said && price == nil && present(flag) {
			delete(o, flag)
		} else if _, flagged := o[flag]; flagged {
			g.fill(s, o, "unit_price")
		}
	}
	return o
}

// fill generates a value for each named field that o lacks.
func (g *generator) fill(s *openapi3.Schema, o object, names ...string) object {
	for _, name := range names {
		if _, has := o[name]; !has {
			o[name] = g.value(name, s.Properties[name].Value)
		}
	}
	return o
}
