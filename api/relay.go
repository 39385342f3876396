package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// Forwarder finds the nodes that own a cart.
type Forwarder interface {
	// Forward calls try with one owner of a cart after the other, the best first, until one has answered, and not at
	// all where this node is an owner. It returns true when this node is to answer itself: it is an owner, or none
	// has answered. An owner fills in the host of the URL. With stream it takes very many requests at once, whose
	// answers do not end.
	Forward(id cart.ID, stream bool, try func(owner http.RoundTripper) (answered bool)) (here bool)
}

// CartMaker is a [Forwarder] whose node cannot always make carts.
type CartMaker interface {
	// MakesCarts reports whether this node makes carts itself. Else any owner of the new one does.
	MakesCarts() bool
}

// passOn returns what has an owner of its cart answer a request, or next where that is this node. With stream the
// answer does not end.
func (s *Server) forward(stream bool) MiddlewareFunc {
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
			var y *relay
			here := s.forwarder.Forward(id, stream, func(owner http.RoundTripper) bool {
				if !s.ownerSupports(owner, r) {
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
			default: // an owner may have got it, and has less time left than at first
				ctx, cancel := context.WithDeadline(r.Context(), y.deadline)
				defer cancel()
				next.ServeHTTP(w, y.request(r.WithContext(ctx)))
			}
		})
	}
}

// destination returns the cart whose owners are to answer a request, or false where any node will do.
func (s *Server) destination(w http.ResponseWriter, r *http.Request) (id cart.ID, ok bool) {
	switch named := cartIDOf(r); {
	case named != "":
		id, _ = cart.ParseID(named) // as in request
		return id, true
	case r.Pattern == myCartRoute:
		currency, err := currencyOf(r)
		if err == nil {
			id, err = s.service.LikelyCart(callerOf(w).customer, currency)
		}
		return id, err == nil // the handler refuses it
	}
	if maker, ok := s.forwarder.(CartMaker); isRead(r) || !ok || maker.MakesCarts() {
		return id, false
	}
	return cart.NewID(), true // this node makes no events: any other one is to
}

// relay is a request on its way to owners of its cart, and the answer on its way back.
type relay struct {
	server       *Server
	w            http.ResponseWriter
	in           *http.Request
	header       http.Header // of the request, for owners
	body         []byte
	generatedKey bool // the key is not the client's
	tries        int
	final        bool // there is no next try
	err          error
	deadline     time.Time
}

// relay reads a request. One that changes something gets a key where it has none: so it counts once, however many
// owners it is tried at.
func (s *Server) relay(w http.ResponseWriter, r *http.Request) *relay {
	y := &relay{server: s, w: w, in: r, header: r.Header.Clone(), deadline: time.Now().Add(s.timeoutOf(r))}
	removeHopByHop(y.header)
	normalizeHeaders(y.header)
	if !callerOf(w).trusted() { // owners believe the trace that a node tells of
		y.header.Del("Traceparent")
		y.header.Del("Tracestate")
	}
	y.header.Del("Expect") // the body is here
	y.header.Set("X-Request-Id", w.Header().Get("X-Request-Id"))
	if isRead(r) {
		return y
	}
	if len(y.header["Cart-Durability"]) == 0 && s.durability != cart.Default { // an owner may have another default
		y.header.Set("Cart-Durability", s.service.EffectiveDurability(s.durability).String())
	}
	if hasBody(r) {
		content, err := readBody(r)
		if y.err = err; err != nil {
			return y
		}
		y.body = bytes.Clone(content) // a transport may read it later
		y.header["Content-Type"] = contentType
	}
	if y.generatedKey = len(y.header["Idempotency-Key"]) == 0; y.generatedKey {
		y.header.Set("Idempotency-Key", rules.DrawKey())
	}
	return y
}

// plain takes out of the headers of a request what proxies have added, which owners of the first release would refuse.
func normalizeHeaders(h http.Header) {
	h["Authorization"] = credentials(h)
	for _, name := range []string{"If-Match", "If-None-Match"} {
		h[name] = slices.Collect(entityTags(h[name]))
	}
}

// hasBody reports whether a request is to have a body: where all is in the path, an owner looks at none.
func hasBody(r *http.Request) bool {
	switch r.Pattern {
	case cartRoute + ticketsPath, openRoute, cancelRoute:
		return false
	}
	return r.Method == http.MethodPost || r.Method == http.MethodPatch
}

// request makes r the request that is passed on.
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

// patience returns how long an owner may take for its answer. One that waits for a database or for other regions may take
// long where nothing is wrong with the owner; for others there is time to try three.
func (y *relay) attemptTimeout() time.Duration {
	timeout := y.server.timeoutOf(y.in) / 4
	asksLedger := slices.Contains([]string{openRoute, completeRoute, cancelRoute, customerRoute}, y.in.Pattern)
	if want := y.header.Get("Cart-Durability"); want != "" && want != "default" || asksLedger {
		timeout *= 3
	}
	return min(timeout, time.Until(y.deadline))
}

// try has an owner answer. Any answer is one, 503 too: the owner has asked the other owners and the database before
// it gave up. There is none when the connection ends first, nothing comes in time, or the owner is not set up for it.
// The client's going does not end it, as it does not end what is answered here.
func (y *relay) try(owner http.RoundTripper) (answered bool) {
	if y.err != nil {
		y.server.fail(y.w, y.in, y.err)
		return true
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
		y.logFailedAttempt(err)
	} else {
		defer response.Body.Close()
		answered = y.copyResponse(response, timer)
	}
	if !answered && y.final {
		y.server.fail(y.w, y.in, errOutcomeUnknown)
		return true
	}
	return answered
}

// send sends the request to an owner.
func (y *relay) send(ctx context.Context, owner http.RoundTripper) (*http.Response, error) {
	path := &url.URL{Scheme: "https", Path: y.in.URL.Path, RawPath: y.in.URL.RawPath, RawQuery: y.in.URL.RawQuery}
	r := y.request((&http.Request{Method: y.in.Method, URL: path}).WithContext(ctx))
	return y.server.observer.send(r, routeOf(y.in), owner)
}

// errUnheard tells of a change that an owner may have made, and that cannot be asked for again so that it counts once.
var errOutcomeUnknown = &cart.Error{Reason: cart.NotDurable, Detail: "the cart's owner did not respond, so the write may have been applied; read the cart before you retry"}

// heard returns err, or what it is to a client whose request this node executes after an owner may have got it: that the cart
// has no room for the key is no matter of who gave none.
func maskGeneratedKeyError(r *http.Request, err error) error {
	_, tried := r.Context().Deadline()
	if tried && errors.Is(err, &cart.Error{Reason: cart.TooManyOperations}) && rules.KeyDrawn(r.Header.Get("Idempotency-Key")) {
		return errOutcomeUnknown
	}
	return err
}

var errKeyQuotaFull = errors.New("the cart's idempotency key quota is full, and a previously tried owner may have applied the write")

// sendKeyless sends a request that the cart has no room for the key of, and the client gave none, as the client did.
// It would count twice, so it is not sent to another owner, nor after another one.
func (y *relay) sendKeyless(ctx context.Context, owner http.RoundTripper) (*http.Response, error) {
	y.final = true
	if y.tries > 1 {
		return nil, errKeyQuotaFull
	}
	y.header = y.header.Clone()
	y.header.Del("Idempotency-Key")
	return y.send(ctx, owner)
}

// largest bounds the answer of an owner, in bytes: no cart is as large.
const maxRelayedSize = 64 << 20

var errTooLong = errors.New("the owner's response is too large")

// answer passes an answer on when all of it is there. Until then it may come to nothing, and a client that reads slowly does
// not hold a connection to the owner.
func (y *relay) copyResponse(response *http.Response, timer *time.Timer) (answered bool) {
	body := relayBuffers.Get().(*bytes.Buffer)
	defer func() {
		if body.Cap() <= maxPooledSize {
			body.Reset()
			relayBuffers.Put(body)
		}
	}()
	n, err := body.ReadFrom(io.LimitReader(response.Body, maxRelayedSize+1))
	switch {
	case err == nil && n > maxRelayedSize:
		err = errTooLong
	case err == nil && !timer.Stop():
		err = context.DeadlineExceeded
	case err == nil && y.isOwnerSpecific(problemName(body.Bytes())):
		err = errOwnerNotConfigured
	}
	if err != nil {
		y.logFailedAttempt(err)
		return false
	}
	y.copyHeader(response)
	y.w.Write(body.Bytes()) // the client may be gone; there is nobody to tell
	return true
}

var errOwnerNotConfigured = errors.New("the owner lacks the keys or the ledger that this request needs")

// ownFault reports whether a problem may be that of one owner's setup, so that another node can do better.
func (y *relay) isOwnerSpecific(problem string) bool {
	switch problem {
	case unauthorized.name:
		return callerOf(y.w).jwt != "" // which this node has found good
	case string(rules.CustomersUnavailable):
		return true
	case string(checkout.Unavailable): // unless it has waited for the ledger, as any other would
		return time.Until(y.deadline) > y.server.timeoutOf(y.in)*3/4
	}
	return false
}

// relayed are the buffers that answers go through.
var relayBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// head passes on the status and the headers of an answer.
func (y *relay) copyHeader(response *http.Response) {
	removeHopByHop(response.Header)
	if y.generatedKey {
		response.Header.Del("Idempotent-Replayed") // of a try before this one
	}
	if len(response.Header.Get("Cart-Context")) > rules.MaxContextShown { // of an owner of the first release
		response.Header.Del("Cart-Context")
	}
	h := y.w.Header()
	for name, values := range response.Header {
		if name == "Vary" { // this node may have named the origin
			vary(h, values)
		} else {
			h[name] = values
		}
	}
	y.w.WriteHeader(response.StatusCode)
}

// missed tells why an owner did not answer, or not to the end.
func (y *relay) logFailedAttempt(err error) {
	to := routeOf(y.in)
	y.server.log.Debug("forwarding to an owner failed", "error", err, "method", to.method, "route", to.pattern,
		"request_id", y.w.Header().Get("X-Request-Id"))
}

// endToEnd removes the headers that are about one connection [RFC 9110, 7.6.1].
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
