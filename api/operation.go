package api

import (
	"net/http"

	"cartd/api/overload"
	"cartd/internal/base/wire"
)

// endpoint is a row of [endpoints]. It has an operation's handler, and everything that middleware needs to know about it.
type endpoint struct {
	method, pattern string
	handle          handler

	audience audience
	action   action // if not empty, each use of an API key is recorded under this name
	waitsFor dependencies
	body     bodyKind
	response responseKind
	stores   stored // what it charges to the daily quotas
	ofMyCart bool   // it goes to the owners of the customer's cart; otherwise to those of the cart in its path, if any

	priority overload.Priority // under overload, if it is not the usual one; see priorityFor

	// since is the wire version that all nodes must support. It is 0 for the routes of guest carts, which a node serves even
	// before it knows the others.
	since uint64

	// ownerSince is the wire version that an owner needs to be sent the request. If no owner has it, the node serves the request itself.
	ownerSince uint64
}

// dependencies is the set of slow systems that a request may wait for, in addition to the carts.
type dependencies uint8

const (
	theLedger   dependencies = 1 << iota
	theShop                  // its catalog and quote endpoints, to quote a cart or to check a checkout again
	theCatalog               // to price an add
	thePayments              // the shop's payment endpoint
)

// bodyKind says how an endpoint treats a request body.
type bodyKind uint8

const (
	noBody bodyKind = iota // it is ignored
	jsonBody
	optionalBody // JSON, or a placeholder such as null, which counts as no body
)

// stored says what an endpoint stores besides its request body.
type stored uint8

const (
	onlyBody stored = iota
	newCart
	pathValue
	copyOfCart  // if it responds with 201
	onlyAttempt // a payment attempt, which has a quota of its own; the body is not stored
	nothing     // not even the body
)

// endpointsByPattern is filled by init, because the handlers in [endpoints] refer to it.
var endpointsByPattern = make(map[string][]endpoint)

func init() {
	for _, e := range endpoints {
		endpointsByPattern[e.pattern] = append(endpointsByPattern[e.pattern], e)
	}
	for _, e := range agentEndpoints {
		e.audience, e.since = everyone, wire.Base
		endpointsByPattern[e.pattern] = append(endpointsByPattern[e.pattern], e)
	}
}

// unlisted stands in for a route without a row. It admits nobody.
var unlisted endpoint

// endpointOf returns the row of the route that r has matched.
func endpointOf(r *http.Request) *endpoint {
	method := r.Method
	if method == http.MethodHead {
		method = http.MethodGet
	}
	rows := endpointsByPattern[r.Pattern]
	for i := range rows {
		if rows[i].method == method {
			return &rows[i]
		}
	}
	return &unlisted
}

func (e *endpoint) needs(d dependencies) bool { return e.waitsFor&d != 0 }
