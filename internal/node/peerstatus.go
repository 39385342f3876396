package node

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strconv"

	"cartd/internal/ops/status"
)

// statusHost is the Host of a request for a peer's status. No release lets a client choose the Host of a forwarded
// request, so only a node can ask.
const statusHost = "status.cartd"

// serveStatus handles GET /debug/cluster.
func (n *Node) serveStatus(w http.ResponseWriter, r *http.Request) {
	n.refreshAudit(r.Context())
	w.Header().Set("Content-Type", "application/json")
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	_ = e.Encode(n.Status()) // fails only if the client has disconnected
}

// withPeerAdmin wraps next, the handler for requests from peers, so that it also serves this node's status and the audit
// command.
func (n *Node) withPeerAdmin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Host {
		case statusHost:
			n.serveStatus(w, r)
		case auditHost:
			n.servePeerAudit(w, r)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// askPeer sends a request to [Node.withPeerAdmin] at the peer with the given start id.
func (n *Node) askPeer(ctx context.Context, start uint64, method, host, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, method, "https://"+status.StartID(start)+path, nil)
	if err != nil {
		return nil, err
	}
	request.Host = host
	request.Close = true // a peer's shutdown need not wait for this connection
	return n.forwards.transport.RoundTrip(request)
}

// relayStatus handles GET /debug/cluster/{start}. It fetches the status of the peer with that start id over the link
// port, so that admin listeners can stay on the loopback address. A peer of an older release responds with 404.
func (n *Node) relayStatus(w http.ResponseWriter, r *http.Request) {
	start, err := strconv.ParseUint(r.PathValue("start"), 16, 64)
	hasPeers := n.serving.Load() && n.forwards != nil
	if err != nil || !hasPeers {
		http.NotFound(w, r)
		return
	}
	response, err := n.askPeer(r.Context(), start, http.MethodGet, statusHost, "/debug/cluster")
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadGateway)
		return
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = io.Copy(w, response.Body) // the client notices a truncated document
}
