package client

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
)

// nodes holds the base URLs of a [BackEnd], and remembers which one works. It is safe for concurrent use.
type nodes struct {
	urls      []*url.URL
	preferred atomic.Int64 // index of the node to try first
}

// parseNodes parses base URLs that are separated by commas.
func parseNodes(list string) (*nodes, error) {
	n := new(nodes)
	for text := range strings.SplitSeq(list, ",") {
		u, err := url.Parse(strings.TrimRight(strings.TrimSpace(text), "/"))
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		if !isHTTP || u.Host == "" || u.RawQuery != "" {
			return nil, fmt.Errorf("client: URL %d is not a base URL of cartd; use one like http://127.0.0.1:8080", len(n.urls)+1)
		}
		n.urls = append(n.urls, u)
	}
	return n, nil
}

// A route selects the node for each attempt of one request. The zero route leaves the request's URL unchanged.
type route struct {
	nodes   *nodes
	current int64
	failed  int // the number of failovers so far
}

// route returns a route that starts at the preferred node.
func (n *nodes) route() route { return route{nodes: n, current: n.preferred.Load()} }

// address returns a copy of r that is addressed to the current node. If the route has nodes, r's URL must have only a path and a
// query.
func (t *route) address(r *http.Request) *http.Request {
	if t.nodes == nil {
		return r
	}
	u := *t.nodes.urls[t.current]
	u.RawPath = u.EscapedPath() + r.URL.EscapedPath()
	u.Path += r.URL.Path
	u.RawQuery = r.URL.RawQuery

	addressed := r.Clone(r.Context())
	addressed.URL = &u
	return addressed
}

// moveOn fails over to the next node, which later requests then try first. It reports whether this request has not tried that node
// yet.
func (t *route) moveOn() bool {
	if t.nodes == nil {
		return false
	}
	next := (t.current + 1) % int64(len(t.nodes.urls))
	t.nodes.preferred.CompareAndSwap(t.current, next)
	t.current = next
	t.failed++
	return t.failed < len(t.nodes.urls)
}
