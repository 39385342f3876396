package demo

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"cartd/web"
)

const maxBody = 64 << 10 // bytes

// Handler serves the demo page and its API under /demo/. It rejects cross-site requests that would change state.
func (c *Cluster) Handler(page web.Options) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /demo/state", func(w http.ResponseWriter, _ *http.Request) { c.writeState(w) })
	mux.HandleFunc("PATCH /demo/links", c.patchLinks)
	mux.HandleFunc("POST /demo/heal", func(w http.ResponseWriter, _ *http.Request) {
		c.heal()
		c.writeState(w)
	})
	mux.HandleFunc("PATCH /demo/regions/{region}", c.patchRegion)
	mux.HandleFunc("PATCH /demo/nodes/{node}", c.patchNode)
	mux.HandleFunc("PATCH /demo/stores/{store}", c.patchStore)
	mux.HandleFunc("PATCH /demo/load", c.patchLoad)
	mux.HandleFunc("PATCH /demo/shop", c.patchShop)
	mux.HandleFunc("GET /demo/events", c.events)
	mux.HandleFunc("GET /demo/carts/{cart}/history", c.getHistory)
	mux.HandleFunc("GET /demo/carts/{cart}/writes/{write}", c.getWrite)
	c.handleReference(mux)
	proxy := c.proxy()
	mux.Handle(nodesPath+"{node}/v1/", proxy)
	mux.Handle(nodesPath+"{node}/readyz", proxy)
	mux.Handle("/", web.Handler(page, http.HandlerFunc(c.pathNotFound)))
	protection := http.NewCrossOriginProtection()
	protection.SetDenyHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		writeProblem(w, r, http.StatusForbidden, "forbidden", "Cross-site requests may not change the demo", "")
	}))
	return protection.Handler(mux)
}

// nodesPath is followed by a node's name, and then by a path of that node's API.
const nodesPath = "/demo/nodes/"

// APIPath returns the path under which [Cluster.Handler] serves the API of a region's first node.
func (c *Cluster) APIPath(region string) string { return nodesPath + c.nodesOf(region)[0].name }

// pathNotFound says where the API is, because the demo's default port is also that of a single node.
func (c *Cluster) pathNotFound(w http.ResponseWriter, r *http.Request) {
	api := "http://" + r.Host + c.APIPath(c.options.Regions[0].Name)
	writeProblem(w, r, http.StatusNotFound, "not-found", "Path not found", "each node of the demo has its own API address, such as "+api)
}

// proxy forwards requests to a node's public listener and streams the responses back without buffering.
func (c *Cluster) proxy() http.Handler {
	down := func(w http.ResponseWriter, r *http.Request, detail string) {
		w.Header().Set("Retry-After", "1")
		writeProblem(w, r, http.StatusServiceUnavailable, "node-down", "The node is not responding", detail)
	}
	proxy := c.recording(&httputil.ReverseProxy{
		Transport:     c.client,
		FlushInterval: -1,
		Rewrite: func(r *httputil.ProxyRequest) {
			name := r.In.PathValue("node")
			base := &url.URL{Scheme: "http", Host: c.node(name).at(apiPort)}
			r.Out.URL.Path = strings.TrimPrefix(r.Out.URL.Path, nodesPath+name)
			r.Out.URL.RawPath = strings.TrimPrefix(r.Out.URL.RawPath, nodesPath+name)
			r.SetURL(base)
		},
		ErrorHandler:   func(w http.ResponseWriter, r *http.Request, err error) { down(w, r, err.Error()) },
		ErrorLog:       discard,
		ModifyResponse: noteResponse,
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n := c.node(r.PathValue("node"))
		if n == nil {
			writeProblem(w, r, http.StatusNotFound, "not-found", "Node not found", "")
			return
		}
		if life, _ := n.status(); life != Running {
			down(w, r, fmt.Sprintf("%s is %s", n.name, life))
			return
		}
		proxy.ServeHTTP(w, r)
	})
}

// node returns the node with the given name, or nil.
func (c *Cluster) node(name string) *machine {
	for _, n := range c.nodes {
		if n.name == name {
			return n
		}
	}
	return nil
}

func (c *Cluster) patchLinks(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Links []linkChange `json:"links"`
	}
	if !readJSON(w, r, &body) {
		return
	}
	if err := c.changeLinks(body.Links); err != nil {
		reject(w, r, err)
		return
	}
	c.writeState(w)
}

func (c *Cluster) patchRegion(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Cut bool `json:"cut"`
	}
	if !readJSON(w, r, &body) {
		return
	}
	if err := c.cutOff(r.PathValue("region"), body.Cut); err != nil {
		reject(w, r, err)
		return
	}
	c.writeState(w)
}

func (c *Cluster) patchNode(w http.ResponseWriter, r *http.Request) {
	var body struct {
		State Life `json:"state"`
	}
	if !readJSON(w, r, &body) {
		return
	}
	if err := c.changeNode(r.Context(), r.PathValue("node"), body.State); err != nil {
		reject(w, r, err)
		return
	}
	c.writeState(w)
}

// writeState responds with the cluster's current state.
func (c *Cluster) writeState(w http.ResponseWriter) { writeJSON(w, c.state()) }

func writeJSON(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has disconnected
}

// readJSON decodes the request body. If that fails, it responds with 400 and returns false.
func readJSON(w http.ResponseWriter, r *http.Request, body any) bool {
	d := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody))
	d.DisallowUnknownFields()
	if err := d.Decode(body); err != nil {
		writeProblem(w, r, http.StatusBadRequest, "malformed-request", "Malformed request", err.Error())
		return false
	}
	return true
}

// reject responds with 404 if err is about an unknown region or node, and with 422 otherwise.
func reject(w http.ResponseWriter, r *http.Request, err error) {
	if errors.Is(err, errUnknownName) {
		writeProblem(w, r, http.StatusNotFound, "not-found", "Region or node not found", err.Error())
		return
	}
	writeProblem(w, r, http.StatusUnprocessableEntity, "validation-failed", "A value is out of range", err.Error())
}

// writeProblem responds with a problem document in the same format as the nodes' API.
func writeProblem(w http.ResponseWriter, r *http.Request, status int, kind, title, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(struct { // fails only if the client has disconnected
		Type     string `json:"type"`
		Title    string `json:"title"`
		Status   int    `json:"status"`
		Detail   string `json:"detail,omitempty"`
		Instance string `json:"instance"`
	}{"/problems/" + kind, title, status, detail, r.URL.Path})
}
