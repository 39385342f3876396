package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"cartd/cart/rules"
	"cartd/internal/demo/history"
)

// newHistory returns a recorder for the cluster's nodes.
func (c *Cluster) newHistory() *history.Recorder {
	regions := make(map[string]string)
	stores := make(map[string]string)
	for _, n := range c.nodes {
		regions[n.name] = n.region
		stores[n.name] = c.storeOf(n)
	}
	places := make(map[string]string)
	for _, r := range c.options.Regions {
		places[r.Name] = r.Place
	}
	return history.New(history.Options{Regions: regions, Places: places, Stores: stores, States: c.states})
}

// states returns the cart's encoded state on each running node that has the cart.
func (c *Cluster) states(ctx context.Context, id rules.ID) (map[string][]byte, error) {
	all := make(map[string][]byte)
	for _, n := range c.nodes {
		life, process := n.status()
		if life != Running || process == nil {
			continue
		}
		payload, _, err := process.Service().State(ctx, id)
		if err != nil {
			return nil, err
		}
		if payload != nil {
			all[n.name] = payload
		}
	}
	return all, nil
}

// recording returns a handler that makes the recorder keep the history of the cart that a request names, and trace the
// write that it causes. next must be the proxy to the node.
func (c *Cluster) recording(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, path, _ := strings.Cut(r.URL.Path, "/v1/carts/")
		text, route, _ := strings.Cut(path, "/")
		id, err := rules.ParseID(text)
		if err != nil {
			next.ServeHTTP(w, r)
			return
		}

		_ = c.history.Keep(r.Context(), id) // the node reports a missing cart itself
		if !isEdit(r.Method, route) {
			next.ServeHTTP(w, r)
			return
		}

		done := c.history.Editing(id, r.PathValue("node"))
		var response history.Response
		defer func() { done(response) }()
		next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), responseKey{}, &response)))
	})
}

// isEdit reports whether a request to a route below a cart's URL is a shopper's edit of that cart.
func isEdit(method, route string) bool {
	reads := method == http.MethodGet || method == http.MethodHead
	return !reads && !slices.Contains([]string{"quote", "checkout", "tickets"}, route)
}

// responseKey is the context key of the *history.Response of an edit.
type responseKey struct{}

// noteResponse passes a node's response to the recording handler.
func noteResponse(r *http.Response) error {
	if response, ok := r.Request.Context().Value(responseKey{}).(*history.Response); ok {
		response.Status = r.StatusCode
		response.Durability = r.Header.Get("Cart-Durability")
	}
	return nil
}

// getWrite serves the steps of a write.
func (c *Cluster) getWrite(w http.ResponseWriter, r *http.Request) {
	id, err := rules.ParseID(r.PathValue("cart"))
	if err != nil {
		writeProblem(w, r, http.StatusNotFound, "cart-not-found", "Cart not found", "")
		return
	}

	write, err := c.history.Write(id, r.PathValue("write"))
	if err != nil {
		writeProblem(w, r, http.StatusNotFound, "not-found", "Write not found", err.Error())
		return
	}
	writeJSON(w, write)
}

// getHistory serves a cart's history, for all regions together or for the region in the query.
func (c *Cluster) getHistory(w http.ResponseWriter, r *http.Request) {
	region := r.URL.Query().Get("region")
	if region != "" && len(c.nodesOf(region)) == 0 {
		reject(w, r, fmt.Errorf("%w: %q", errUnknownName, region))
		return
	}
	id, err := rules.ParseID(r.PathValue("cart"))
	var h *history.History
	if err == nil {
		h, err = c.history.History(r.Context(), id, region)
	}
	switch {
	case errors.Is(err, rules.ErrNotFound), errors.Is(err, rules.ErrMalformedID):
		writeProblem(w, r, http.StatusNotFound, "cart-not-found", "Cart not found", "")
	case err != nil:
		writeProblem(w, r, http.StatusServiceUnavailable, "cart-unavailable", "The cart cannot be loaded", err.Error())
	default:
		writeJSON(w, h)
	}
}
