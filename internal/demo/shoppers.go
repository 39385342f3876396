package demo

import (
	"context"
	"net"
	"net/http"

	"cartd/internal/cartload/checker"
	"cartd/internal/demo/load"
)

// startLoad starts the background shoppers on all nodes.
func (c *Cluster) startLoad() (*load.Load, error) {
	var nodes []checker.Node
	for _, n := range c.nodes {
		nodes = append(nodes, checker.Node{Name: n.name, Region: n.region, API: n.url})
	}
	return load.Start(c.run, load.Options{
		Nodes: nodes, Rate: c.options.Rate, Reads: c.options.Reads, Seed: c.options.Seed,
		Dial:    func(ctx context.Context, _, addr string) (net.Conn, error) { return c.page.Dial(ctx, addr) },
		Severed: c.severed,
	})
}

// Audit starts stopped databases, heals all links, resumes paused nodes and stops the shoppers. It then checks that all
// acknowledged writes are present, retrying until ctx ends.
func (c *Cluster) Audit(ctx context.Context) load.Verdict {
	c.heal()
	for _, n := range c.nodes {
		n.resume()
	}
	return c.load.Audit(ctx)
}

// severed reports whether writes cannot reliably get from one region to another. Replication needs the links in both
// directions, so a cut or flapping link in either direction counts.
func (c *Cluster) severed(from, to string) bool {
	here, there := c.nodesOf(from), c.nodesOf(to)
	for _, l := range []LinkState{c.link(from, to, here, there), c.link(to, from, there, here)} {
		if l.Cut || l.Flap || l.Loss >= 1 {
			return true
		}
	}
	return !reaches(here, to)
}

// reaches reports whether any running node among nodes considers the region reachable.
func reaches(nodes []*machine, region string) bool {
	for _, n := range nodes {
		life, process := n.status()
		if life != Running || process == nil {
			continue
		}
		for _, r := range process.Region().Core().Status().Regions {
			if r.Region == region && r.Reachable {
				return true
			}
		}
	}
	return false
}

func (c *Cluster) patchLoad(w http.ResponseWriter, r *http.Request) {
	var change load.Change
	if !readJSON(w, r, &change) {
		return
	}
	if err := c.load.Change(change); err != nil {
		reject(w, r, err)
		return
	}
	c.pulse.beat()
	c.writeState(w)
}
