package status

import "strings"

// OtherDatabase is a live node with the same cluster key and region name as this node, but another database.
type OtherDatabase struct {
	Node   string `json:"node"`
	Member bool   `json:"member"` // it was admitted before the difference was found
	// Unrelated means that it serves without this region, and that this node's --join does not lead to it.
	Unrelated bool `json:"unrelated"`
}

// databases reports the nodes that use another database. An unrelated node is OK, so that another installation's mistake
// does not block a rolling restart.
func (all *findings) databases(doc *Document) {
	var members, refused, unrelated []string
	for _, other := range doc.OtherDatabases {
		switch name := ShortName(other.Node); {
		case other.Member:
			members = append(members, name)
		case other.Unrelated:
			unrelated = append(unrelated, name)
		default:
			refused = append(refused, name)
		}
	}
	add := func(l Level, format string, names []string) {
		if len(names) > 0 {
			all.add(l, "settings", format, strings.Join(names, ", "))
		}
	}
	add(AtRisk, "writes can be lost, because --database-url leads to another database at %s", members)
	add(AtRisk, "not admitted, because --database-url leads to another database: %s", refused)
	add(OK, "nodes with another database have this cluster key, and are kept out: %s; give each installation its own key", unrelated)
	if doc.DatabaseUncompared != "" && doc.shared() && doc.storeWritable() {
		*all = append(*all, Finding{OK, "settings", "cannot compare databases", doc.DatabaseUncompared})
	}
}
