package node

import (
	"strings"

	"cartd/internal/ops/status"
)

// poolStatus returns an entry for each PostgreSQL server that the node uses. doc must have its checkout status.
func (n *Node) poolStatus(doc *status.Document) (pools []status.Pool) {
	if db := n.database; db != nil {
		s := db.Stats()
		pools = append(pools, status.Pool{Server: serverOf(n.storeLocation), Carts: s.Writers.Max + s.Readers.Max, Allowed: db.AllowedConns()})
	}
	if n.sales.shared == nil || doc.Checkout.NotSetUp {
		return pools
	}
	ledger := status.Pool{Server: serverOf(n.sales.location)}
	ledger.Ledger, ledger.Allowed = n.sales.shared.Connections()
	if len(pools) > 0 && pools[0].Server == ledger.Server {
		pools[0].Ledger = ledger.Ledger
		return pools
	}
	return append(pools, ledger)
}

// serverOf removes the database's name from a [pg.Address].
func serverOf(address string) string { return address[:max(0, strings.LastIndex(address, "/"))] }
