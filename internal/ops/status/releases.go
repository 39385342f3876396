package status

import (
	"maps"
	"slices"
	"strings"
)

// release returns the node's release, without the version of Go.
func (doc *Document) release() string {
	release, _, _ := strings.Cut(doc.Version, " ")
	return release
}

// releaseAt returns the release of the process with the given start id, or "" if it has not responded.
func releaseAt(up []Reading, startID string) string {
	for _, r := range up {
		if node := r.Status.Node; node != nil && node.StartID == startID {
			return r.Status.release()
		}
	}
	return ""
}

// compareReleases returns a finding if the nodes run different releases. It is OK, because a rolling upgrade waits for that level
// after each node.
func compareReleases(up []Reading) (all findings) {
	nodes := make(map[string][]string) // by release
	for _, r := range up {
		name := r.Address
		if r.Status.Node != nil {
			name = ShortName(r.Status.Node.Name)
		}
		nodes[r.Status.release()] = append(nodes[r.Status.release()], name)
	}
	if len(nodes) < 2 {
		return nil
	}

	// The rarest comes first, since a long finding is shortened.
	releases := slices.Sorted(maps.Keys(nodes))
	slices.SortStableFunc(releases, func(a, b string) int { return len(nodes[a]) - len(nodes[b]) })

	var parts []string
	for _, release := range releases {
		parts = append(parts, release+" at "+strings.Join(nodes[release], ", "))
	}
	all.add(OK, "release", "the nodes run different releases: %s", strings.Join(parts, "; "))
	return all
}
