package api

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/go-chi/chi/v5"
	"github.com/go-chi/cors"
)

// Guard is what stands between the API and callers from anywhere. Each part that is zero lets all pass, as it is right for
// requests that another node has let in before.
type Guard struct {
	// Origins are those of pages that browsers let call the API, as https://shop.example; one * in each stands for any text.
	Origins []string
	// Rate is how many requests a second a client address may make without an API key, and Burst how many at once; so many
	// may also be answered at once, and so many of its streams of events be open.
	Rate, Burst int
	// Proxies are whose X-Forwarded-For is believed.
	Proxies []netip.Prefix
	// InFlight is how many requests are answered at once, beside streams of events, and Streams how many of those.
	InFlight, Streams int
}

// arriving is for how many requests there is room for each that is answered at once: the others wait for their bodies.
const arriving = 4

// crossOrigin answers preflights, and tells browsers what pages of the origins may read.
func crossOrigin(origins []string) func(http.Handler) http.Handler {
	return cors.Handler(cors.Options{
		AllowedOrigins: origins,
		AllowedMethods: []string{"GET", "HEAD", "POST", "PUT", "PATCH", "DELETE"},
		AllowedHeaders: []string{"*"}, // monitoring adds its own, and a browser that may not send one sends nothing
		ExposedHeaders: []string{
			"Cart-Context", "Cart-Durability", "ETag", "Idempotent-Replayed", "Location", "RateLimit", "RateLimit-Policy",
			"Retry-After", "X-Request-Id",
		},
		MaxAge: 2 * 60 * 60, // seconds; Chromium keeps it for no longer
	})
}

// bounded counts the requests that are being answered, and refuses those beyond most, where that is not 0.
func (s *Server) bounded(n *atomic.Int64, most int, what string) MiddlewareFunc {
	return func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			defer n.Add(-1)
			if n.Add(1) > int64(most) && most > 0 {
				s.fail(w, r, &problem{kind: overloaded, detail: "the node is busy with " + strconv.Itoa(most) + " " + what + " already"})
				return
			}
			next.ServeHTTP(w, r)
		})
	}
}

// arrival is the body of a request, read from its connection.
type arrival struct {
	bytes.Buffer
	from io.LimitedReader
	err  error // why there is no more, if that was not its end
}

var arrivals = sync.Pool{New: func() any { return new(arrival) }}

// await has next called when the body is there: who sends it slowly holds up nobody else. The body is an arrival then, unless
// there is none, or too much.
func await(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength == 0 || r.ContentLength > maxBody { // the latter is refused unread
			next.ServeHTTP(w, r)
			return
		}
		body, a := r.Body, arrivals.Get().(*arrival)
		defer func() {
			r.Body = body
			a.Reset()
			a.from.R = nil
			arrivals.Put(a)
		}()
		a.from = io.LimitedReader{R: body, N: maxBody + 1} // one too many is refused, too
		_, a.err = a.ReadFrom(&a.from)
		r.Body = a
		next.ServeHTTP(w, r)
	})
}

func (a *arrival) Read(b []byte) (int, error) {
	n, err := a.Buffer.Read(b)
	if errors.Is(err, io.EOF) && a.err != nil {
		err = a.err
	}
	return n, err
}

// Close does nothing: the connection's own body is the server's to close.
func (a *arrival) Close() error { return nil }

// clientOf returns the address that a request comes from: that of the connection or, where this is one of the proxies,
// the one that it added to X-Forwarded-For, and so on from right to left. What is left of the first address that is none
// of theirs anybody may have written. Where no address stands, the proxy that should have written one is the client.
func clientOf(r *http.Request, proxies []netip.Prefix) netip.Addr {
	connection, _ := netip.ParseAddrPort(r.RemoteAddr) // none for all who come by a Unix socket
	client := connection.Addr().Unmap().WithZone("")
	if len(proxies) == 0 {
		return client
	}
	chain := strings.Join(r.Header["X-Forwarded-For"], ",")
	for among(proxies, client) {
		comma := strings.LastIndexByte(chain, ',')
		before, ok := parseAddr(strings.TrimSpace(chain[comma+1:]))
		if !ok {
			break
		}
		client, chain = before, chain[:max(comma, 0)]
	}
	return client
}

func among(prefixes []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(a) })
}

// parseAddr reads an address of X-Forwarded-For. Some proxies write it with the client's port.
func parseAddr(s string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(s)
	if err != nil {
		var withPort netip.AddrPort
		withPort, err = netip.ParseAddrPort(s)
		a = withPort.Addr()
	}
	return a.Unmap().WithZone(""), err == nil
}

// guards returns what the routes of carts are behind: those whose answers end, and streams of events.
func (s *Server) guards(o Options) (direct, streams chi.Middlewares) {
	if o.Guard.Rate > 0 {
		l := newLimiter(o.Guard.Rate, o.Guard.Burst)
		direct, streams = append(direct, s.limitRate(o.Guard, l, "requests")), append(streams, s.limitRate(o.Guard, l, "streams of events"))
	}
	there, answered := new(atomic.Int64), new(atomic.Int64)
	direct = append(direct, s.bounded(there, arriving*o.Guard.InFlight, "requests"), await, s.bounded(answered, o.Guard.InFlight, "requests"))
	if o.Streams == nil {
		o.Streams = new(atomic.Int64)
	}
	streams = append(streams, s.bounded(o.Streams, o.Guard.Streams, "streams of events"))
	direct, streams = append(direct, s.authorize, s.awaitUpgrade), append(streams, s.authorize, s.awaitUpgrade)
	if o.Running != nil {
		streams = append(streams, endingWith(o.Running))
	}
	if s.forwarder != nil {
		direct, streams = append(direct, s.passOn(false)), append(streams, s.passOn(true))
	}
	return direct, streams
}
