package demo

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"

	"cartd/web"
)

// handleReference serves a node's API reference at /docs.
func (c *Cluster) handleReference(mux *http.ServeMux) {
	pages := web.Handler(web.Options{}, http.HandlerFunc(c.pathNotFound))
	mux.Handle("GET /docs", pages)
	mux.Handle("GET /docs/", pages)
	mux.HandleFunc("GET /openapi.yaml", c.getOpenAPI)
}

// getOpenAPI serves the OpenAPI document of a running node. It names that node as the server, so that the reference's
// examples work.
func (c *Cluster) getOpenAPI(w http.ResponseWriter, r *http.Request) {
	n, document, err := c.readOpenAPI(r.Context())
	if err != nil {
		writeProblem(w, r, http.StatusServiceUnavailable, "node-down", "The node is not responding", err.Error())
		return
	}

	const server = "\nservers:\n  - url: "
	document = bytes.Replace(document, []byte(server+"/\n"), []byte(server+nodesPath+n.name+"\n"), 1)
	w.Header().Set("Content-Type", "application/yaml")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(document) // fails only if the client has disconnected
}

// readOpenAPI returns the first running node and its OpenAPI document.
func (c *Cluster) readOpenAPI(ctx context.Context) (*machine, []byte, error) {
	i := slices.IndexFunc(c.nodes, func(n *machine) bool {
		life, process := n.status()
		return life == Running && process != nil
	})
	if i < 0 {
		return nil, nil, errors.New("no node is running")
	}
	n := c.nodes[i]

	r, err := http.NewRequestWithContext(ctx, http.MethodGet, n.url()+"/openapi.yaml", nil)
	if err != nil {
		return nil, nil, err
	}
	response, err := c.client.RoundTrip(r)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		return nil, nil, errors.New(response.Status)
	}
	document, err := io.ReadAll(response.Body)
	return n, document, err
}
