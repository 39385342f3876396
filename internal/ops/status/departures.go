package status

import "time"

// Departure is a node with a local store that stopped before the other nodes had all its carts.
type Departure struct {
	Node string    `json:"node"` // its gossip address
	Time time.Time `json:"time"`
}

func (all *findings) departures(doc *Document) {
	for _, d := range doc.Departures {
		all.add(AtRisk, "handover", "%s stopped before it had handed over its carts, so some may be only on its disk; "+
			"start it again, or accept the loss with cartd members forget %[1]s", d.Node)
	}
}
