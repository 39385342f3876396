package harness

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	// balancerIdleConnections is the number of connections per node that a randomBalancer keeps open.
	balancerIdleConnections = 64
	// balancerRequests is the number of requests that it has at the nodes. More could exceed the test's limit on open files.
	balancerRequests = 18_000
)

// randomBalancer is a load balancer without health checks. Like nginx, it gives each request an idle connection or a new one.
// [http.Transport] would be kinder to an overloaded node, because it hands each freed connection to a request that is still dialing.
type randomBalancer struct {
	filler    *Filler
	upstreams []upstream
	dialers   []*net.Dialer
	places    *semaphore.Weighted
}

type upstream struct {
	address string
	idle    chan net.Conn
}

func newRandomBalancer(f *Filler, nodes []string, dialers []*net.Dialer) *randomBalancer {
	b := &randomBalancer{filler: f, dialers: dialers, places: semaphore.NewWeighted(balancerRequests)}
	for _, node := range nodes {
		b.upstreams = append(b.upstreams, upstream{strings.TrimPrefix(node, "http://"), make(chan net.Conn, balancerIdleConnections)})
	}
	return b
}

// RoundTrip sends r to a random node, and reads the whole response.
func (b *randomBalancer) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := b.places.Acquire(r.Context(), 1); err != nil {
		return nil, err
	}
	defer b.places.Release(1)

	u := b.upstreams[b.filler.intN(len(b.upstreams))]
	dialer := b.dialers[b.filler.intN(len(b.dialers))]
	conn, err := u.take(r.Context(), dialer)
	if err != nil {
		return nil, err
	}

	forwarded := *r
	forwarded.Host = u.address

	stop := context.AfterFunc(r.Context(), func() { _ = conn.SetDeadline(time.Now()) }) // a closed connection needs no deadline
	response, err := exchangeOn(conn, &forwarded)
	interrupted := !stop()

	if err != nil || interrupted || response.Close {
		_ = conn.Close() // the exchange is over
	} else {
		u.release(conn)
	}
	return response, err
}

func exchangeOn(conn net.Conn, r *http.Request) (*http.Response, error) {
	if err := r.Write(conn); err != nil {
		return nil, err
	}

	response, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

func (u upstream) take(ctx context.Context, dialer *net.Dialer) (net.Conn, error) {
	select {
	case conn := <-u.idle:
		return conn, nil
	default:
	}

	return dialer.DialContext(ctx, "tcp", u.address)
}

// release keeps conn for another request, or resets it. After an orderly close, its port would stay in use for a minute, and the
// search for a free one would starve the test.
func (u upstream) release(conn net.Conn) {
	select {
	case u.idle <- conn:
	default:
		_ = conn.(*net.TCPConn).SetLinger(0) // it fails only if the node has already reset the connection
		_ = conn.Close()                     // it is idle
	}
}

// close closes the idle connections. No request may be in progress.
func (b *randomBalancer) close() {
	for _, u := range b.upstreams {
		for len(u.idle) > 0 {
			_ = (<-u.idle).Close() // it is idle
		}
	}
}
