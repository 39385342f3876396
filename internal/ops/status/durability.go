package status

import (
	"fmt"
	"strings"
)

// durability checks whether enough regions are reachable for --durability.
func (all *findings) durability(doc *Document) {
	d := doc.Durability
	if d == nil {
		return
	}
	reached := 1
	var lost []string
	for _, r := range doc.Regions {
		if r.Reachable {
			reached++
		} else {
			lost = append(lost, r.Region)
		}
	}
	switch {
	case reached < d.Regions && doc.Ready: // a starting node has no routes yet
		remedy := "connect another region, or restart with a lower --durability"
		if len(lost) > 0 {
			remedy = fmt.Sprintf("if %s is permanently lost, run cartd regions forget %s", strings.Join(lost, " or "), nameOrPlaceholder(lost))
		}
		all.add(Failing, "durability", "--durability %s needs %d regions, and this node reaches %d; %s", d.Configured, d.Regions, reached, remedy)
	case d.Effective != d.Configured: // the operator chose this, so it must not block a rolling restart
		all.add(OK, "durability", "--durability %s falls back to %s because a region is forgotten; requests that ask for more get 503",
			d.Configured, d.Effective)
	}
}

func nameOrPlaceholder(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return "NAME"
}
