package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartd/gossip"
)

// keyHolder is a node and the fingerprints of its keys, of the one in use first.
type keyHolder struct {
	node   string // its gossip address; of a node that only the pool of all regions tells of, as REGION/ADDRESS
	region string
	keys   []string
	links  []string // keys that its links were proven with, where the node was asked
}

// uses reports whether the node uses a key.
func (h keyHolder) uses(key string) bool { return len(h.keys) > 0 && h.keys[0] == key }

// keyHolders asks nodes who has which keys, in all regions. Where they know of nodes whose keys they cannot tell, it returns the
// others and errWait.
func keyHolders(ctx context.Context, c adminConfig) ([]keyHolder, error) {
	readings := c.ask(ctx)
	for _, r := range readings {
		if r.err != nil {
			return nil, r.err
		}
		if r.status.Node == nil {
			return nil, fmt.Errorf("the node at %s has no cluster key, or has just been started", r.address)
		}
		if f := r.status.Files[keyFileFlag]; f.LastError != "" {
			return nil, fmt.Errorf("the file of cluster keys at %s is no good: %s", r.address, f.LastError)
		}
	}
	holders := holdersIn(readings)
	for _, r := range readings {
		if why := unseen(r, readings, holders); why != "" {
			return holders, fmt.Errorf("%w: %s", errWait, why)
		}
	}
	return holders, nil
}

// holdersIn returns each node that some nodes tell of, by the freshest word: its own, that of its region, that of the others.
func holdersIn(readings []reading) (holders []keyHolder) {
	known := make(map[string]bool)
	add := func(m memberStatus, node string, links []string) {
		if id := cmp.Or(m.StartID, m.Name); !known[id] {
			known[id] = true
			holders = append(holders, keyHolder{node, m.Region, m.Keys, links})
		}
	}
	for _, r := range readings {
		add(*r.status.Node, r.status.Node.GossipAddress, linkKeys(r.status))
	}
	for _, r := range readings {
		for _, m := range r.status.Members {
			add(m, m.GossipAddress, nil)
		}
	}
	for _, r := range readings {
		for _, m := range r.status.WANMembers {
			add(m, m.Region+"/"+m.GossipAddress, nil)
		}
	}
	slices.SortFunc(holders, func(a, b keyHolder) int { return strings.Compare(a.node, b.node) })
	return holders
}

// linkKeys returns the keys that the links of a node were proven with, those with other regions too.
func linkKeys(z *status) (keys []string) {
	links := slices.Clone(z.Links)
	for _, r := range z.Regions {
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
func unseen(r reading, asked []reading, holders []keyHolder) string {
	z := r.status
	if z.Node.State == stateName(gossip.Joining) && len(z.Members) == 0 {
		return fmt.Sprintf("the node at %s has not met its region yet", r.address)
	}
	if z.WANSeeds > 0 && len(z.Regions)+len(z.ForgottenRegions) == 0 {
		return fmt.Sprintf("the node at %s has met no region of its --join-wan, and their keys are unknown", r.address)
	}
	for _, region := range z.Regions {
		seen := 0
		for _, h := range holders {
			if h.region == region.Region {
				seen++
			}
		}
		switch {
		case slices.ContainsFunc(asked, func(r reading) bool { return r.status.Node.Region == region.Region }): // it speaks for itself
		case !region.Reachable:
			return fmt.Sprintf("region %s cannot be reached, and its keys are unknown", region.Region)
		case seen < region.Processes:
			return fmt.Sprintf("region %s has %d nodes, and the keys of %d are known: name one of them in --admin", region.Region, region.Processes, seen)
		}
	}
	return ""
}

// nodesThat names the nodes that something is true of, or returns nothing.
func nodesThat(holders []keyHolder, is func(keyHolder) bool) string {
	var names []string
	for _, h := range holders {
		if is(h) {
			names = append(names, h.node)
		}
	}
	switch len(names) {
	case 0:
		return ""
	case 1:
		return "node " + names[0]
	}
	return "nodes " + strings.Join(names, ", ")
}

// silent names the nodes that do not tell their keys.
func silent(holders []keyHolder) string {
	return nodesThat(holders, func(h keyHolder) bool { return len(h.keys) == 0 })
}

// lacking names the nodes that lack a key.
func lacking(holders []keyHolder, key string) string {
	return nodesThat(holders, func(h keyHolder) bool { return !slices.Contains(h.keys, key) })
}

// using names the nodes that use a key.
func using(holders []keyHolder, key string) string {
	return nodesThat(holders, func(h keyHolder) bool { return h.uses(key) })
}

// linkedBy names the nodes that have links which were proven with a key.
func linkedBy(holders []keyHolder, key string) string {
	return nodesThat(holders, func(h keyHolder) bool { return slices.Contains(h.links, key) })
}

// canUse returns why a key is not to be used yet, or nil.
func canUse(holders []keyHolder, key gossip.Fingerprint) error {
	if who := lacking(holders, key.String()); who != "" {
		return fmt.Errorf("%v cannot be used yet: missing at %s", key, who)
	}
	return nil
}

// canRemove returns why a key is not to be removed yet, or nil.
func canRemove(holders []keyHolder, key gossip.Fingerprint) error {
	if who := silent(holders); who != "" {
		return fmt.Errorf("%v cannot be removed yet: unknown keys at %s, of a version before there were several", key, who)
	}
	if who := using(holders, key.String()); who != "" {
		return fmt.Errorf("%v cannot be removed yet: in use at %s", key, who)
	}
	if who := linkedBy(holders, key.String()); who != "" {
		return fmt.Errorf("%v cannot be removed yet: links of %s were made with it, and are about to be replaced", key, who)
	}
	return nil
}

// errWait says that the next step of a rotation has to wait.
var errWait = errors.New("wait")

// nextStep says in a sentence what can be done next, or returns why nothing can yet. Whether a key that all have
// and none uses is the next one or the former one, it cannot know.
func nextStep(holders []keyHolder) (says string, err error) {
	if who := silent(holders); who != "" {
		return "", fmt.Errorf("%w: unknown keys at %s, of a version before there were several", errWait, who)
	}
	first := holders[0].keys[0]
	var others []string
	for _, h := range holders {
		if who := lacking(holders, h.keys[0]); who != "" {
			return "", fmt.Errorf("%w: %s uses %s, which is missing at %s: add it there", errWait, using(holders, h.keys[0]), h.keys[0], who)
		}
		if !h.uses(first) {
			return "", fmt.Errorf("%w: every node has %s and %s, %s in use at %s and %s at %s", errWait,
				first, h.keys[0], first, using(holders, first), h.keys[0], using(holders, h.keys[0]))
		}
		others = append(others, h.keys[1:]...)
	}
	slices.Sort(others)
	others = slices.Compact(others)
	for _, key := range others {
		if who := lacking(holders, key); who != "" {
			return "", fmt.Errorf("%w: all use %s, and %s is missing at %s; it can be removed, but not used", errWait, first, key, who)
		}
	}
	if len(others) == 0 {
		return fmt.Sprintf("all use %s, and there is no other key", first), nil
	}
	list := strings.Join(others, " and ")
	return fmt.Sprintf("every node has %s: it can be used now; all use %s: %s can be removed", list, first, list), nil
}
