package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Setting is a node's value of a setting on which nodes must agree.
type Setting struct {
	Flag      string `json:"flag"`                 // without dashes
	Value     string `json:"value"`                // empty if the setting is not set
	PerRegion bool   `json:"per_region,omitempty"` // regions may differ from each other
	DigestKey string `json:"digest_key,omitempty"` // if Value is the digest of a secret, identifies the key that made it
}

// variant is one value of a setting, with the nodes that have it.
type variant struct {
	Setting
	nodes []string
}

// compareSettings returns a finding for each value of a setting that differs from the most common one. They are OK, because
// a rolling restart that changes a setting waits for that level after each node. Nodes that do not report a setting, because
// their release lacks it, are left out.
func compareSettings(up []Reading) (all findings) {
	for _, variants := range variantsOf(up) {
		usual := slices.MaxFunc(variants, func(a, b variant) int { return cmp.Compare(len(a.nodes), len(b.nodes)) })
		others := usual.nodes[0]
		if len(usual.nodes) > 1 {
			others = fmt.Sprintf("%d other nodes", len(usual.nodes))
		}
		for _, v := range variants {
			if v.differsFrom(usual.Setting) {
				all.add(OK, "settings", "--%s differs at %s: %s, but %s at %s",
					v.Flag, strings.Join(v.nodes, ", "), cmp.Or(v.Value, "not set"), cmp.Or(usual.Value, "not set"), others)
			}
		}
	}
	return all
}

// differsFrom reports whether the values are known to differ. During a rotation of the cluster key, digests may not be
// comparable.
func (s Setting) differsFrom(other Setting) bool {
	canCompare := s.DigestKey == other.DigestKey || s.Value == "" || other.Value == ""
	return canCompare && s.Value != other.Value
}

// variantsOf returns the variants of each setting, separately for each region if regions may differ.
func variantsOf(up []Reading) (all [][]variant) {
	type scope struct{ flag, region string }
	index := make(map[scope]int)
	for _, r := range up {
		node := r.Status.Node
		if node == nil {
			continue
		}
		for _, s := range r.Status.Settings {
			key := scope{flag: s.Flag}
			if s.PerRegion {
				key.region = node.Region
			}
			if _, found := index[key]; !found {
				index[key] = len(all)
				all = append(all, nil)
			}
			all[index[key]] = addVariant(all[index[key]], s, ShortName(node.Name))
		}
	}
	return all
}

func addVariant(variants []variant, s Setting, node string) []variant {
	i := slices.IndexFunc(variants, func(v variant) bool { return v.Setting == s })
	if i < 0 {
		return append(variants, variant{s, []string{node}})
	}
	variants[i].nodes = append(variants[i].nodes, node)
	return variants
}
