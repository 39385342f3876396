package harness

import (
	"cmp"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"golang.org/x/time/rate"
)

// Route is a set of TCP and UDP proxies that simulates a network path, which a test can cut or throttle. Nodes
// advertise the proxies' addresses instead of their own.
type Route struct {
	t         testing.TB
	bandwidth *rate.Limiter // shared by all connections
	running   sync.WaitGroup

	mu     sync.Mutex
	open   context.Context // canceled when the route is cut
	cancel context.CancelFunc
	moved  string // set by Move
}

// routeChunk is the maximum number of bytes that a route forwards at a time.
const routeChunk = 2 << 10

// NewRoute returns an open route, which is closed when the test ends.
func NewRoute(t testing.TB) *Route {
	r := &Route{t: t, bandwidth: rate.NewLimiter(rate.Inf, routeChunk)}
	r.open, r.cancel = context.WithCancel(t.Context())
	t.Cleanup(r.running.Wait)
	return r
}

// Cut closes all connections and blocks further traffic.
func (r *Route) Cut() { r.cancel() }

// Narrow limits the route's bandwidth.
func (r *Route) Narrow(bytesPerSecond rate.Limit) { r.bandwidth.SetLimit(bytesPerSecond) }

// Stall stops forwarding within one chunk but keeps TCP connections open, like a network that drops all packets. Stalled
// connections never resume: call Cut before Mend.
func (r *Route) Stall() { r.Narrow(0) }

// Mend undoes Cut and Narrow.
func (r *Route) Mend() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.bandwidth.SetLimit(rate.Inf)
	if r.open.Err() != nil {
		r.open, r.cancel = context.WithCancel(r.t.Context())
	}
}

// Move leads new TCP connections to another address, like a host name that is pointed elsewhere.
func (r *Route) Move(to string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.moved = to
}

func (r *Route) destination(original string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return cmp.Or(r.moved, original)
}

func (r *Route) untilCut() context.Context {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.open
}

// Lead forwards TCP and UDP traffic from one address to another until the test ends.
func (r *Route) Lead(from, to string) {
	r.t.Helper()
	tcp, err := net.Listen("tcp", from)
	NoError(r.t, err)
	context.AfterFunc(r.t.Context(), func() { _ = tcp.Close() })
	udp, err := net.ListenPacket("udp", from)
	NoError(r.t, err)
	context.AfterFunc(r.t.Context(), func() { _ = udp.Close() })
	target, err := net.ResolveUDPAddr("udp", to)
	NoError(r.t, err)
	r.running.Go(func() {
		for {
			conn, err := tcp.Accept()
			if err != nil {
				return
			}
			r.running.Go(func() { r.relay(conn, to) })
		}
	})
	r.running.Go(func() { // one direction is enough, because memberlist replies to the advertised address
		for packet := make([]byte, 64<<10); ; {
			n, _, err := udp.ReadFrom(packet)
			if err != nil {
				return
			}
			if r.untilCut().Err() == nil {
				_, _ = udp.WriteTo(packet[:n], target) // datagrams may be lost
			}
		}
	})
}

func (r *Route) relay(near net.Conn, to string) {
	defer near.Close()
	ctx, cancel := context.WithCancel(r.untilCut())
	defer cancel()
	far, err := (&net.Dialer{Timeout: time.Minute}).DialContext(ctx, "tcp", r.destination(to))
	if err != nil {
		return
	}
	defer far.Close()
	pass := func(from, to net.Conn) {
		defer cancel()
		for chunk := make([]byte, routeChunk); ; {
			n, err := from.Read(chunk)
			if err != nil || r.bandwidth.WaitN(ctx, n) != nil {
				return
			}
			if _, err := to.Write(chunk[:n]); err != nil {
				return
			}
		}
	}
	r.running.Go(func() { pass(near, far) })
	r.running.Go(func() { pass(far, near) })
	<-ctx.Done()
}
