package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartd/gossip/replication"
	"cartd/internal/ops/status"
)

// Holder is a node and the fingerprints of its cluster keys. The active key comes first.
type Holder struct {
	Node   string // gossip address, or REGION/ADDRESS for a node that is known only from the WAN pool
	region string
	Keys   []string
	links  []string // keys that authenticated the node's links; known only for queried nodes
}

// uses reports whether key is the node's active key.
func (h Holder) uses(key string) bool { return len(h.Keys) > 0 && h.Keys[0] == key }

// Holders returns the keys of every node in all regions. If there may be nodes whose keys the readings do not show, it
// returns the known nodes and an error that wraps [ErrWait].
func Holders(readings []status.Reading) ([]Holder, error) {
	for _, r := range readings {
		if r.Err != nil {
			return nil, r.Err
		}
		if r.Status.Node == nil {
			return nil, fmt.Errorf("the node at %s has no cluster key, or is still starting", r.Address)
		}
		if f := r.Status.Files[status.ClusterKeysFile]; f.LastError != "" {
			return nil, fmt.Errorf("the node at %s cannot load its cluster key file: %s", r.Address, f.LastError)
		}
	}
	holders := holdersIn(readings)
	for _, r := range readings {
		if why := whyIncomplete(r, readings, holders); why != "" {
			return holders, fmt.Errorf("%w: %s", ErrWait, why)
		}
	}
	return holders, nil
}

// holdersIn returns every node that the readings mention. It uses the freshest source for each: the node itself, then a
// member of its region, then the WAN pool.
func holdersIn(readings []status.Reading) (holders []Holder) {
	known := make(map[string]bool)
	add := func(m status.Member, node string, links []string) {
		if id := cmp.Or(m.StartID, m.Name); !known[id] {
			known[id] = true
			holders = append(holders, Holder{node, m.Region, m.Keys, links})
		}
	}
	for _, r := range readings {
		add(*r.Status.Node, r.Status.Node.GossipAddress, LinkKeys(r.Status))
	}
	for _, r := range readings {
		for _, m := range r.Status.Members {
			add(m, m.GossipAddress, nil)
		}
	}
	for _, r := range readings {
		for _, m := range r.Status.WANMembers {
			add(m, m.Region+"/"+m.GossipAddress, nil)
		}
	}
	slices.SortFunc(holders, func(a, b Holder) int { return strings.Compare(a.Node, b.Node) })
	return holders
}

// LinkKeys returns the fingerprints of the keys that authenticated a node's live links, including links to remote
// regions.
func LinkKeys(doc *status.Document) (keys []string) {
	links := slices.Clone(doc.Links)
	for _, r := range doc.Regions {
		links = append(links, r.Bridges...)
	}
	for _, l := range links {
		if l.Up {
			keys = append(keys, l.Key)
		}
	}
	return keys
}

// whyIncomplete explains why holders may be missing some nodes, according to the reading r. It returns "" if r gives no
// such reason.
func whyIncomplete(r status.Reading, asked []status.Reading, holders []Holder) string {
	doc := r.Status
	if doc.Node.State == status.StateName(replication.Joining) && len(doc.Members) == 0 {
		return fmt.Sprintf("the node at %s has not joined its region yet", r.Address)
	}
	if doc.WANSeeds > 0 && len(doc.Regions)+len(doc.ForgottenRegions) == 0 {
		return fmt.Sprintf("the node at %s has not reached any region in its --join-wan, so their keys are unknown", r.Address)
	}
	for _, region := range doc.Regions {
		seen := 0
		for _, h := range holders {
			if h.region == region.Region {
				seen++
			}
		}
		switch {
		case slices.ContainsFunc(asked, func(r status.Reading) bool { return r.Status.Node.Region == region.Region }):
			// A node of that region was queried directly.
		case !region.Reachable:
			return fmt.Sprintf("region %s is unreachable, so its keys are unknown", region.Region)
		case seen < region.Processes:
			return fmt.Sprintf("region %s has %d nodes, but the keys of only %d are known; add one of its nodes to --admin",
				region.Region, region.Processes, seen)
		}
	}
	return ""
}
