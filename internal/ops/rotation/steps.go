package rotation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartd/gossip"
)

// describeNodes formats the matching nodes as "node A" or "nodes A, B". It returns "" if none match.
func describeNodes(holders []Holder, match func(Holder) bool) string {
	var names []string
	for _, h := range holders {
		if match(h) {
			names = append(names, h.Node)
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

// withUnknownKeys describes the nodes that do not publish their keys.
func withUnknownKeys(holders []Holder) string {
	return describeNodes(holders, func(h Holder) bool { return len(h.Keys) == 0 })
}

// missingKey describes the nodes that do not have key.
func missingKey(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return !slices.Contains(h.Keys, key) })
}

// using describes the nodes whose active key is key.
func using(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return h.uses(key) })
}

// linkedBy describes the nodes with a link that key authenticated.
func linkedBy(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return slices.Contains(h.links, key) })
}

// CanUse returns nil if key can safely become the active key, and otherwise the reason why it cannot.
func CanUse(holders []Holder, key gossip.Fingerprint) error {
	if nodes := missingKey(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be used yet: missing at %s", key, nodes)
	}
	return nil
}

// CanRemove returns nil if key can safely be removed, and otherwise the reason why it cannot.
func CanRemove(holders []Holder, key gossip.Fingerprint) error {
	if nodes := withUnknownKeys(holders); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: unknown keys at %s, whose status lists none", key, nodes)
	}
	if nodes := using(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: in use at %s", key, nodes)
	}
	if nodes := linkedBy(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: links of %s still use it; retry when they have been replaced", key, nodes)
	}
	return nil
}

// ErrWait means that the next step of a rotation is not safe yet.
var ErrWait = errors.New("wait")

// NextStep returns a sentence that describes the possible next steps, or an error that wraps [ErrWait]. A key that all
// nodes have and none uses may be either the new or the old key, so the sentence then offers both to use it and to
// remove it.
func NextStep(holders []Holder) (message string, err error) {
	if nodes := withUnknownKeys(holders); nodes != "" {
		return "", fmt.Errorf("%w: unknown keys at %s, whose status lists none", ErrWait, nodes)
	}
	first := holders[0].Keys[0]
	var others []string
	for _, h := range holders {
		if nodes := missingKey(holders, h.Keys[0]); nodes != "" {
			return "", fmt.Errorf("%w: the active key of %s is %s, which is missing at %s; add it there",
				ErrWait, using(holders, h.Keys[0]), h.Keys[0], nodes)
		}
		if !h.uses(first) {
			return "", fmt.Errorf("%w: every node has %s and %s, but %s is in use at %s and %s at %s", ErrWait,
				first, h.Keys[0], first, using(holders, first), h.Keys[0], using(holders, h.Keys[0]))
		}
		others = append(others, h.Keys[1:]...)
	}
	slices.Sort(others)
	others = slices.Compact(others)
	for _, key := range others {
		if nodes := missingKey(holders, key); nodes != "" {
			return "", fmt.Errorf("%w: all nodes use %s, and %s is missing at %s; it can be removed, but not used", ErrWait, first, key, nodes)
		}
	}
	if len(others) == 0 {
		return fmt.Sprintf("all nodes use %s, and there is no other key", first), nil
	}
	list := strings.Join(others, " and ")
	return fmt.Sprintf("every node has %s, which can now be used; all nodes use %s, so %s can also be removed", list, first, list), nil
}
