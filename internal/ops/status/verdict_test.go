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
		want   string // what is found first
	}{
		{"healthy", func(*Document) {}, OK, ""},
		{"one of three is lost", func(doc *Document) { lose(doc, 1) }, OK, "lost: 10.0.0.2:7946 is gone: EOF"},
		{"one was replaced", func(doc *Document) { lose(doc, 1); doc.Members[0].Name = "10.0.0.2:7946/d4" }, OK, ""},
		{
			"the others are lost", func(doc *Document) { lose(doc, 2) }, AtRisk,
			"holders: 0 other nodes linked, 1 needed: only the database holds writes",
		},
		{"no link with a live member", func(doc *Document) { doc.Linked, doc.Links[1].Up = 1, false }, AtRisk, "link: that with 10.0.0.3:7946 is down: "},
		{"the database is away", databaseDown, AtRisk, "database: away for 2m0s: connection refused"},
		{"the database is away, and one node", func(doc *Document) { databaseDown(doc); lose(doc, 1) }, AtRisk, "database: away for 2m0s: connection refused"},
		{
			"the database is away, and all other nodes", func(doc *Document) { databaseDown(doc); lose(doc, 2) }, Failing,
			"holders: 0 other nodes linked, 1 needed, and no database: nobody can hold a write",
		},
		{"the database is full", func(doc *Document) {
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time.Add(-time.Second), "No space left on device"
		}, AtRisk, "database: takes nothing for 1s: No space left on device"},
		{"the database is full, and the others are lost", func(doc *Document) {
			lose(doc, 2)
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time, "No space left on device"
		}, Failing, "holders: 0 other nodes linked, 1 needed, and no database: nobody can hold a write"},
		{
			"a cart that the database refuses", func(doc *Document) { doc.Store.RefusedCarts, doc.Store.RefusedBy = 1, "MJmv: not this one" }, AtRisk,
			"refused: by the database, which takes the rest: 1 carts; MJmv: not this one",
		},
		{"a region is forgotten, and still a seed", func(doc *Document) {
			doc.WANSeeds, doc.WANSeedsStale, doc.ForgottenRegions = 1, true, []string{"us"}
		}, OK, ""},
		{
			"old seeds", func(doc *Document) { regions(doc); doc.WANSeedsStale = true }, OK,
			"seeds: no node of another region answers at the addresses of --join-wan: after a restart of all nodes the regions may not meet again",
		},
		{
			"being filled", func(doc *Document) { regions(doc).Unfilled = 96 }, OK,
			"filling: 4000 of 4096 slots compared with us: carts that are not here are asked for there",
		},
		{
			"a name taken twice", func(doc *Document) { regions(doc).Divided = true }, AtRisk,
			"region: two groups of nodes say they are us: it is cut in two, or two regions have one name",
		},
		{"enough regions", func(doc *Document) { regions(doc); doc.Durability = &Durability{"regions=2", "regions=2", 2} }, OK, ""},
		{
			"too few regions", func(doc *Document) { cutOff(regions(doc)); doc.Durability = &Durability{"regions=2", "regions=2", 2} }, Failing,
			"durability: --durability regions=2 needs 2 regions, and this node reaches 1; if us is lost for good, run cartd regions forget us",
		},
		{
			"too few regions are known", func(doc *Document) { regions(doc); doc.Durability = &Durability{"regions=3", "regions=3", 3} }, Failing,
			"durability: --durability regions=3 needs 3 regions, and this node reaches 2; connect another region, or restart with a lower --durability",
		},
		{
			"the durability falls back", func(doc *Document) { doc.Durability = &Durability{"regions=2", "regions=1", 1} }, OK,
			"durability: --durability regions=2 falls back to regions=1 because a region is forgotten; requests that ask for more get 503",
		},
		{"files of their own", func(doc *Document) { doc.Store.Kind = "sqlite" }, OK, ""},
		{
			"files of their own, and the others are lost", func(doc *Document) { doc.Store.Kind = "sqlite"; lose(doc, 2) }, Failing,
			"holders: 0 other nodes linked, 1 needed, and no database: nobody can hold a write",
		},
		{"alone", func(doc *Document) { standalone(doc, "sqlite") }, OK, ""},
		{"alone, the disk is full", func(doc *Document) {
			standalone(doc, "sqlite")
			doc.Store.StalledSince, doc.Store.StalledBy = doc.Time, "disk full"
		}, Failing, "disk: takes nothing for 0s: disk full"},
		{"alone, the database is away", func(doc *Document) { standalone(doc, "postgres"); databaseDown(doc) }, Failing, "database: away for 2m0s: connection refused"},
		{"starting", func(doc *Document) {
			*doc = Document{Time: doc.Time, Checks: map[string]string{"serving": "starting", "store": "ok"}}
		}, AtRisk, "serving: the node is not ready: starting"},
		{"joining", func(doc *Document) { doc.Checks["joining"] = "finding out" }, AtRisk, "joining: the node is not ready: finding out"},
		{"behind", func(doc *Document) { doc.Carts.OldestUnsaved = 12 }, AtRisk, "backlog: carts not yet saved: 12, the oldest write for 12s"},
		{"as far behind as is wanted", func(doc *Document) { doc.Carts.OldestUnsaved = 6 }, OK, ""},
		{
			"under-replicated", func(doc *Document) { doc.Carts.UnderReplicated = 4 }, AtRisk,
			"backlog: carts with writes that the database lacks and fewer than 2 live nodes are known to hold: 4",
		},
		{"a peer lags", func(doc *Document) { doc.Links[0].Lag = 4 }, AtRisk, "link: 10.0.0.2:7946 lags by 4s; changes not acknowledged: 3"},
		{
			"a peer needs sync", func(doc *Document) { doc.Links[0].NeedsSync = true }, AtRisk,
			"link: 10.0.0.2:7946 needs sync: it may lack carts, and is being compared",
		},
		{
			"a clock is off", func(doc *Document) { doc.Clock.Offset = -7.5 }, AtRisk,
			"clock: 7.5s off the other nodes; more than a minute makes the node not ready",
		},
		{
			"a clock is bad", func(doc *Document) { doc.Clock = Clock{90, true} }, AtRisk,
			"clock: 1m30s off most other nodes, more than a minute: the node is not ready, and refuses writes",
		},
		{
			"a clock is bad, and nobody else is there", func(doc *Document) { lose(doc, 2); doc.Clock = Clock{172800, true} }, Failing,
			"clock: 48h0m off most other nodes, more than a minute: the node is not ready, and refuses writes",
		},
		{
			"newer carts", func(doc *Document) { doc.Store.Newer = 2 }, OK,
			"newer: stored carts that a later release wrote: 2; they are kept, and answered 503 until this node is upgraded",
		},
		{
			"a cart in doubt", func(doc *Document) { doc.Store.Damaged = 2 }, AtRisk,
			"in doubt: stored carts that fail their checksum: 2; they are answered 503 where no node has them in memory",
		},
		{
			"a key file that cannot be read", func(doc *Document) {
				doc.Files = map[string]File{"catalog": {}, ClusterKeysFile: {LastError: "line 2 is no key"}}
			}, AtRisk,
			"file: --cluster-key-file: line 2 is no key; the node goes on with what was in it before, and would not start again",
		},
		{
			"short of owners", func(doc *Document) { doc.Slots = &Slots{Sites: 9, Own: 1365, UnderReplicated: 12} }, AtRisk,
			"slots: with fewer than 2 live owners: 12; their writes go to other nodes, or the database",
		},
		{"refusals", func(doc *Document) {
			doc.Refused.Network = map[string]uint64{"link-certificate": 3, "gossip-key": 7}
			doc.Refused.NetworkLast = doc.Time.Add(-time.Minute)
		}, OK, "refused: at the peer ports, the last 1m0s ago: gossip-key 7, link-certificate 3"},
		{"regions", func(doc *Document) { regions(doc) }, OK, ""},
		{
			"a region is cut off", func(doc *Document) { cutOff(regions(doc)) }, AtRisk,
			"region: us cannot be reached for 2h0m, and writes do not arrive there: i/o timeout",
		},
		{
			"a region that others are to reach", func(doc *Document) { cutOff(regions(doc)); doc.Node.Bridge = false }, AtRisk,
			"region: us cannot be reached for 2h0m, and writes do not arrive there: no bridge of this region has a link with it",
		},
		{
			"a region without bridges", func(doc *Document) { cutOff(regions(doc)).Bridges = nil }, AtRisk,
			"region: us cannot be reached for 2h0m, and writes do not arrive there: none of its nodes is a bridge",
		},
		{"a region by way of another bridge", func(doc *Document) {
			us := cutOff(regions(doc))
			us.Reachable, us.Via = true, "10.0.0.2:7946/b2"
		}, AtRisk, "region: us is reached by way of 10.0.0.2:7946 alone: i/o timeout"},
		{
			"a pool that sees one side", func(doc *Document) { regions(doc); doc.WANMembers = nil }, AtRisk,
			"region: us is linked, and none of its nodes is heard of at the port of --wan-listen: nobody would learn of a new bridge",
		},
		{
			"no other region", func(doc *Document) { regions(doc); doc.Regions, doc.WANSeeds = nil, 2 }, AtRisk,
			"regions: no other one is known: no node answers at the addresses of --join-wan, or none of another region",
		},
		{
			"two regions of one name", func(doc *Document) { regions(doc); doc.WANStrays = []string{"10.1.0.1:7946/d4", "10.1.0.2:7946/e5"} }, AtRisk,
			"regions: nodes that say they are of eu, and are not linked within it, such as 10.1.0.1:7946: 2; it is cut in two, or two regions have one name",
		},
		{
			"an old region is recalled", func(doc *Document) { doc.RecalledRegions, doc.Wire = []string{"us"}, 1 }, AtRisk,
			"waiting: what is new waits for regions that were not all upgraded when last heard of: us; if no other region will come back, restart without --join-wan",
		},
		{
			"a region never told its ledger", func(doc *Document) { doc.RecalledRegions, doc.Checkout = []string{"us"}, &Checkout{Uncompared: true} }, AtRisk,
			"ledger: nothing is sold until all regions have told their ledgers: reach them, or forget one that is lost for good",
		},
		{"the first region", func(doc *Document) { regions(doc); doc.Regions = nil }, OK, ""},
		{"a region lags", func(doc *Document) { regions(doc).Lag = 8 }, AtRisk, "lag: what arrives from us is up to 8s old"},
		{"a region catches up", func(doc *Document) {
			us := regions(doc)
			us.Lag, us.Since, us.Crossings.LastDropped = 3600, doc.Time.Add(-CatchUp/2), doc.Time
		}, OK, ""},
		{
			"crossings are dropped", func(doc *Document) { regions(doc).Crossings.LastDropped = doc.Time.Add(-2 * time.Second) }, AtRisk,
			"dropped: on the way between here and us, the last 2s ago: 7; repair makes up for it",
		},
		{
			"other regions hold writes", func(doc *Document) { regions(doc); doc.Abroad = 2; lose(doc, 2); databaseDown(doc) }, AtRisk,
			"holders: 0 other nodes linked, 1 needed, and no database: other regions hold writes",
		},
		{"refused changes", func(doc *Document) { doc.Refused.Payloads["too-new"] = 1 }, OK, "refused: changes from other nodes: too-new 1"},
		{"changes that are refused all the time", func(doc *Document) {
			doc.Refused.Payloads["over-memory"], doc.Refused.PayloadsFor = 79, map[string]float64{"over-memory": 65}
		}, AtRisk, "refused: changes from other nodes, for 1m5s: over-memory 79; only those hold them"},
		{"a region that is being compared", func(doc *Document) { us := regions(doc); us.NeedSync, us.NeedSyncFor = 2, 5 }, OK, ""},
		{
			"a region that takes nothing", func(doc *Document) { us := regions(doc); us.NeedSync, us.NeedSyncFor = 2, 45 }, AtRisk,
			"sync: us is not in sync for 45s: it may lack what was written here, or have what nobody here has",
		},
		{
			"a clock abroad", func(doc *Document) { regions(doc).Bridges[0].ClockOffset = 600 }, AtRisk,
			"clock: that of 10.1.0.1:7946, in us, is 10m0s ahead of those here: it decides between what both regions write",
		},
		{
			"a clock abroad that is behind", func(doc *Document) { regions(doc).Bridges[0].ClockOffset = -7 }, AtRisk,
			"clock: that of 10.1.0.1:7946, in us, is 7s behind those here: it decides between what both regions write",
		},
		{
			"the clock here", func(doc *Document) { doc.Clock.Offset, regions(doc).Bridges[0].ClockOffset = 30, 31 }, AtRisk,
			"clock: 30s off the other nodes; more than a minute makes the node not ready",
		},
	} {
		doc := healthy()
		test.change(doc)
		found, first := Judge(doc), ""
		if len(found) > 0 {
			first = found[0].About + ": " + found[0].String()
		}
		if got := worst(found); got != test.level || first != test.want {
			t.Errorf("%s: %v, by %q; want %v, by %q", test.name, got, first, test.level, test.want)
		}
	}
}

// worst returns the level of a node with these findings.
func worst(all []Finding) (l Level) {
	for _, f := range all {
		l = max(l, f.Level)
	}
	return l
}
