package demo

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"cartd/internal/demo/network"
)

// linkChange updates the links from one region or node to another, in one direction. Absent fields keep their values.
type linkChange struct {
	From  string   `json:"from"`
	To    string   `json:"to"`
	Cut   *bool    `json:"cut"`
	Flap  *bool    `json:"flap"`
	Loss  *float64 `json:"loss"`     // 0 to 1
	Delay delay    `json:"delay_ms"` // one-way delay; null restores the initial value
}

// delay is an optional JSON number that distinguishes null from an absent field.
type delay struct {
	given bool
	ms    *float64
}

// UnmarshalJSON accepts a number or null.
func (d *delay) UnmarshalJSON(b []byte) error {
	d.given = true
	return json.Unmarshal(b, &d.ms)
}

// maxDelay is the largest one-way delay, in milliseconds. With much more, nodes would time out while connecting.
const maxDelay = 500

var errUnknownName = errors.New("unknown region or node")

// changeLinks applies all changes, or none if any is invalid.
func (c *Cluster) changeLinks(changes []linkChange) error {
	for _, l := range changes {
		from, to := c.named(l.From), c.named(l.To)
		outside := func(value *float64, limit float64) bool { return value != nil && (*value < 0 || *value > limit) }
		switch {
		case len(from) == 0:
			return fmt.Errorf("%w: %q", errUnknownName, l.From)
		case len(to) == 0:
			return fmt.Errorf("%w: %q", errUnknownName, l.To)
		case outside(l.Loss, 1):
			return fmt.Errorf("loss is %v, but must be between 0 and 1", *l.Loss)
		case outside(l.Delay.ms, maxDelay):
			return fmt.Errorf("delay_ms is %v, but must be between 0 and %d", *l.Delay.ms, maxDelay)
		}
	}
	c.faults.Lock()
	defer c.faults.Unlock()
	isolated := c.isolated()
	for _, l := range changes {
		for _, from := range c.named(l.From) {
			for _, to := range c.named(l.To) {
				if from != to {
					c.network.Change(from.name, to.name, func(link *network.Link) { l.apply(link, c.configured(from, to)) })
				}
			}
		}
	}
	c.noteCuts(isolated)
	c.pulse.beat()
	return nil
}

// apply applies the change to a link. configured holds the link's initial settings.
func (l *linkChange) apply(to *network.Link, configured network.Link) {
	if l.Cut != nil {
		to.Cut = *l.Cut
	}
	if l.Flap != nil {
		to.Flap = *l.Flap
	}
	if l.Loss != nil {
		to.Loss = *l.Loss
	}
	if l.Delay.given {
		to.Delay = configured.Delay
		if l.Delay.ms != nil {
			to.Delay = time.Duration(*l.Delay.ms * float64(time.Millisecond))
		}
	}
}

// heal starts all stopped databases, and restores all links to their initial settings.
func (c *Cluster) heal() {
	c.startDatabases()

	c.faults.Lock()
	defer c.faults.Unlock()
	for _, from := range c.nodes {
		c.cuts.set(from.region, false)
		for _, to := range c.nodes {
			if from != to {
				c.network.Change(from.name, to.name, func(l *network.Link) { *l = c.configured(from, to) })
			}
		}
	}
	c.pulse.beat()
}

// configured returns the initial settings of the link from one node to another.
func (c *Cluster) configured(from, to *machine) network.Link {
	trip := roundTrip(from.region, to.region)
	if from.region == to.region {
		return network.Link{Delay: trip / 2}
	}
	if c.options.Latency >= 0 {
		trip = c.options.Latency
	}
	return network.Link{Delay: trip / 2, Loss: c.options.Loss}
}

// named returns the node with the given name, or all nodes of the region with that name.
func (c *Cluster) named(name string) (nodes []*machine) {
	for _, n := range c.nodes {
		if n.name == name || n.region == name {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
