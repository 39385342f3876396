package status

import (
	"testing"
	"time"

	"cartd/gossip/replication"
)

// healthy returns the status of a node in a healthy region of three nodes and a database.
func healthy() *Document {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	doc := &Document{
		Time: now, Ready: true, Linked: 2, Needed: 1,
		Checks:  map[string]string{"serving": "ok", "store": "ok", "joining": "ok", "clock": "ok", "peers": "2 linked, 1 needed"},
		Node:    &Member{Name: "10.0.0.1:7946/a1", StartID: "a1", Zone: "one", State: "active"},
		Refused: Refused{Network: map[string]uint64{"gossip-key": 0}, Payloads: map[string]int64{"malformed": 0}},
		Carts:   &Carts{Resident: 1000, Unsaved: 12, OldestUnsaved: 0.3},
		Store:   &Store{Kind: "postgres", Reachable: true},
		Audit:   &Audit{Known: true, Rate: 1000, Last: &AuditPass{Ended: now.Add(-time.Hour), Carts: 100_000_000}},

		ChangeLog: &ChangeLog{Used: true},
	}
	for _, peer := range []string{"10.0.0.2:7946/b2", "10.0.0.3:7946/c3"} {
		id := peer[len(peer)-2:]
		doc.Members = append(doc.Members, Member{Name: peer, StartID: id})
		doc.Links = append(doc.Links, Link{Peer: peer, StartID: id, Up: true, RoundTrip: 0.0004, BacklogItems: 3, Lag: 0.02})
	}
	return doc
}

// regions makes the node a bridge with a reachable remote region, and returns that region.
func regions(doc *Document) *Region {
	doc.Node.Bridge, doc.Node.Region, doc.WANAddress, doc.Abroad = true, "eu", "10.0.0.1:7948", 3
	doc.WANMembers = []Member{{Name: "10.1.0.1:7946/d4", StartID: "d4", Region: "us", Bridge: true}}
	doc.Regions = []Region{{
		Region: "us", Reachable: true, Since: doc.Time.Add(-2 * time.Hour), Via: "10.1.0.1:7946/d4", RoundTrip: 0.08, Lag: 0.05,
		Crossings: replication.Crossings{Sent: 120_000, Received: 110_000, Dropped: 7, LastDropped: doc.Time.Add(-time.Hour)},
		Bridges: []Link{
			{Peer: "10.1.0.1:7946/d4", StartID: "d4", Up: true, RoundTrip: 0.08},
			{Peer: "10.1.0.2:7946/e5", StartID: "e5", LastError: "i/o timeout"},
		},
	}}
	return &doc.Regions[0]
}

// cutOff makes a region unreachable.
func cutOff(r *Region) *Region {
	r.Reachable, r.RoundTrip, r.Via = false, 0, ""
	r.Bridges[0].Up, r.Bridges[0].LastError = false, "i/o timeout"
	return r
}

// standalone removes the node from its cluster, and sets the kind of its store.
func standalone(doc *Document, kind string) {
	doc.Node, doc.Members, doc.Links, doc.Linked, doc.Needed = nil, nil, nil, 0, 0
	doc.Store.Kind = kind
}

func lose(doc *Document, peers int) {
	doc.Linked -= peers
	for i := range peers {
		doc.Links[i].Up, doc.Links[i].LastError = false, "EOF"
	}
	doc.Members = doc.Members[peers:]
}

func databaseDown(doc *Document) {
	doc.Store.Reachable, doc.Store.AwaySince, doc.Store.LastError = false, doc.Time.Add(-2*time.Minute), "connection refused"
}

func TestRestartedNodeCountsOnce(t *testing.T) {
	doc := healthy()
	doc.Members = append(doc.Members, Member{Name: "10.0.0.1:7946/a0"}, Member{Name: "10.0.0.2:7946/b0"})
	if n := doc.Nodes(); n != 3 {
		t.Errorf("got %d nodes, want 3", n)
	}
}
