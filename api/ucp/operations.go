package ucp

import (
	"context"
	"net/http"
	"slices"
)

// Releases lists the releases of UCP that nodes serve, newest first. A release is never removed.
var Releases = []string{"2026-08-25", "2026-04-08"}

// The capabilities.
const (
	cartCapability   = "dev.ucp.shopping.cart"
	searchCapability = "dev.ucp.shopping.catalog.search"
	lookupCapability = "dev.ucp.shopping.catalog.lookup"
)

type object = map[string]any

// Operation is a REST route and its MCP tool.
type Operation struct {
	Method string
	Path   string // after the release's base; {id} stands for a cart

	tool, description string
	capability        string
	argument          string // the tool's argument that is the REST body, if any
	fields            object // the JSON schemas of that argument's own fields
	required          []string
	readOnly          bool // it changes no lines and ends no access
	run               func(*Service, context.Context, *Call) (any, error)
}

// CartPath is the path of a cart after the release's base.
const CartPath = "/carts/{id}"

// The operations.
var (
	CreateCart = &Operation{
		Method: http.MethodPost, Path: "/carts", capability: cartCapability, run: (*Service).create,
		tool: "create_cart", argument: "cart", fields: cartFields, required: []string{"line_items"},
		description: "Create a cart. Give its continue_url to the shopper, who pays on the shop's page.",
	}
	GetCart = &Operation{
		Method: http.MethodGet, Path: CartPath, capability: cartCapability, run: (*Service).get,
		tool: "get_cart", readOnly: true, description: "Get a cart, including the shopper's changes.",
	}
	UpdateCart = &Operation{
		Method: http.MethodPut, Path: CartPath, capability: cartCapability, run: (*Service).update,
		tool: "update_cart", argument: "cart", fields: cartFields, required: []string{"line_items"},
		description: "Replace a cart's lines. Send all lines that it should have. Changes that the shopper has made since your " +
			"last call are kept, and reported as changed_by_shopper.",
	}
	CancelCart = &Operation{
		Method: http.MethodPost, Path: CartPath + "/cancel", capability: cartCapability, run: (*Service).cancel,
		tool: "cancel_cart", description: "End your access to a cart. It requires an idempotency-key in meta.",
	}
	SearchCatalog = &Operation{
		Method: http.MethodPost, Path: "/catalog/search", capability: searchCapability, run: (*Service).search,
		tool: "search_catalog", readOnly: true, argument: "catalog", fields: searchFields,
		description: "Find the products whose title or SKU contains every word of a query. An empty query lists all products.",
	}
	LookupCatalog = &Operation{
		Method: http.MethodPost, Path: "/catalog/lookup", capability: lookupCapability, run: (*Service).lookup,
		tool: "lookup_catalog", readOnly: true, argument: "catalog", fields: lookupFields, required: []string{"ids"},
		description: "Get several products by their ids.",
	}
	GetProduct = &Operation{
		Method: http.MethodPost, Path: "/catalog/product", capability: lookupCapability, run: (*Service).product,
		tool: "get_product", readOnly: true, argument: "catalog", fields: productFields, required: []string{"id"},
		description: "Get one product by its id.",
	}
)

// Operations returns the operations that s offers.
func (s *Service) Operations() []*Operation {
	all := []*Operation{CreateCart, GetCart, UpdateCart, CancelCart}
	if s.catalog != nil {
		all = append(all, SearchCatalog, LookupCatalog, GetProduct)
	}
	return all
}

// Base returns the path under which a release is served.
func Base(release string) string { return "/ucp/" + release }

// envelope is the member ucp of a response.
type envelope struct {
	Version      string                  `json:"version"`
	Status       string                  `json:"status"`
	Capabilities map[string][1]versioned `json:"capabilities"`
}

type versioned struct {
	Version string `json:"version"`
}

func envelopeOf(c *Call) envelope {
	return envelope{c.Release, "success", map[string][1]versioned{c.Operation.capability: {{c.Release}}}}
}

// Profile returns the business profile of a release. An empty release stands for the newest, with links to the others.
func (s *Service) Profile(release string) []byte {
	profile := object{"payment_handlers": object{}}
	if release == "" {
		release = Releases[0]
		older := object{}
		for _, r := range Releases[1:] {
			older[r] = s.url + Base(r) + "/profile"
		}
		profile["supported_versions"] = older
	}
	site := "https://ucp.dev/" + release
	service := func(transport, schema, path string) object {
		return object{
			"version": release, "spec": site + "/specification/overview", "schema": site + "/services/shopping/" + schema,
			"transport": transport, "endpoint": s.url + Base(release) + path,
		}
	}
	specs := site + "/specification/shopping/"
	if release == "2026-04-08" {
		specs = site + "/specification/"
	}
	capability := func(spec, schema string) []object {
		return []object{{"version": release, "spec": specs + spec, "schema": site + "/schemas/shopping/" + schema}}
	}
	capabilities := object{cartCapability: capability("cart", "cart.json")}
	if slices.Contains(s.Operations(), SearchCatalog) {
		capabilities[searchCapability] = capability("catalog/search", "catalog_search.json")
		capabilities[lookupCapability] = capability("catalog/lookup", "catalog_lookup.json")
	}
	profile["version"] = release
	profile["capabilities"] = capabilities
	profile["services"] = object{
		"dev.ucp.shopping": []object{service("rest", "rest.openapi.json", ""), service("mcp", "mcp.openrpc.json", "/mcp")},
	}
	return encode(object{"ucp": profile})
}
