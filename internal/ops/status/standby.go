package status

// Standby says from which standby a node reads carts while the database has no primary.
type Standby struct {
	Listed  bool   `json:"listed"`            // --database-url has several servers
	Address string `json:"address,omitempty"` // empty if no standby can be read
	WhyNot  string `json:"why_not,omitempty"`
}

// standby reports during an outage whether a standby is read, and otherwise warns of a listed one that could not be. The findings
// are OK, because the outage has one of its own.
func (all *findings) standby(doc *Document) {
	s := doc.Store.Standby
	switch {
	case s == nil:
	case !doc.Store.Reachable && s.Address != "":
		all.add(OK, "standby", "reading carts from the standby %s until there is a primary", s.Address)
	case !doc.Store.Reachable:
		*all = append(*all, Finding{OK, "standby", "no standby is read", s.WhyNot})
	case s.Listed && s.Address == "":
		*all = append(*all, Finding{OK, "standby", "no standby could be read if the primary failed now", s.WhyNot})
	}
}
