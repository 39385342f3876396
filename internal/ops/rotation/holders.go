package rotation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// Holder is a node and the fingerprints of its keys, of the one in use first.
type Holder struct {
	Node   string // its gossip address; of a node that only the pool of all regions tells of, as REGION/ADDRESS
	region string
	Keys   []string
	links  []string // keys that its links were proven with, where the node was asked
}

// uses reports whether the node uses a key.
func (h Holder) uses(key string) bool { return len(h.Keys) > 0 && h.Keys[0] == key }

// Holders returns who has which keys, in all regions. Where the readings know of nodes whose keys they cannot tell, it returns the
// others and ErrWait.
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

// holdersIn returns each node that some nodes tell of, by the freshest word: its own, that of its region, that of the others.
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

// LinkKeys returns the keys that the links of a node were proven with, those with other regions too.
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

// unseen says which nodes may be missing among the holders, by what one of those that were asked knows, or returns nothing.
func whyIncomplete(r status.Reading, asked []status.Reading, holders []Holder) string {
	doc := r.Status
	if doc.Node.State == status.StateName(gossip.Joining) && len(doc.Members) == 0 {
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
		case slices.ContainsFunc(asked, func(r status.Reading) bool { return r.Status.Node.Region == region.Region }): // it speaks for itself
		case !region.Reachable:
			return fmt.Sprintf("region %s is unreachable, so its keys are unknown", region.Region)
		case seen < region.Processes:
			return fmt.Sprintf("region %s has %d nodes, but the keys of only %d are known; add one of its nodes to --admin", region.Region, region.Processes, seen)
		}
	}
	return ""
}
