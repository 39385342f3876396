package demo

import (
	"fmt"
	"net/http"

	"cartd/internal/node"
)

// StoreState describes a region's PostgreSQL database, or a node's SQLite store.
type StoreState struct {
	Name    string `json:"name"` // that of its region or node
	Region  string `json:"region"`
	Kind    string `json:"kind"`    // "postgresql" or "sqlite"
	Stopped bool   `json:"stopped"` // only a database can be stopped
	Unsaved int    `json:"unsaved_carts"`

	Database string `json:"database,omitempty"` // its name on the server
	PSQL     string `json:"psql,omitempty"`     // the start of a command that connects to it, without a password
}

// storeOf returns the name of a node's store.
func (c *Cluster) storeOf(n *machine) string {
	if c.options.Databases == nil {
		return n.name
	}
	return n.region
}

// storeStates describes all stores, given each running node's number of unsaved carts.
func (c *Cluster) storeStates(unsaved map[*machine]int) (all []StoreState) {
	if c.options.Databases == nil {
		for _, n := range c.nodes {
			all = append(all, StoreState{Name: n.name, Region: n.region, Kind: "sqlite", Unsaved: unsaved[n]})
		}
		return all
	}

	replicas := node.Defaults().Cluster.Replicas
	for _, d := range c.options.Databases.Databases {
		// Each owner of a cart counts it. In a region with more nodes than a cart has owners, the result is an estimate.
		most, sum := 0, 0
		for _, n := range c.nodesOf(d.Region) {
			most = max(most, unsaved[n])
			sum += unsaved[n]
		}

		all = append(all, StoreState{
			Name: d.Region, Region: d.Region, Kind: "postgresql", Stopped: d.Stopped(), Unsaved: max(most, sum/replicas),
			Database: d.Name, PSQL: d.PSQL(),
		})
	}
	return all
}

// startDatabases starts all databases that were stopped.
func (c *Cluster) startDatabases() {
	if c.options.Databases == nil {
		return
	}
	for _, d := range c.options.Databases.Databases {
		d.Start()
	}
}

// patchStore stops or starts a region's database.
func (c *Cluster) patchStore(w http.ResponseWriter, r *http.Request) {
	var body struct {
		Stopped bool `json:"stopped"`
	}
	if !readJSON(w, r, &body) {
		return
	}

	if c.options.Databases == nil {
		writeProblem(w, r, http.StatusUnprocessableEntity, "validation-failed", "Only a database can be stopped",
			"each node has its own SQLite store; start the demo with --database-url")
		return
	}
	name := r.PathValue("store")
	d := c.options.Databases.Of(name)
	if d == nil {
		reject(w, r, fmt.Errorf("%w: %q", errUnknownName, name))
		return
	}

	if body.Stopped {
		d.Stop()
	} else {
		d.Start()
	}
	c.pulse.beat()
	c.writeState(w)
}
