package checker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	api "cartd/api/client"
	"cartd/internal/cartload/cartclient"
)

// maxResponse limits a response body, in bytes. A cart with maxCartWrites writes is far smaller.
const maxResponse = 4 << 20

// request describes an operation. It is the same for all attempts.
type request struct {
	operation          uint64
	kind               string
	method, path, body string
	cart               *cart  // nil when creating a cart
	number             int    // cart number
	context            string // Cart-Context header, or empty
	durability         string // Cart-Durability header, or empty
	leaveUnknown       bool   // do not retry an attempt that may have changed the cart
}

// response is the classified result of one attempt.
type response struct {
	Attempt
	status         int      // 0 without a complete response
	mayHaveApplied bool     // the attempt failed, but may have changed the cart
	lineMissing    bool     // the line to remove was not found, which completes the operation
	cart           api.Cart // set if the outcome is OK, unless lineMissing
	token          string   // Cart-Token of a created cart
	context        string
	etag           string
	body           []byte
	replayed       bool
}

// during returns the interval within which the cart was in the state that the response shows.
func (a *response) during() span { return span{a.Began, a.Began.Add(a.Took)} }

// noNode is the problem of an attempt that got a load balancer's error page: the balancer reached no node, or got no response.
const noNode = "no node"

// newHTTPClient returns the client that a run uses. It keeps idle connections open, as a load balancer does.
func newHTTPClient(o Options) *cartclient.Client {
	dial := o.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	transport := &http.Transport{
		DialContext: dial, TLSClientConfig: o.TLS, Protocols: o.Protocols,
		MaxIdleConnsPerHost: max(o.Clients, auditors), DisableCompression: true,
	}
	return &cartclient.Client{HTTP: cartclient.NoRedirects(transport), Header: o.Header, Timeout: o.Timeout, MaxBody: maxResponse}
}

// send makes one attempt at a node and classifies the result.
func (r *Run) send(ctx context.Context, q request, client, node int) response {
	a := response{Attempt: Attempt{
		Client: client, Cart: q.number, Node: node, Operation: q.operation, Kind: q.kind, Began: time.Now(),
	}}
	if client >= 0 {
		a.Region = r.balancer.Regions()[r.region(client)]
	}
	req := cartclient.Request{Method: q.method, Path: q.path, Body: q.body, Context: q.context, Durability: q.durability}
	if q.cart != nil {
		req.Token = q.cart.token
	}
	if q.method != http.MethodGet {
		req.Key = fmt.Sprint("operation-", q.operation)
	}
	resp := r.api.Send(ctx, r.options.Nodes[node].API(), req)
	a.Took = time.Since(a.Began)
	a.Connected = resp.Connected
	a.body = resp.Body
	switch {
	case resp.Err == nil:
		a.classify(q, resp)
	case errors.Is(resp.Err, cartclient.ErrInvalidRequest), errors.Is(resp.Err, cartclient.ErrTooLarge):
		a.wrong("%v", resp.Err)
	default:
		a.Outcome = Unknown
		a.mayHaveApplied = resp.Connected
		a.Problem = resp.Failure()
	}
	return a
}

func (a *response) wrong(format string, args ...any) {
	a.Outcome = Wrong
	a.mayHaveApplied = true
	a.Problem = fmt.Sprintf(format, args...)
}

// classify sets the outcome of an attempt that got a complete response.
func (a *response) classify(q request, resp cartclient.Response) {
	status, h := resp.Status, resp.Header
	a.status = status
	want := http.StatusOK
	if q.kind == "create" {
		want = http.StatusCreated
	}
	if status == want {
		a.context = resp.Context()
		a.etag = h.Get("ETag")
		a.Durability = h.Get("Cart-Durability")
		a.replayed = resp.Replayed()
		a.decode(q)
		return
	}
	if isGatewayError(status) && resp.IsHTML() {
		a.Outcome = Unknown
		a.mayHaveApplied = true
		a.Problem = noNode
		return
	}
	var p api.Problem
	if err := json.Unmarshal(a.body, &p); err != nil || !strings.HasPrefix(p.Type, "/problems/") || p.Status != status {
		a.wrong("%d %.200s", status, a.body)
		return
	}
	name := strings.TrimPrefix(p.Type, "/problems/")
	later := h.Get("Retry-After") != ""
	switch {
	case later && status == http.StatusServiceUnavailable:
		a.Outcome, a.Problem = Refused, name
		a.mayHaveApplied = name != contextUnavailable && name != "cart-unavailable"
	case later && status == http.StatusTooManyRequests:
		a.Outcome, a.Problem = Refused, name
	case name == lineNotFound && q.kind == remove:
		a.lineMissing, a.Problem = true, name
	case name == cartNotFound && q.context == "":
		a.Outcome, a.Problem = Refused, name // the cart has not reached this node yet
	default:
		a.wrong("%d %.200s", status, a.body)
	}
}

// isGatewayError reports whether status is one that a proxy sends if it cannot reach a node.
func isGatewayError(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout
}

// Problem types that clients handle specially.
const (
	contextUnavailable = "context-unavailable"
	cartNotFound       = "cart-not-found"
	lineNotFound       = "line-item-not-found"
)

// validDurability matches a valid Cart-Durability response header. peers=1 is invalid, because one node alone never
// acknowledges a write.
var validDurability = regexp.MustCompile(`^(database|peers=([2-9]|[1-9][0-9]+))(; zones=2)?(; regions=[1-9][0-9]*)?$`)

// regionsOf returns the region count in a Cart-Durability value, or 1 if it has none.
func regionsOf(durability string) int {
	_, number, _ := strings.Cut(durability, "regions=")
	n, _ := strconv.Atoi(number)
	return max(1, n)
}

// satisfies reports whether the durability reached is at least as strong as the durability requested.
func satisfies(reached, asked string) bool {
	for _, part := range []string{"database", "zones=2"} {
		if strings.Contains(asked, part) && !strings.Contains(reached, part) {
			return false
		}
	}
	return regionsOf(reached) >= regionsOf(asked)
}

// decode parses the cart in a successful response and checks the invariants that hold for every response.
func (a *response) decode(q request) {
	var err error
	switch {
	case q.kind == "create":
		var z api.CreatedCart
		if err = json.Unmarshal(a.body, &z); err == nil {
			a.cart.ID, a.token = z.ID, z.Token
			a.cart.LineItems, a.cart.TotalQuantity = z.LineItems, z.TotalQuantity
		}
	case strings.HasSuffix(q.path, "/operations"):
		var z api.OperationResults
		err = json.Unmarshal(a.body, &z)
		a.cart = z.Cart
	default:
		err = json.Unmarshal(a.body, &a.cart)
	}
	if err != nil {
		a.wrong("%v in %.200s", err, a.body)
		return
	}
	var total int64
	units := make(map[string]int, len(a.cart.LineItems))
	for _, l := range a.cart.LineItems {
		if l.Quantity < 1 || units[l.SKU] > 0 {
			a.wrong("empty or duplicate line: %d units of %s, after an earlier line with %d", l.Quantity, l.SKU, units[l.SKU])
			return
		}
		units[l.SKU] = l.Quantity
		total += int64(l.Quantity)
	}
	otherCart := q.cart != nil && a.cart.ID != q.cart.id
	switch {
	case a.cart.ID == "" || otherCart:
		a.wrong("response is for another cart, %q", a.cart.ID)
	case a.cart.TotalQuantity != total:
		a.wrong("total quantity %d does not match the lines in %.200s", a.cart.TotalQuantity, a.body)
	case a.context == "" || a.etag == "":
		a.wrong("response has no Cart-Context or no ETag")
	case q.method != http.MethodGet && !validDurability.MatchString(a.Durability):
		a.wrong("Cart-Durability is %q", a.Durability)
	case !satisfies(a.Durability, q.durability):
		a.wrong("Cart-Durability is %q, but %q was requested", a.Durability, q.durability)
	}
}
