package api

import (
	"bytes"
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"cartd/cart/rules"
	"cartd/internal/base/wire"
)

// addition is an API feature that earlier releases do not support. An older node would either reject a request that
// uses it with a client error, which clients do not retry, or ignore its effects.
type addition struct {
	wire uint64                   // the first wire version that supports the feature
	asks func(*http.Request) bool // reports whether a request uses the feature; may inspect the buffered body
	// localOnly means that only the node that handles the request must support the feature, so the request need not
	// wait until all nodes are upgraded.
	localOnly bool
}

// additions lists the headers and values that were added after version 0.1.0. Routes, fields and parameters are in
// [endpoints].
var additions = []addition{
	// A client cannot choose the format of its context, and may still hold one from before a node was rolled back.
	{wire: rules.WireCheckpoints, localOnly: true, asks: func(r *http.Request) bool {
		return rules.NamesCheckpoints(r.Header.Get("Cart-Context")) || rules.NamesCheckpoints(r.Header.Get("Last-Event-Id"))
	}},
	{wire: rules.WireSelling, localOnly: true, asks: func(r *http.Request) bool {
		return rules.IsDated(r.Header.Get("Cart-Context")) || rules.IsDated(r.Header.Get("Last-Event-Id"))
	}},
	{wire: rules.WireRules, localOnly: true, asks: needsNewRules},
	{wire: rules.WireCustomers, asks: namesCustomer},
	{wire: rules.WireCustomers, asks: namesRegions},
	{wire: rules.WireSelling, asks: usesShopperScheme},
	{wire: wire.Zones, localOnly: true, asks: namesZones},
}

func namesRegions(r *http.Request) bool {
	return !isRead(r) && strings.Contains(r.Header.Get("Cart-Durability"), "regions=")
}

// rejectUntilUpgraded is middleware that responds with 503 upgrade-pending if a request uses a feature that some nodes
// do not support yet.
func (s *Server) rejectUntilUpgraded(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if needed := wireOfAll(r); needed > 0 && !s.service.AllKnow(needed) {
			s.fail(w, r, &problem{
				kind:   upgradePending,
				detail: "this request uses a feature that some nodes do not support yet, so nothing was changed; retry after the upgrade",
			})
			return
		}
		next.ServeHTTP(w, r)
	})
}

// wireOfAll returns the wire version that all nodes must support for r, or 0.
func wireOfAll(r *http.Request) uint64 {
	e := endpointOf(r)
	needed := e.since
	for _, a := range additions {
		if !a.localOnly && a.asks(r) {
			needed = max(needed, a.wire)
		}
	}
	for _, f := range e.fields {
		if !f.localOnly && f.inBody(r) {
			needed = max(needed, f.since)
		}
	}
	for _, p := range e.parameters {
		if !p.localOnly && p.inQuery(r) {
			needed = max(needed, p.since)
		}
	}
	return needed
}

// ledgerSince is the wire version that a node must support to use the ledger. Older nodes erase a paid order's address before
// the shop has it, and keep only the latest payment's reference.
const ledgerSince = wire.Orders

// needsLaterOwner reports whether r uses a feature that a node of the given wire version cannot handle.
func needsLaterOwner(r *http.Request, version uint64) bool {
	e := endpointOf(r)
	outdatedLedger := e.needs(theLedger) && version < ledgerSince
	if outdatedLedger || version < max(e.since, e.ownerSince) {
		return true
	}
	return slices.ContainsFunc(additions, func(a addition) bool { return version < a.wire && a.asks(r) }) ||
		slices.ContainsFunc(e.fields, func(f newInput) bool { return version < f.since && f.inBody(r) }) ||
		slices.ContainsFunc(e.parameters, func(p newInput) bool { return version < p.since && p.inQuery(r) })
}

func (in newInput) inBody(r *http.Request) bool { return hasField(r, in.list, in.names...) }

func (in newInput) inQuery(r *http.Request) bool {
	return slices.ContainsFunc(in.names, r.URL.Query().Has)
}

// ownerSupports reports whether owner supports every feature that r uses, so that r can be forwarded to it.
func (s *Server) ownerSupports(owner Owner, r *http.Request) bool {
	writesToRegions := s.durability.Regions() != 0 && !isRead(r)
	if owner.Wire() < rules.WireCustomers && writesToRegions {
		return false // the owner cannot honor this node's multi-region default, which also applies during an upgrade
	}
	writesToZones := s.durability.NeedsZones() && !isRead(r)
	if owner.Wire() < wire.Zones && writesToZones {
		return false
	}
	if owner.Wire() < rules.WireSelling && s.catalogWait(r) > 0 {
		return false // the owner would not ask the shop's catalog
	}
	return !needsLaterOwner(r, owner.Wire())
}

// Limits of version 0.1.0.
const (
	firstMaxQuantity    = 9999
	firstMaxOptionValue = 128
	firstMaxMembers     = 80 // keys in a metadata patch
)

// needsNewRules reports whether a 0.1.0 node might reject r's values or store them without normalizing
// them. A false positive is harmless: the request is then handled by a node that does not own the cart.
func needsNewRules(r *http.Request) bool {
	if _, code, ok := strings.Cut(r.URL.Path, "/discount-codes/"); ok {
		return code != rules.CanonicalSKU(code)
	}
	a, ok := r.Body.(*bufferedBody)
	if !ok {
		return false
	}
	var body any
	if json.Unmarshal([]byte(strings.TrimPrefix(a.String(), "\ufeff")), &body) != nil {
		return false // all releases reject malformed JSON
	}
	return isNewValue(r.Method, "", body)
}

// isNewValue applies the test of needsNewRules to the decoded JSON value of the named field, recursively.
func isNewValue(method, field string, value any) bool {
	switch v := value.(type) {
	case nil:
		return method == http.MethodPost
	case float64:
		return field != "amount" && math.Abs(v) > firstMaxQuantity
	case string:
		return isNewText(field, v)
	case []any:
		return slices.ContainsFunc(v, func(element any) bool { return isNewValue(method, field, element) })
	case map[string]any:
		for name, member := range v {
			if field == "options" || field == "metadata" {
				name = field
			}
			if isNewValue(method, name, member) {
				return true
			}
		}
		described := v["unit_price"] != nil || v["title"] != nil || v["image_url"] != nil || v["metadata"] != nil
		describedRemoval := described && v["type"] == "set" && v["quantity"] == 0.0
		return len(v) > firstMaxMembers || describedRemoval
	}
	return false
}

func isNewText(field, text string) bool {
	switch {
	case field == "sku", field == "email":
		return text == "" || text != rules.CanonicalSKU(text)
	case field == "options" && len(text) > firstMaxOptionValue:
		return true
	}
	return strings.ContainsFunc(text, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control) })
}

// hasField reports whether r's body is an object with one of the named fields. If list is not empty, it inspects the
// elements of that field instead.
func hasField(r *http.Request, list string, names ...string) bool {
	a, ok := r.Body.(*bufferedBody)
	if !ok || !mayHaveField(a.Bytes(), names) {
		return false
	}
	type object = map[string]json.RawMessage
	objects := make([]object, 1)
	err := json.Unmarshal(bytes.TrimPrefix(a.Bytes(), []byte("\ufeff")), &objects[0])
	if elements := objects[0][list]; err == nil && list != "" {
		objects = nil
		err = json.Unmarshal(elements, &objects)
	}
	if err != nil {
		return false // all releases reject such a body
	}
	for _, o := range objects {
		for name := range o {
			if slices.Contains(names, name) {
				return true
			}
		}
	}
	return false
}

// mayHaveField rules out almost all bodies without parsing them, so that plain writes do not pay for hasField. A name
// can be present only as a quoted word, or with a lowercase letter or underscore escaped.
func mayHaveField(body []byte, names []string) bool {
	for _, name := range names {
		if bytes.Contains(body, []byte(`"`+name+`"`)) {
			return true
		}
	}
	if bytes.IndexByte(body, '\\') < 0 {
		return false
	}
	return bytes.Contains(body, []byte(`\u005`)) || bytes.Contains(body, []byte(`\u006`)) || bytes.Contains(body, []byte(`\u007`))
}
