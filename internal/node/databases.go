package node

import (
	"fmt"

	"cartd/gossip"
	"cartd/internal/ops/status"
)

// sharedDatabase returns the database that the node must share with its region, or nil if it has a local store.
func (n *Node) sharedDatabase() gossip.Database {
	if n.database == nil {
		return nil
	}
	return n.database
}

// awaitsAdmission reports whether the node is still comparing its database with another node's, or has been refused.
func (n *Node) awaitsAdmission() bool {
	report := n.region.Databases()
	return report.Pending || report.RefusedBy != ""
}

// mayHaveWrongDatabase reports whether what this node saves may not reach its region's database.
func (n *Node) mayHaveWrongDatabase() bool {
	needsAdmission := n.config.DatabaseURL != "" && len(n.config.Cluster.Join) > 0
	return needsAdmission && n.joining.Load()
}

// databaseRefusal returns a message for the operator if the nodes at --join use another database. Otherwise it returns "".
func (n *Node) databaseRefusal() string {
	by := n.region.Databases().RefusedBy
	if by == "" {
		return ""
	}
	return fmt.Sprintf("refused by %s, which uses another database; correct --database-url or --join", status.ShortName(by))
}

// fillDatabases adds the results of comparing databases with other nodes.
func fillDatabases(doc *status.Document, report gossip.DatabaseReport) {
	doc.DatabaseUncompared = errorText(report.Err)
	for _, p := range report.Different {
		doc.OtherDatabases = append(doc.OtherDatabases, status.OtherDatabase{Node: p.Name, Member: p.Member, Unrelated: p.Unrelated})
	}
}
