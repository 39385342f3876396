package node

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/cart/rules"
	"cartd/cart/spill"
	"cartd/crdt"
	"cartd/internal/ops/status"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// peerConfig returns the configuration of a node that joins seed.
func peerConfig(t *testing.T, seed *Node, databaseURL string) Config {
	c := regionConfig(t, databaseURL)
	c.Cluster.Keys = seed.config.Cluster.Keys
	c.Cluster.Join = []string{seed.region.Status().Self.GossipAddr}
	c.DatabaseLag = seed.config.DatabaseLag
	return c
}

func startSeed(t *testing.T, databaseURL string) *Node {
	t.Helper()
	c := regionConfig(t, databaseURL)
	c.DatabaseLag = 0 // so that it stops without waiting for standbys
	n := mustStart(t, c)
	await(t, "the seed is ready", n.Ready)
	return n
}

// startPeer starts a node, and waits until it is ready or refused.
func startPeer(t *testing.T, seed *Node, databaseURL string) (n *Node, admitted bool) {
	t.Helper()
	n = mustStart(t, peerConfig(t, seed, databaseURL))
	await(t, "the node is ready or refused", func() bool {
		checks, ready := n.checks()
		admitted = ready
		return ready || strings.Contains(checks["joining"], "uses another database; correct --database-url")
	})
	return n, admitted
}

func wantAdmitted(t *testing.T, seed *Node, databaseURL string) *Node {
	t.Helper()
	n, admitted := startPeer(t, seed, databaseURL)
	if !admitted {
		t.Fatal("the node was refused")
	}
	await(t, "the node is linked", func() bool { return n.region.Core().Peers() > 0 })
	return n
}

func wantRefused(t *testing.T, seed *Node, databaseURL string) *Node {
	t.Helper()
	n, admitted := startPeer(t, seed, databaseURL)
	if admitted || n.region.Core().Peers() > 0 {
		t.Fatal("a node with another database was admitted")
	}
	return n
}

// statusOf returns what cartd status prints for the nodes, on one line, and the documents that it has read.
func statusOf(t *testing.T, nodes ...*Node) (level status.Level, summary, documents string) {
	t.Helper()
	var readings []status.Reading
	for _, n := range nodes {
		response := httptest.NewRecorder()
		n.serveStatus(response, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/debug/cluster", nil))
		reading := status.Reading{Address: n.AdminAddr().String()}
		if err := json.Unmarshal(response.Body.Bytes(), &reading.Status); err != nil {
			t.Fatal(err)
		}
		readings = append(readings, reading)
		documents += response.Body.String()
	}
	var b bytes.Buffer
	level = status.WriteSummary(&b, readings, readings)
	return level, strings.Join(strings.Fields(b.String()), " "), documents
}

func awaitSummary(t *testing.T, want status.Level, text string, nodes ...*Node) {
	t.Helper()
	await(t, "status is "+want.String()+" and says "+text, func() bool {
		level, summary, _ := statusOf(t, nodes...)
		return level == want && strings.Contains(summary, text)
	})
}

func runSQL(t *testing.T, databaseURL, statements string) {
	t.Helper()
	if err := pgtest.Exec(databaseURL, statements); err != nil {
		t.Fatal(err)
	}
}

func TestRefusedNodeKeepsItsSpillFile(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	seed := startSeed(t, pgtest.New(t))
	c := peerConfig(t, seed, pgtest.New(t))
	c.DataDir, c.HasDataDir = t.TempDir(), true
	delta := crdt.Event{Replica: 7, At: crdt.TimestampAt(time.Now())}.Add(new(crdt.State), "tea", 1)
	change := spill.Change{ID: rules.NewID(), Payload: crdt.AppendDelta(nil, delta)}
	path := filepath.Join(c.DataDir, seed.spillPrefixes()[0]+"1")
	if _, err := spill.Write(path, slices.Values([]spill.Change{change})); err != nil {
		t.Fatal(err)
	}

	stray := mustStart(t, c)
	await(t, "the node has saved the cart, and is refused", func() bool {
		stray.removeSavedSpills()
		return stray.service.Saved(change.ID) && stray.databaseRefusal() != ""
	})
	stray.pruneSpills()
	if err := stray.Stop(); err != nil {
		t.Fatal(err)
	}
	if files := spillPaths(c.DataDir); len(files) != 1 {
		t.Errorf("got the files %v, want one", files)
	}
}

func TestAdmissionRefusesAnotherSchema(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	right := pgtest.New(t)
	seed := startSeed(t, right)
	peer := wantAdmitted(t, seed, right)
	stray := wantRefused(t, seed, pgtest.New(t))
	awaitSummary(t, status.AtRisk, "--database-url leads to another database: "+stray.region.Status().Self.GossipAddr, seed, peer)
	if err := stray.Stop(); err != nil {
		t.Fatal(err)
	}
	awaitSummary(t, status.OK, "ok", seed, peer)
}

// A promoted standby is a clone while the primary runs, and becomes the region's database once the pooler leads to it.
func TestAdmissionOfACloneAfterAMove(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	pooler := primary.Bouncer(t, "pool_mode=transaction")
	seed := startSeed(t, pooler.URL("postgres"))
	wantAdmitted(t, seed, pooler.URL("postgres"))
	clone := primary.Standby(t)
	clone.Promote(t)
	early := wantRefused(t, seed, clone.URL)
	pooler.Lead(t, clone)
	await(t, "the node is admitted", func() bool { return early.Ready() && early.region.Core().Peers() == 2 })
	wantNewCart(t, early, http.StatusCreated)
}

func TestAdmissionDuringAFailover(t *testing.T) {
	t.Parallel()
	primary := pgtest.Start(t)
	standby := primary.Standby(t)
	either := primary.Either(standby)
	seed := startSeed(t, either)
	primary.Kill(t)
	wantAdmitted(t, seed, either)
	stray := wantAdmitted(t, seed, pgtest.New(t))
	standby.Promote(t)
	awaitSummary(t, status.AtRisk, "--database-url leads to another database at "+stray.region.Status().Self.GossipAddr, seed)
	wantAdmitted(t, seed, standby.URL)
}

func TestAdmissionAfterARestoreAndAnEmptying(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	seed := startSeed(t, server.URL)
	server.Run(t, "pg_dump", "--format=custom", "--file=dump", server.URL)
	server.Run(t, "pg_restore", "--clean", "--if-exists", "--dbname="+server.URL, "dump")
	wantAdmitted(t, seed, server.URL)
	runSQL(t, server.URL, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	wantAdmitted(t, seed, server.URL)
}

func TestAdmissionWithARoleThatCannotCreateTables(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t)
	owner := startSeed(t, server.URL)
	await(t, "the ledger exists", func() bool { return owner.checkoutStatus().LedgerID != "" })
	if err := owner.Stop(); err != nil {
		t.Fatal(err)
	}
	runSQL(t, server.URL, `DROP TABLE cartd_probes; CREATE ROLE limited LOGIN;
		GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO limited`)
	limited, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	limited.RawQuery += "&user=limited"
	seed := startSeed(t, limited.String())
	peer := wantAdmitted(t, seed, limited.String())
	awaitSummary(t, status.OK, "cartd_probes is missing", seed, peer)
	if outages := seed.Status().Store.Outages; outages > 0 {
		t.Errorf("the missing table caused %d outages", outages)
	}
	wantAdmitted(t, seed, server.URL) // the owner adds the table
	wantRefused(t, seed, server.Database(t, "other"))
}
