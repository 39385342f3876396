package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"cartd/api/ucp"
	"cartd/cart/checkout"
	"cartd/cart/rules"
	"cartd/cart/store"
)

// forwardedClientHeader tells the owner of a forwarded request which client sent it. Owners only log the address, because
// the forwarding node has applied the limits.
const forwardedClientHeader = "Cart-Client-Address"

// Forwarder routes requests to the nodes that own a cart.
type Forwarder interface {
	// Forward calls try with each owner of the cart in order of preference, until try returns true. If this node is an
	// owner, it does not call try. It returns true if this node should handle the request itself, because it is an
	// owner or because no owner responded.
	//
	// If stream is true, each owner must support very many concurrent requests with long-lived responses.
	Forward(id rules.ID, stream bool, try func(Owner) (responded bool)) (here bool)

	// MakesCarts reports whether this node can create carts. If it cannot, the request is forwarded to another node.
	MakesCarts() bool
}

// Owner sends requests to one node that owns a cart. RoundTrip fills in the host of the request's URL.
type Owner interface {
	http.RoundTripper

	// Wire returns the highest wire version that the node supports.
	Wire() uint64
}

// responseKind says what a forwarded request responds with.
type responseKind uint8

const (
	singleResponse responseKind = iota
	streamedResponse
)

// forward returns middleware that forwards a request to an owner of its cart. It calls the next handler if this node is
// an owner or no owner responds.
func (s *Server) forward(kind responseKind) middleware {
	stream := kind == streamedResponse
	try := (*relay).try
	if stream {
		try = (*relay).stream
	}
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			id, ok := s.destination(w, r)
			if !ok {
				next.ServeHTTP(w, r)
				return
			}
			// A request that waits for the shop has a long timeout. It is sent like a stream, whose connection detects a hung owner.
			longLived := stream || s.shopWait(r) > 0
			var y *relay
			here := s.forwarder.Forward(id, longLived, func(owner Owner) bool {
				if !ownerSupports(owner, r) {
					return false
				}
				if y == nil {
					y = s.relay(w, r)
				}
				return try(y, owner)
			})
			switch {
			case !here:
			case y == nil:
				next.ServeHTTP(w, r)
			default: // an owner may have applied the request, so reuse its idempotency key and the remaining time
				ctx, cancel := context.WithDeadline(r.Context(), y.localDeadline())
				defer cancel()
				next.ServeHTTP(w, y.localRequest(ctx))
			}
		})
	}
}

// destination returns the cart whose owners should handle r. ok is false if any node can handle it.
func (s *Server) destination(w http.ResponseWriter, r *http.Request) (id rules.ID, ok bool) {
	switch named := cartIDOf(r); {
	case named != "":
		id, _ = rules.ParseID(named) // a malformed ID becomes zero, as in Server.request
		return id, true
	case callerOf(w).agentCart != "":
		return ucp.ParseRef(callerOf(w).agentCart).Cart, true
	case endpointOf(r).ofMyCart:
		currency, err := currencyOf(r)
		if err == nil {
			id, err = s.service.LikelyCart(callerOf(w).customer, currency)
		}
		return id, err == nil // on error, the local handler rejects the request
	}
	if isRead(r) || s.forwarder.MakesCarts() {
		return id, false
	}
	return rules.NewID(), true // this node cannot create events, so a random ID selects another node
}

// relay holds the state of one forwarded request across its attempts at different owners.
type relay struct {
	server       *Server
	w            http.ResponseWriter
	in           *http.Request
	header       http.Header // request headers to send to owners
	body         []byte
	generatedKey bool // this node generated the Idempotency-Key
	usesDefault  bool // this node added its own default as the Cart-Durability
	tries        int
	final        bool // no further owner may be tried
	err          error
	deadline     time.Time
}

// relay prepares r for forwarding. A write without an Idempotency-Key gets a generated key, so that it is applied only
// once even if several owners receive it.
func (s *Server) relay(w http.ResponseWriter, r *http.Request) *relay {
	y := &relay{server: s, w: w, in: r, header: r.Header.Clone(), deadline: time.Now().Add(s.timeoutOf(r) + s.catalogWait(r))}
	removeHopByHop(y.header)
	if !callerOf(w).trusted() { // owners trust the trace context of a forwarded request
		y.header.Del("Traceparent")
		y.header.Del("Tracestate")
	}
	y.header.Del("Expect") // the body has already been read
	y.header.Set("X-Request-Id", w.Header().Get("X-Request-Id"))
	y.header[forwardedClientHeader] = []string{s.observer.clientAddr(r).String()}
	if isRead(r) {
		return y
	}
	y.usesDefault = len(y.header["Cart-Durability"]) == 0 && s.durability != store.Default
	if y.usesDefault { // the owner may have a different default
		y.header.Set("Cart-Durability", s.service.EffectiveDurability(s.durability).String())
	}
	if endpointOf(r).body != noBody {
		content, err := readBody(r)
		if err != nil {
			y.err = err
			return y
		}
		y.body = bytes.Clone(content) // the transport may read it after the pooled buffer is reused
		y.header["Content-Type"] = contentType
	}
	y.generatedKey = len(y.header["Idempotency-Key"]) == 0
	if y.generatedKey {
		y.header.Set("Idempotency-Key", rules.DrawKey())
	}
	return y
}

// request gives r the headers and body of the forwarded request, and returns r.
func (y *relay) request(r *http.Request) *http.Request {
	r.Header = y.header
	r.ContentLength = int64(len(y.body))
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(y.body)), nil }
	r.Body = http.NoBody
	if len(y.body) > 0 {
		r.Body = &bufferedBody{Buffer: *bytes.NewBuffer(y.body)}
	}
	return r
}

// localRequest returns the request to handle on this node, after no owner has responded.
func (y *relay) localRequest(ctx context.Context) *http.Request {
	r := y.request(y.in.WithContext(ctx))
	if y.usesDefault { // it must not look as if the client had named it
		r.Header = r.Header.Clone()
		r.Header.Del("Cart-Durability")
	}
	return r
}

// attemptTimeout returns how long one owner has to respond. This is normally a quarter of the request's timeout, which
// leaves time to try three owners. It is three quarters if the request waits for a database, the ledger or other
// regions, or if the database is down, because a healthy owner can then be slow.
//
// Time for the shop's endpoints is added. An owner that quotes a cart always gets all of its time, because another
// owner would only repeat the call to a slow shop.
func (y *relay) attemptTimeout() time.Duration {
	shop := y.server.shopWait(y.in)
	timeout := (y.server.timeoutOf(y.in) - shop) / 4
	durability := y.header.Get("Cart-Durability")
	extraDurability := durability != "" && durability != "default" && durability != twoZones
	asksOtherCopies := y.server.service != nil && y.server.service.Stalled() != nil
	if extraDurability || asksOtherCopies || endpointOf(y.in).needs(theLedger) || shop > 0 {
		timeout *= 3
	}
	if shop > 0 {
		return timeout + shop
	}
	return min(timeout+y.server.catalogWait(y.in), time.Until(y.deadline))
}

// localDeadline returns the deadline for handling the request on this node, after no owner has responded. A request
// that quotes a cart starts afresh, so that a failed owner is not reported as a failure of the shop.
func (y *relay) localDeadline() time.Time {
	if y.server.shopWait(y.in) > 0 {
		return time.Now().Add(y.server.timeoutOf(y.in))
	}
	return y.deadline
}

// try forwards the request to one owner and reports whether the client has been sent a response. Even a 503 is
// final, because the owner has already tried its peers and the database. The attempt fails if the connection breaks, the
// owner times out, or the owner is not configured for the request.
//
// As with local requests, a client disconnect does not cancel the attempt.
func (y *relay) try(owner http.RoundTripper) (responded bool) {
	if y.err != nil {
		y.server.fail(y.w, y.in, y.err)
		return true
	}
	if y.server.shopWait(y.in) > 0 && time.Now().After(y.deadline) { // attemptTimeout does not end these attempts
		return false
	}
	y.tries++
	ctx, cancel := context.WithCancel(context.WithoutCancel(y.in.Context()))
	defer cancel()
	timer := time.AfterFunc(y.attemptTimeout(), cancel)
	defer timer.Stop()
	response, err := y.send(ctx, owner)
	if err == nil && y.generatedKey && response.StatusCode == http.StatusTooManyRequests {
		response.Body.Close()
		response, err = y.sendKeyless(ctx, owner)
	}
	if err != nil {
		y.recordFailedAttempt(err)
	} else {
		defer response.Body.Close()
		responded = y.copyResponse(response, timer)
	}
	if !responded && y.final {
		y.server.fail(y.w, y.in, errOutcomeUnknown)
		return true
	}
	return responded
}

// send sends one copy of the request to owner.
func (y *relay) send(ctx context.Context, owner http.RoundTripper) (*http.Response, error) {
	path := &url.URL{Scheme: "https", Path: y.in.URL.Path, RawPath: y.in.URL.RawPath, RawQuery: y.in.URL.RawQuery}
	r := y.request((&http.Request{Method: y.in.Method, URL: path}).WithContext(ctx))
	return y.server.observer.send(r, routeOf(y.in), owner)
}

var errKeyQuotaFull = errors.New("the cart's idempotency key quota is full, and a previously tried owner may have applied the write")

// sendKeyless resends the request without the generated Idempotency-Key, after the owner reported that the cart's key
// quota is full. A write without a key could be applied twice, so sendKeyless fails if another owner was already tried,
// and prevents further attempts.
func (y *relay) sendKeyless(ctx context.Context, owner http.RoundTripper) (*http.Response, error) {
	y.final = true
	if y.tries > 1 {
		return nil, errKeyQuotaFull
	}
	y.header = y.header.Clone()
	y.header.Del("Idempotency-Key")
	return y.send(ctx, owner)
}

// maxRelayedSize is the maximum size of an owner's response, in bytes. It exceeds the size of any cart.
const maxRelayedSize = 64 << 20

var errTooLong = errors.New("the owner's response is too large")

// copyResponse reads an owner's entire response, sends it to the client, and reports whether it did so. Buffering lets
// another owner be tried if the response breaks off, and keeps a slow client from occupying a connection to the owner.
func (y *relay) copyResponse(response *http.Response, timer *time.Timer) (responded bool) {
	body := relayBuffers.Get().(*bytes.Buffer)
	defer func() {
		if body.Cap() <= maxPooledSize {
			body.Reset()
			relayBuffers.Put(body)
		}
	}()
	n, err := body.ReadFrom(io.LimitReader(response.Body, maxRelayedSize+1))
	problem := problemName(body.Bytes())
	switch {
	case err == nil && n > maxRelayedSize:
		err = errTooLong
	case err == nil && !timer.Stop():
		err = context.DeadlineExceeded
	case err == nil && y.isOwnerSpecific(problem):
		err = errOwnerNotConfigured
	}
	if err != nil {
		y.recordFailedAttempt(err)
		return false
	}
	if hidesLostAttempt(y.w, response.StatusCode, problem) {
		y.server.fail(y.w, y.in, errOutcomeUnknown)
		return true
	}
	if y.server.hidesKeyAsCustomer(y.w, response.StatusCode) {
		y.w.Header()["Cart-Forwarded"] = isForwarded
		y.server.fail(y.w, y.in, errKeyAsCustomer)
		return true
	}
	exchangeOf(y.w).shed = problem == overloaded.name // owners have no other limit
	y.copyHeader(response)
	y.w.Write(body.Bytes()) // an error means that the client disconnected
	return true
}

var errOwnerNotConfigured = errors.New("the owner lacks the keys or the ledger that this request needs")

// isOwnerSpecific reports whether the named problem may be caused by one owner's configuration, so that another node
// might succeed.
func (y *relay) isOwnerSpecific(problem string) bool {
	switch problem {
	case unauthorized.name:
		return callerOf(y.w).jwt != "" // this node has already verified the JWT
	case notFound.name: // the owner does not serve shopping agents yet
		return y.in.Pattern == handoffRoute || strings.HasPrefix(y.in.Pattern, agentBase)
	case string(rules.CustomersUnavailable):
		return true
	case string(checkout.Unavailable): // a slow failure means that the ledger itself is down, for every node
		timeout := y.server.timeoutOf(y.in)
		return timeout-time.Until(y.deadline) < (timeout-y.server.shopWait(y.in))/4
	}
	return false
}

// relayBuffers pools the buffers for owners' responses.
var relayBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// copyHeader sends the status and headers of an owner's response to the client.
func (y *relay) copyHeader(response *http.Response) {
	removeHopByHop(response.Header)
	if y.usesDefault {
		hideZones(response.Header)
	}
	if y.generatedKey {
		response.Header.Del("Idempotent-Replayed") // it refers to an earlier forwarding attempt, not to a client retry
	}
	h := y.w.Header()
	for name, values := range response.Header {
		if name == "Vary" { // keep any Vary: Origin that this node has set
			vary(h, values)
		} else {
			h[name] = values
		}
	}
	h["Cart-Forwarded"] = isForwarded
	y.w.WriteHeader(response.StatusCode)
}

// isForwarded is the value of Cart-Forwarded, from which a load balancer learns that this node does not own the cart.
var isForwarded = []string{"true"}

// removeHopByHop removes the headers that apply to a single connection. [RFC 9110, 7.6.1]
func removeHopByHop(h http.Header) {
	for _, list := range h["Connection"] {
		for name := range strings.SplitSeq(list, ",") {
			h.Del(strings.TrimSpace(name))
		}
	}
	for _, name := range []string{
		"Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Proxy-Connection", "Te", "Trailer",
		"Transfer-Encoding", "Upgrade",
	} {
		delete(h, name)
	}
}
