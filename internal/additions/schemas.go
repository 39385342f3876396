// Package additions lists the additions to the released schemas, which are SQL files in migrations/additions.
package additions

import "cartd/migrations"

// Schema is a released schema with its additions.
type Schema struct {
	Additions []Addition
}

// Ledger is the schema of the checkout ledger.
var Ledger = Schema{Additions: mustRead(migrations.Ledger, "additions/ledger")}

// CreateTables returns the statements that create the added tables and their indexes if they are missing.
func (s Schema) CreateTables() (statements []string) {
	for _, a := range s.Additions {
		if len(a.Tables) == 0 {
			continue
		}
		statements = append(statements, a.Statements...)
		for _, i := range a.Indexes {
			statements = append(statements, "CREATE INDEX IF NOT EXISTS "+i.Name+" ON "+i.Table+" "+i.Definition)
		}
	}
	return statements
}
