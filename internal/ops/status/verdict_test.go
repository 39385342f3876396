package status

import (
	"testing"
	"time"
)

func TestJudge(t *testing.T) {
	for _, test := range []struct {
		name   string
		change func(doc *Document)
		level  Level
		want   string // the first finding
	}{
		{"healthy", func(*Document) {}, OK, ""},
		{"one of three nodes lost", func(doc *Document) { lose(doc, 1) }, OK, "lost: 10.0.0.2:7946 is gone: EOF"},
		{"node replaced", func(doc *Document) { lose(doc, 1); doc.Members[0].Name = "10.0.0.2:7946/d4" }, OK, ""},
		{
			"all peers lost", func(doc *Document) { lose(doc, 2) }, AtRisk,
			"holders: 0 peers linked, 1 needed; only the database holds writes",
		},
		{"no link with a live member", func(doc *Document) { doc.Linked, doc.Links[1].Up = 1, false }, AtRisk, "link: connection to 10.0.0.3:7946 is down: "},
		{"database down", databaseDown, AtRisk, "database: unreachable for 2m0s: connection refused"},
		{"database down, one peer lost", func(doc *Document) { databaseDown(doc); lose(doc, 1) }, AtRisk, "database: unreachable for 2m0s: connection refused"},
		{
			"database down, all peers lost", func(doc *Document) { databaseDown(doc); lose(doc, 2) }, Failing,
			"holders: 0 peers linked, 1 needed, and no database; writes cannot be made durable",
		},
		{"the database is full", func(doc *Document) {
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time.Add(-time.Second), "No space left on device"
		}, AtRisk, "database: commits failing for 1s: No space left on device"},
		{"database full, all peers lost", func(doc *Document) {
			lose(doc, 2)
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time, "No space left on device"
		}, Failing, "holders: 0 peers linked, 1 needed, and no database; writes cannot be made durable"},
		{
			"database rejects a cart", func(doc *Document) { doc.Store.RefusedCarts, doc.Store.RefusedBy = 1, "MJmv: not this one" }, AtRisk,
			"rejected: carts that the database rejects while it accepts the others: 1; MJmv: not this one",
		},
		{"forgotten region is still a seed", func(doc *Document) {
			doc.WANSeeds, doc.WANSeedsStale, doc.ForgottenRegions = 1, true, []string{"us"}
		}, OK, ""},
		{
			"stale seeds", func(doc *Document) { regions(doc); doc.WANSeedsStale = true }, OK,
			"seeds: no remote node responds at the --join-wan addresses; update them, or the regions may not reconnect after all nodes restart",
		},
		{
			"being filled", func(doc *Document) { regions(doc).Unfilled = 96 }, OK,
			"filling: 4000 of 4096 slots compared with us; missing carts are fetched from that region",
		},
		{
			"duplicate remote region name", func(doc *Document) { regions(doc).Divided = true }, AtRisk,
			"region: two groups of nodes claim region us; the region is partitioned, or two regions share a name",
		},
		{"enough regions", func(doc *Document) { regions(doc); doc.Durability = &Durability{"regions=2", "regions=2", 2} }, OK, ""},
		{
			"too few regions", func(doc *Document) { cutOff(regions(doc)); doc.Durability = &Durability{"regions=2", "regions=2", 2} }, Failing,
			"durability: --durability regions=2 needs 2 regions, and this node reaches 1; if us is permanently lost, run cartd regions forget us",
		},
		{
			"too few regions are known", func(doc *Document) { regions(doc); doc.Durability = &Durability{"regions=3", "regions=3", 3} }, Failing,
			"durability: --durability regions=3 needs 3 regions, and this node reaches 2; connect another region, or restart with a lower --durability",
		},
		{
			"the durability falls back", func(doc *Document) { doc.Durability = &Durability{"regions=2", "regions=1", 1} }, OK,
			"durability: --durability regions=2 falls back to regions=1 because a region is forgotten; requests that ask for more get 503",
		},
		{"local stores", func(doc *Document) { doc.Store.Kind = "sqlite" }, OK, ""},
		{
			"local stores, all peers lost", func(doc *Document) { doc.Store.Kind = "sqlite"; lose(doc, 2) }, Failing,
			"holders: 0 peers linked, 1 needed, and no database; writes cannot be made durable",
		},
		{"standalone", func(doc *Document) { standalone(doc, "sqlite") }, OK, ""},
		{"standalone, disk full", func(doc *Document) {
			standalone(doc, "sqlite")
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time, "disk full"
		}, Failing, "disk: commits failing for 0s: disk full"},
		{"standalone, database down", func(doc *Document) { standalone(doc, "postgres"); databaseDown(doc) }, Failing, "database: unreachable for 2m0s: connection refused"},
		{
			"standalone beside a region", func(doc *Document) { standalone(doc, "postgres"); doc.Store.Mixed = true }, AtRisk,
			"mixed: a standalone node shares the database with a running region, and may serve stale carts; " +
				"give it the region's cluster settings, or stop it",
		},
		{"starting", func(doc *Document) {
			*doc = Document{Time: doc.Time, Checks: map[string]string{"serving": "starting", "store": "ok"}}
		}, AtRisk, "serving: the node is not ready: starting"},
		{"joining", func(doc *Document) { doc.Checks["joining"] = "finding out" }, AtRisk, "joining: the node is not ready: finding out"},
		{"behind", func(doc *Document) { doc.Carts.OldestUnsaved = 12 }, AtRisk, "backlog: carts with unsaved writes: 12, the oldest for 12s"},
		{
			"memory is full in an outage", func(doc *Document) { databaseDown(doc); doc.Carts.MemoryFull, doc.Carts.OldestUnsaved = true, 120 }, Failing,
			"memory: memory is full, so writes get 503; keep the nodes running, and bring the database back",
		},
		{
			"memory is full behind a slow database", func(doc *Document) { doc.Carts.MemoryFull, doc.Carts.OldestUnsaved = true, 12 }, AtRisk,
			"memory: memory is full, so no cart is loaded or created; keep the nodes running, and check the database and the peers",
		},
		{
			"memory is full, but the peers save", func(doc *Document) { databaseDown(doc); doc.Carts.MemoryFull = true }, AtRisk,
			"database: unreachable for 2m0s: connection refused",
		},
		{"memory is full for a moment", func(doc *Document) { doc.Carts.MemoryFull = true }, OK, ""},
		{"normal flush delay", func(doc *Document) { doc.Carts.OldestUnsaved = 6 }, OK, ""},
		{
			"under-replicated", func(doc *Document) { doc.Carts.UnderReplicated = 4 }, AtRisk,
			"backlog: carts with unsaved writes that fewer than 2 live nodes are known to hold: 4",
		},
		{"a peer lags", func(doc *Document) { doc.Links[0].Lag = 4 }, AtRisk, "link: 10.0.0.2:7946 lags by 4s; unacknowledged changes: 3"},
		{
			"a peer needs sync", func(doc *Document) { doc.Links[0].NeedsSync = true }, AtRisk,
			"link: 10.0.0.2:7946 may be missing changes; repair is in progress",
		},
		{
			"small clock skew", func(doc *Document) { doc.Clock.Offset = -7.5 }, AtRisk,
			"clock: differs from the other nodes by 7.5s; above 1 minute the node becomes unready",
		},
		{
			"large clock skew", func(doc *Document) { doc.Clock = Clock{90, true} }, AtRisk,
			"clock: differs from most other nodes by 1m30s (limit: 1 minute); the node is not ready and rejects writes",
		},
		{
			"large clock skew, all peers lost", func(doc *Document) { lose(doc, 2); doc.Clock = Clock{172800, true} }, Failing,
			"clock: differs from most other nodes by 48h0m (limit: 1 minute); the node is not ready and rejects writes",
		},
		{
			"newer carts", func(doc *Document) { doc.Store.Newer = 2 }, OK,
			"newer: stored carts written by a later release: 2; they are kept, and get 503 until this node is upgraded",
		},
		{
			"pulled carts do not fit", func(doc *Document) { doc.Carts.Retained.Unretained = 7 }, OK,
			"retained: carts pulled from other regions that do not fit into the failover buffer: 7; " +
				"after a failover within --database-lag they must be pulled again",
		},
		{
			"damaged carts", func(doc *Document) { doc.Store.Damaged = 2 }, AtRisk,
			"damaged: stored carts that fail their checksum: 2; they get 503 unless a node has them in memory",
		},
		{
			"a key file that cannot be read", func(doc *Document) {
				doc.Files = map[string]File{"catalog": {}, ClusterKeysFile: {LastError: "line 2 is no key"}}
			}, AtRisk,
			"file: --cluster-key-file: line 2 is no key; keeping the previous contents, and a restart would fail",
		},
		{
			"too few owners", func(doc *Document) { doc.Slots = &Slots{Sites: 9, Own: 1365, UnderReplicated: 12} }, AtRisk,
			"slots: with fewer than 2 live owners: 12; their writes go to other nodes or the database",
		},
		{"rejected traffic", func(doc *Document) {
			doc.Refused.Network = map[string]uint64{"link-certificate": 3, "gossip-key": 7}
			doc.Refused.NetworkLast = doc.Time.Add(-time.Minute)
		}, OK, "rejected: traffic at the peer ports, most recently 1m0s ago: gossip-key 7, link-certificate 3"},
		{"regions", func(doc *Document) { regions(doc) }, OK, ""},
		{
			"region unreachable", func(doc *Document) { cutOff(regions(doc)) }, AtRisk,
			"region: us unreachable for 2h0m; writes are not replicated there: i/o timeout",
		},
		{
			"region unreachable, seen from a non-bridge", func(doc *Document) { cutOff(regions(doc)); doc.Node.Bridge = false }, AtRisk,
			"region: us unreachable for 2h0m; writes are not replicated there: no bridge of this region has a link to it",
		},
		{
			"a region without bridges", func(doc *Document) { cutOff(regions(doc)).Bridges = nil }, AtRisk,
			"region: us unreachable for 2h0m; writes are not replicated there: none of its nodes is a bridge",
		},
		{"region reachable through another bridge", func(doc *Document) {
			us := cutOff(regions(doc))
			us.Reachable, us.Via = true, "10.0.0.2:7946/b2"
		}, AtRisk, "region: us is reachable only through 10.0.0.2:7946: i/o timeout"},
		{
			"WAN gossip blocked", func(doc *Document) { regions(doc); doc.WANMembers = nil }, AtRisk,
			"region: us is linked, but no gossip from its nodes arrives at the --wan-listen port; a new bridge would not be discovered",
		},
		{
			"no other region", func(doc *Document) { regions(doc); doc.Regions, doc.WANSeeds = nil, 2 }, AtRisk,
			"regions: no remote region is known: no node of another region responds at the --join-wan addresses",
		},
		{
			"no other region yet", func(doc *Document) { regions(doc); doc.Regions, doc.WANSeeds, doc.RanAlone = nil, 2, true }, OK,
			"regions: no node of another region responds at the --join-wan addresses yet; this region ran alone before, and keeps selling",
		},
		{
			"duplicate local region name", func(doc *Document) { regions(doc); doc.WANStrays = []string{"10.1.0.1:7946/d4", "10.1.0.2:7946/e5"} }, AtRisk,
			"regions: nodes that claim region eu but are not its members, such as 10.1.0.1:7946: 2; the region is partitioned, or two regions share a name",
		},
		{
			"an old region is recalled", func(doc *Document) { doc.RecalledRegions, doc.Wire = []string{"us"}, 1 }, AtRisk,
			"waiting: new features are disabled because these regions were not fully upgraded when last seen: us; if one is permanently lost, run cartd regions forget us",
		},
		{
			"a region of the previous release is recalled", func(doc *Document) { doc.RecalledRegions, doc.Wire = []string{"us"}, 7 }, OK,
			"recalled: regions not seen since startup: us; using their last known versions, customer keys and ledgers; " +
				"if one is permanently lost, run cartd regions forget us",
		},
		{
			"region has not reported its ledger", func(doc *Document) { doc.RecalledRegions, doc.Checkout = []string{"us"}, &Checkout{Uncompared: true} }, AtRisk,
			"ledger: checkout is unavailable until all regions have reported their ledger; reconnect us; if one is stopped for good, " +
				"make sure that this node's ledger has the sales of all regions, then run cartd regions forget us",
		},
		{"the first region", func(doc *Document) { regions(doc); doc.Regions = nil }, OK, ""},
		{"a region lags", func(doc *Document) { regions(doc).Lag = 8 }, AtRisk, "lag: changes from us arrive up to 8s late"},
		{"a region catches up", func(doc *Document) {
			us := regions(doc)
			us.Lag, us.Since, us.Crossings.LastDropped = 3600, doc.Time.Add(-CatchUp/2), doc.Time
		}, OK, ""},
		{
			"cross-region items dropped", func(doc *Document) { regions(doc).Crossings.LastDropped = doc.Time.Add(-2 * time.Second) }, AtRisk,
			"dropped: items dropped between this region and us, most recently 2s ago: 7; repair resends them",
		},
		{
			"remote regions hold writes", func(doc *Document) { regions(doc); doc.Abroad = 2; lose(doc, 2); databaseDown(doc) }, AtRisk,
			"holders: 0 peers linked, 1 needed, and no database; only remote regions hold writes",
		},
		{"rejected changes", func(doc *Document) { doc.Refused.Payloads["too-new"] = 1 }, OK, "rejected: changes from other nodes: too-new 1"},
		{"persistently rejected changes", func(doc *Document) {
			doc.Refused.Payloads["over-memory"], doc.Refused.PayloadsFor = 79, map[string]float64{"over-memory": 65}
		}, AtRisk, "rejected: changes from other nodes, for 1m5s: over-memory 79; only those nodes hold them"},
		{"region briefly out of sync", func(doc *Document) { us := regions(doc); us.NeedSync, us.NeedSyncFor = 2, 5 }, OK, ""},
		{
			"region persistently out of sync", func(doc *Document) { us := regions(doc); us.NeedSync, us.NeedSyncFor = 2, 45 }, AtRisk,
			"sync: us out of sync for 45s; either region may be missing the other's writes",
		},
		{
			"remote clock ahead", func(doc *Document) { regions(doc).Bridges[0].ClockOffset = 600 }, AtRisk,
			"clock: the clock of 10.1.0.1:7946 in us is 10m0s ahead of this region's; concurrent writes may be ordered wrongly",
		},
		{
			"remote clock behind", func(doc *Document) { regions(doc).Bridges[0].ClockOffset = -7 }, AtRisk,
			"clock: the clock of 10.1.0.1:7946 in us is 7s behind this region's; concurrent writes may be ordered wrongly",
		},
		{
			"local skew is not blamed on the remote region", func(doc *Document) { doc.Clock.Offset, regions(doc).Bridges[0].ClockOffset = 30, 31 }, AtRisk,
			"clock: differs from the other nodes by 30s; above 1 minute the node becomes unready",
		},
	} {
		doc := healthy()
		test.change(doc)
		found, first := Judge(doc), ""
		if len(found) > 0 {
			first = found[0].About + ": " + found[0].String()
		}
		if got := worst(found); got != test.level || first != test.want {
			t.Errorf("%s: got %v with %q, want %v with %q", test.name, got, first, test.level, test.want)
		}
	}
}

// worst returns the highest level among the findings.
func worst(all []Finding) (l Level) {
	for _, f := range all {
		l = max(l, f.Level)
	}
	return l
}
