package rotation

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"cartd/gossip"
)

// nodesThat names the nodes that something is true of, or returns nothing.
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

// silent names the nodes that do not tell their keys.
func withUnknownKeys(holders []Holder) string {
	return describeNodes(holders, func(h Holder) bool { return len(h.Keys) == 0 })
}

// lacking names the nodes that lack a key.
func missingKey(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return !slices.Contains(h.Keys, key) })
}

// using names the nodes that use a key.
func using(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return h.uses(key) })
}

// linkedBy names the nodes that have links which were proven with a key.
func linkedBy(holders []Holder, key string) string {
	return describeNodes(holders, func(h Holder) bool { return slices.Contains(h.links, key) })
}

// CanUse returns why a key is not to be used yet, or nil.
func CanUse(holders []Holder, key gossip.Fingerprint) error {
	if nodes := missingKey(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be used yet: missing at %s", key, nodes)
	}
	return nil
}

// CanRemove returns why a key is not to be removed yet, or nil.
func CanRemove(holders []Holder, key gossip.Fingerprint) error {
	if nodes := withUnknownKeys(holders); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: unknown keys at %s, whose release predates key rotation", key, nodes)
	}
	if nodes := using(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: in use at %s", key, nodes)
	}
	if nodes := linkedBy(holders, key.String()); nodes != "" {
		return fmt.Errorf("%v cannot be removed yet: links of %s still use it; retry when they have been replaced", key, nodes)
	}
	return nil
}

// ErrWait says that the next step of a rotation has to wait.
var ErrWait = errors.New("wait")

// NextStep says in a sentence what can be done next, or returns why nothing can yet. Whether a key that all have
// and none uses is the next one or the former one, it cannot know.
func NextStep(holders []Holder) (message string, err error) {
	if nodes := withUnknownKeys(holders); nodes != "" {
		return "", fmt.Errorf("%w: unknown keys at %s, whose release predates key rotation", ErrWait, nodes)
	}
	first := holders[0].Keys[0]
	var others []string
	for _, h := range holders {
		if nodes := missingKey(holders, h.Keys[0]); nodes != "" {
			return "", fmt.Errorf("%w: the active key of %s is %s, which is missing at %s; add it there", ErrWait, using(holders, h.Keys[0]), h.Keys[0], nodes)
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
