package node

// awaitingMigration names the features that wait for cartd migrate, in the store and in the ledger.
func (n *Node) awaitingMigration() (features []string) {
	if n.database != nil {
		features = n.database.AwaitingMigration()
	}
	if n.sales.shared != nil {
		features = append(features, n.sales.shared.AwaitingMigration()...)
	}
	return features
}
