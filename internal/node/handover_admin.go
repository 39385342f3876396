package node

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
)

// departureHost is like statusHost, for the command that forgets a departure.
const departureHost = "departure.cartd"

// serveForgetDeparture handles DELETE /departures?node=ADDRESS, for this node and its linked peers.
func (n *Node) serveForgetDeparture(w http.ResponseWriter, r *http.Request) {
	n.forgetDepartureWith(w, r, n.forgetDepartureInRegion)
}

// servePeerForgetDeparture handles the command that a peer has passed on.
func (n *Node) servePeerForgetDeparture(w http.ResponseWriter, r *http.Request) {
	n.forgetDepartureWith(w, r, func(_ context.Context, node string) (bool, error) { return n.forgetDeparture(node) })
}

func (n *Node) forgetDepartureWith(w http.ResponseWriter, r *http.Request, forget func(context.Context, string) (bool, error)) {
	if !n.serving.Load() || !n.hasLocalStores() {
		http.NotFound(w, r)
		return
	}
	switch found, err := forget(r.Context(), r.URL.Query().Get("node")); {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case !found:
		http.NotFound(w, r)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
}

func (n *Node) forgetDepartureInRegion(ctx context.Context, node string) (bool, error) {
	found, err := n.forgetDeparture(node)
	errs := []error{err}
	for _, l := range n.region.Core().Status().Links {
		if !l.Up {
			continue
		}
		foundAtPeer, err := n.forgetDepartureAt(ctx, l.Start, node)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", l.Peer, err))
		}
		found = found || foundAtPeer
	}
	return found, errors.Join(errs...)
}

func (n *Node) forgetDepartureAt(ctx context.Context, peer uint64, node string) (found bool, _ error) {
	response, err := n.askPeer(ctx, peer, http.MethodDelete, departureHost, "/departures?node="+url.QueryEscape(node))
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusNoContent:
		return true, nil
	case http.StatusNotFound:
		return false, nil
	}
	return false, fmt.Errorf("unexpected response %s", response.Status)
}
