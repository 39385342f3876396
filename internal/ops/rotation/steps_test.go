package rotation

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"cartd/gossip"
)

func TestKeyOfLiveLinkCannotBeRemoved(t *testing.T) {
	old, fresh := gossip.GenerateKey().Fingerprint(), gossip.GenerateKey().Fingerprint()
	holder := Holder{Node: "a:1", Keys: []string{fresh.String(), old.String()}, links: []string{fresh.String(), old.String()}}
	if err := CanRemove([]Holder{holder}, old); err == nil || !strings.Contains(err.Error(), "links of node a:1") {
		t.Errorf("CanRemove of a key that a link uses = %v, want an error that names the node", err)
	}
	holder.links = holder.links[:1]
	if err := CanRemove([]Holder{holder}, old); err != nil {
		t.Error(err)
	}
}

func TestNextStep(t *testing.T) {
	type nodes map[string]string // each node's keys, separated by spaces
	for name, tt := range map[string]struct {
		nodes   nodes
		message string
		wait    bool
	}{
		"one key":          {nodes{"a:1": "old", "b:1": "old"}, "all nodes use old, and there is no other key", false},
		"added at one":     {nodes{"a:1": "old new", "b:1": "old"}, "new is missing at node b:1", true},
		"added everywhere": {nodes{"a:1": "old new", "b:1": "old new"}, "every node has new, which can now be used", false},
		"used by one":      {nodes{"a:1": "new old", "b:1": "old new"}, "new is in use at node a:1 and old at node b:1", true},
		"used by all":      {nodes{"a:1": "new old", "b:1": "new old"}, "all nodes use new, so old can also be removed", false},
		"removed at one":   {nodes{"a:1": "new", "b:1": "new old"}, "old is missing at node a:1; it can be removed", true},
		"used too early":   {nodes{"a:1": "new old", "b:1": "old", "c:1": "old"}, "the active key of node a:1 is new, which is missing at nodes b:1, c:1; add it there", true},
		"disjoint":         {nodes{"a:1": "new", "b:1": "old"}, "the active key of node a:1 is new, which is missing at node b:1", true},
		"three keys":       {nodes{"a:1": "x y z", "b:1": "x z y"}, "every node has y and z", false},
		"no keys reported": {nodes{"a:1": "old", "b:1": ""}, "unknown keys at node b:1", true},
	} {
		var holders []Holder
		for node, keys := range tt.nodes {
			holders = append(holders, Holder{Node: node, Keys: strings.Fields(keys)})
		}
		slices.SortFunc(holders, func(a, b Holder) int { return strings.Compare(a.Node, b.Node) })
		message, err := NextStep(holders)
		if err != nil {
			message = err.Error()
		}
		if !strings.Contains(message, tt.message) || errors.Is(err, ErrWait) != tt.wait || (err != nil) != tt.wait {
			t.Errorf("%s: got %q", name, message)
		}
	}
}
