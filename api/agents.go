package api

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/go-chi/chi/v5"

	"cartd/api/ucp"
	"cartd/cart/rules"
)

// A shopping agent's request is handled in two stages. The first translates it, whether REST or MCP, into a REST request without
// foreign credentials. The second passes that through the usual guards, which may forward it to an owner. Problems are translated
// into UCP's errors only at the node that the agent has called.

// agentHandler serves the routes of shopping agents.
type agentHandler struct {
	server    *Server
	guarded   map[*ucp.Operation]http.Handler
	platforms []netip.Prefix
}

// agentsPerAddress times the rate limit is the limit of all agents' requests from one address that is not a known platform.
// Without it, a client could escape the limit of each cart by making up ids.
const agentsPerAddress = 10

// addAgentRoutes registers the routes of UCP. guards are those of all other routes.
func (s *Server) addAgentRoutes(mux chi.Router, guards chi.Middlewares, g Guard, counters limitCounters) {
	h := &agentHandler{server: s, guarded: make(map[*ucp.Operation]http.Handler), platforms: g.Platforms}
	var perAddress chi.Middlewares
	if g.Rate > 0 {
		g.Rate, g.Burst = agentsPerAddress*g.Rate, max(g.Burst, min(agentsPerAddress*g.Burst, 10_000)) // a limiter has a string per token
		concurrent := newConcurrencyLimiter(g.Burst, "requests", requestRetry, counters.concurrency)
		perAddress = append(perAddress, s.limitRate(g, newLimiter(g.Rate, g.Burst), counters.requests, concurrent))
	}
	for _, o := range s.agents.Operations() {
		h.guarded[o] = guards.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.runAgentCall(w, r, o) })
		mux.Method(o.Method, agentBase+o.Path, h.entry(perAddress.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.serveREST(w, r, o) })))
	}
	profile := h.entry(guards.HandlerFunc(s.getAgentProfile))
	mux.Method(http.MethodGet, discoveryRoute, profile)
	mux.Method(http.MethodGet, profileRoute, profile)
	uploads := s.limitInFlight(new(atomic.Int64), uploadFactor*g.InFlight, "requests")
	mux.Method(http.MethodPost, mcpRoute, h.entry(append(perAddress, uploads, s.bufferBody).HandlerFunc(h.serveMCP)))
}

// releaseOf returns the release of UCP in r's path, or "" for the path of discovery.
func releaseOf(r *http.Request) string {
	rest, ok := strings.CutPrefix(r.URL.Path, ucp.Base(""))
	if !ok {
		return ""
	}
	release, _, _ := strings.Cut(rest, "/")
	return release
}

// agentCartID returns the id in the path of an agent's request, or "" if it has none.
func agentCartID(r *http.Request) string {
	_, rest, _ := strings.Cut(r.URL.Path, "/carts/")
	return strings.TrimSuffix(rest, "/cancel")
}

// entry makes the caller of a request anonymous, and translates the problem that next may respond with.
func (h *agentHandler) entry(next http.Handler) http.Handler {
	s := h.server
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Pattern != discoveryRoute && !slices.Contains(ucp.Releases, releaseOf(r)) {
			s.fail(w, r, &problem{kind: notFound, detail: "this release of UCP is not served; see " + discoveryRoute})
			return
		}
		client := s.observer.clientAddr(r)
		x := exchangeOf(w)
		x.caller = caller{platform: slices.ContainsFunc(h.platforms, func(p netip.Prefix) bool { return p.Contains(client) })}
		for _, name := range []string{"Authorization", "Cart-Customer", "Cart-Token", "Cart-Context", "Accept-Encoding"} {
			delete(r.Header, name) // a platform may send credentials of its own, which must not cause a 401
		}
		if s.observer.forwarded {
			next.ServeHTTP(w, r)
			return
		}
		status, body := x.capture(next, r)
		if failure := failureIn(status, body); failure != nil {
			status, body = failure.Status, failure.JSON()
			if r.Pattern == mcpRoute {
				status, body = failure.RPC(nil)
			}
		}
		writeToAgent(w, status, body)
	})
}

func (h *agentHandler) serveREST(w http.ResponseWriter, r *http.Request, o *ucp.Operation) {
	call := &ucp.Call{Release: releaseOf(r), Operation: o, ID: agentCartID(r), IdempotencyKey: r.Header.Get("Idempotency-Key")}
	if !h.server.observer.forwarded {
		if failure := call.Check(ucp.ProfileIn(r.Header.Get("Ucp-Agent"))); failure != nil {
			writeToAgent(w, failure.Status, failure.JSON())
			return
		}
	}
	h.guarded[o].ServeHTTP(w, restRequest(w, r, call))
}

func (h *agentHandler) serveMCP(w http.ResponseWriter, r *http.Request) {
	message, err := readBody(r)
	if err != nil {
		h.server.fail(w, r, err)
		return
	}
	status, body := h.server.agents.ServeMCP(releaseOf(r), r.Header, message, func(call *ucp.Call) (int, []byte) {
		rest := restRequest(w, r, call)
		rest.Body, rest.ContentLength = io.NopCloser(bytes.NewReader(call.Body)), int64(len(call.Body))
		status, body := exchangeOf(w).capture(h.guarded[call.Operation], rest)
		if failure := failureIn(status, body); failure != nil {
			return failure.Status, failure.JSON()
		}
		return status, body
	})
	writeToAgent(w, status, body)
}

// restRequest returns the REST request for a call that arrived in r. If the call names a cart, that cart's limits apply to it.
func restRequest(w http.ResponseWriter, r *http.Request, call *ucp.Call) *http.Request {
	o, ref := call.Operation, ucp.ParseRef(call.ID)
	rest := r.WithContext(r.Context())
	rest.Method, rest.Pattern = o.Method, agentBase+o.Path
	rest.URL = &url.URL{Path: ucp.Base(call.Release) + strings.Replace(o.Path, "{id}", ref.String(), 1)}
	delete(rest.Header, "Idempotency-Key")
	if call.IdempotencyKey != "" {
		rest.Header.Set("Idempotency-Key", call.IdempotencyKey)
	}
	if ref != (ucp.Ref{}) && strings.HasPrefix(o.Path, ucp.CartPath) {
		callerOf(w).agentCart = call.ID
	}
	return rest
}

// runAgentCall handles a request from restRequest that has passed the guards.
func (s *Server) runAgentCall(w http.ResponseWriter, r *http.Request, o *ucp.Operation) {
	call := &ucp.Call{Release: releaseOf(r), Operation: o, ID: agentCartID(r), IdempotencyKey: r.Header.Get("Idempotency-Key")}
	var err error
	call.Durability, err = s.durabilityOf(r)
	if err == nil && endpointOf(r).body != noBody {
		call.Body, err = readBody(r)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	status, body, err := s.agents.Do(ctx, call)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeToAgent(w, status, body)
}

func (s *Server) getAgentProfile(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "public, max-age=300")
	writeToAgent(w, http.StatusOK, s.agents.Profile(releaseOf(r)))
}

// writeToAgent sends JSON. It never compresses, because a cart's response has both a secret and text from the request.
func writeToAgent(w http.ResponseWriter, status int, body []byte) {
	h := w.Header()
	if h["Cache-Control"] == nil {
		h["Cache-Control"] = noStore
	}
	h["Content-Type"] = contentType
	h.Set("Content-Length", strconv.Itoa(len(body)))
	w.WriteHeader(status)
	w.Write(body) // an error means that the client disconnected
}

// failureIn returns the UCP error for a response that is a problem, and nil for any other.
func failureIn(status int, body []byte) *ucp.Failure {
	name := problemName(body)
	if name == "" {
		return nil
	}
	var p struct{ Detail string }
	_ = json.Unmarshal(body, &p) // the name says enough without a detail
	return ucp.FailureOf(status, name, p.Detail)
}

// capture calls next, and returns its response instead of sending it. The headers that next sets remain.
func (x *exchange) capture(next http.Handler, r *http.Request) (status int, body []byte) {
	held := &heldResponse{ResponseWriter: x.ResponseWriter}
	x.ResponseWriter = held
	defer func() { x.ResponseWriter, x.status, x.bytes = held.ResponseWriter, 0, 0 }()
	next.ServeHTTP(x, r)
	return x.status, held.body
}

// heldResponse is a ResponseWriter that keeps the body and drops the status.
type heldResponse struct {
	http.ResponseWriter
	body []byte
}

func (*heldResponse) WriteHeader(int) {}

func (h *heldResponse) Write(b []byte) (int, error) {
	h.body = append(h.body, b...)
	return len(b), nil
}

// handOffCart gives the recipient of an agent's link the cart's lines, and the first one a token.
func (s *Server) handOffCart(w http.ResponseWriter, r *http.Request) {
	if s.agents == nil {
		s.fail(w, r, &problem{kind: notFound, detail: "this node does not serve shopping agents; set --ucp-url"})
		return
	}
	p, err := newParser(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	var ref ucp.Ref
	var claim bool
	ref.Cart, _ = rules.ParseID(cartIDOf(r)) // a malformed ID becomes zero, as in Server.request
	ref.Key, claim = p.handoff()
	if err := p.finish(nil, s.service.Limits()); err != nil {
		s.fail(w, r, err)
		return
	}
	want, err := s.durabilityOf(r)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	ctx, cancel := s.deadline(r)
	defer cancel()
	body, err := s.agents.HandOff(ctx, ref, claim, want)
	if err != nil {
		s.fail(w, r, err)
		return
	}
	writeToAgent(w, http.StatusOK, body)
}

// handoff parses a HandoffRequest.
func (p *parser) handoff() (key rules.Token, claim bool) {
	var text string
	ok := p.Fields([]string{"key", "claim"}, func(name string) {
		if name == "key" {
			text = p.Text()
		} else {
			claim = p.Boolean()
		}
	})
	key, err := rules.ParseToken(text)
	if ok && err != nil {
		p.InvalidMember("key", "the agent's key is required; it is the 43 characters after the dot in the link's code")
	}
	return key, claim
}
