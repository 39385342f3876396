package node

import (
	"fmt"
	"strings"
	"time"
)

const (
	// minLostZones is how many zones a node must lose to conclude that its own is cut off. After losing only one, it may
	// just as well be the survivor.
	minLostZones = 2
	// zoneLossWindow is how long before a database outage the loss of a zone counts as part of the same fault.
	zoneLossWindow = time.Minute
)

// zoneFault returns the reason that this node's zone should get no requests, or "".
func (n *Node) zoneFault() string {
	core := n.region.Core()
	zone := n.config.Cluster.Zone
	if zone == "" || core.ReachesOtherZone() {
		return ""
	}
	outage := n.outageStart()
	lacksDatabase := n.config.DatabaseURL == "" || !outage.IsZero()
	if lacksDatabase && n.config.Durability.NeedsZones() {
		return fmt.Sprintf("zone %s reaches neither a database nor another zone, which --durability needs", zone)
	}
	if outage.IsZero() {
		return ""
	}
	lost := core.LostZones(outage.Add(-zoneLossWindow))
	if len(lost) < minLostZones {
		return ""
	}
	return fmt.Sprintf("zone %s is cut off from the database and the zones %s", zone, strings.Join(lost, ", "))
}

// outageStart returns since when PostgreSQL has been unreachable or has committed nothing. It returns the zero time if
// PostgreSQL works or is not used.
func (n *Node) outageStart() time.Time {
	switch db := n.database; {
	case db == nil:
	case db.Reachable() != nil:
		return db.Stats().AwaySince
	case n.service.Stalled() != nil: // as on a primary that has lost its synchronous standby
		return n.service.Stats().StalledSince
	}
	return time.Time{}
}
