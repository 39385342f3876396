package status

import "strings"

// schema reports the features that wait for cartd migrate. The finding is OK, because everything else works and a restart
// cannot make it worse.
func (all *findings) schema(doc *Document) {
	if len(doc.AwaitingMigration) > 0 {
		all.add(OK, "schema", "these features wait until the database owner runs cartd migrate: %s", strings.Join(doc.AwaitingMigration, ", "))
	}
}
