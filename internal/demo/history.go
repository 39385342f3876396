package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"cartd/cart/rules"
	"cartd/internal/demo/history"
)

// newHistory returns a recorder for the cluster's nodes.
func (c *Cluster) newHistory() *history.Recorder {
	regions := make(map[string]string)
	for _, n := range c.nodes {
		regions[n.name] = n.region
	}
	places := make(map[string]string)
	for _, r := range c.options.Regions {
		places[r.Name] = r.Place
	}
	return history.New(history.Options{Regions: regions, Places: places, States: c.states})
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

// keepHistory makes the recorder keep the history of the cart that a request names, if any.
func (c *Cluster) keepHistory(r *http.Request) {
	_, path, _ := strings.Cut(r.URL.Path, "/v1/carts/")
	text, _, _ := strings.Cut(path, "/")
	if id, err := rules.ParseID(text); err == nil {
		_ = c.history.Keep(r.Context(), id) // the node reports a missing cart itself
	}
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
