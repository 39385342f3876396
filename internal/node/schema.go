package node

import (
	"cartd/cart/postgres"
	"cartd/cart/store"
)

// awaitingMigration names the features that wait for cartd migrate, in the store and in the ledger.
func (n *Node) awaitingMigration() (features []string) {
	if db, ok := store.As[*postgres.Store](n.store); ok {
		features = db.AwaitingMigration()
	}
	if n.sales.ledger != nil {
		features = append(features, n.sales.ledger.AwaitingMigration()...)
	}
	return features
}
