package handbook

import (
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/rules"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// recovery is a region with shoppers, on a PostgreSQL server that the operator manages as the server's user. The
// servers listen only on Unix sockets in the operator's directory, so the port numbers in the docs are always free.
type recovery struct {
	t      *testing.T
	o      *handbook.Operator
	url    string
	region *harness.Cluster
	shop   harness.Shoppers
	want   map[string]string // by path, the expected final content of carts that the shoppers do not use
}

func newRecovery(t *testing.T, o *handbook.Operator) *recovery {
	r := newDatabase(t, o)
	r.region = harness.NewCluster(t, 2, r.url)
	o.Set("CARTD_ADMIN", adminsOf(r.region))
	r.shop = harness.SendShoppers(t, r.region)
	return r
}

// newDatabase returns a recovery without nodes or shoppers.
func newDatabase(t *testing.T, o *handbook.Operator) *recovery {
	r := &recovery{t: t, o: o, url: "postgres://cartd@/cartd?port=5432&host=" + url.QueryEscape(o.Dir), want: make(map[string]string)}
	o.User = pgtest.User(t, o.Dir)
	o.Set("CARTD_DATABASE_URL", r.url)
	for _, name := range []string{"PGDATA", "ARCHIVE", "BASE", "FILE"} {
		o.Set(name, filepath.Join(o.Dir, strings.ToLower(name)))
	}
	t.Cleanup(func() {
		output, _ := o.Start(`for d in "$PGDATA" "$PGDATA.second"; do pg_ctl stop -m immediate -D "$d" || true; done; tail -n 40 *.log`).Wait()
		if t.Failed() {
			t.Log(output)
		}
	})
	r.newServer()
	r.do(`createdb --owner=cartd cartd; mkdir "$ARCHIVE"`)
	return r
}

// do runs a script that is not from the docs and returns its trimmed output.
func (r *recovery) do(script string) string {
	r.t.Helper()
	return strings.TrimSpace(r.o.Start(script).Succeeds())
}

func (r *recovery) newServer() {
	r.do(`initdb -A trust -E UTF8 --no-locale --no-sync --wal-segsize=1
		printf '%s\n' "listen_addresses = ''" "unix_socket_directories = '$PGHOST'" >> "$PGDATA/postgresql.conf"
		pg_ctl start -l "$PGDATA.log"
		createuser cartd`)
}

func (r *recovery) loseMachine() { r.do(`pg_ctl stop -m immediate; rm -r "$PGDATA"`) }

func (r *recovery) now() string { return harness.Query(r.t, r.url, "SELECT now()::text") }

// coldCart creates a cart that exists only in the database, and returns its path.
func (r *recovery) coldCart() string {
	p := harness.StartOn(r.t, "--database-url", r.url)
	defer p.Kill()
	path := p.Create(3)
	maps.Copy(r.want, p.Shown([]string{path}))
	return path
}

// createSavedCart creates a cart that is resident and that the nodes consider saved. No later write causes it to be
// saved again.
func (r *recovery) createSavedCart() {
	n := r.region.Node(0)
	path := n.Create(1)
	harness.Await(r.t, "the cart is saved", func() bool { return r.has(5432, path) })
	maps.Copy(r.want, n.Shown([]string{path}))
}

func (r *recovery) erase(path string) {
	harness.Await(r.t, "the cart is erased", func() bool { return r.region.Node(0).Must("DELETE", path, "").Status != http.StatusServiceUnavailable })
	r.want[path] = "404"
}

// row returns the FROM and WHERE clauses that select the row of the cart at path.
func (r *recovery) row(path string) string {
	id, err := rules.ParseID(filepath.Base(path))
	if err != nil {
		r.t.Fatal(err)
	}
	return fmt.Sprintf(`FROM carts WHERE id = '\x%x'`, id[:])
}

// has reports whether the PostgreSQL server on port has the cart at path.
func (r *recovery) has(port int, path string) bool {
	return harness.Query(r.t, strings.Replace(r.url, "5432", fmt.Sprint(port), 1), "SELECT count(*)::text "+r.row(path)) == "1"
}

func (r *recovery) deleteByHand(path string) {
	harness.Query(r.t, r.url, "DELETE "+r.row(path)+" RETURNING ''")
}

// checkUnavailable checks that every node gives the documented response for a cart that is missing while the database
// is lost.
func (r *recovery) checkUnavailable(path string) {
	r.t.Helper()
	for _, n := range r.region.Nodes {
		a := n.Must("GET", path, "")
		r.o.Section("The database is lost").Says(fmt.Sprintf("return %d `%s`", a.Status, filepath.Base(a.Problem.Type)))
	}
}

// finish checks that the database has all carts as soon as the documented wait for recovery ends. It then kills the
// nodes and audits new ones, which can read only from the database.
func (r *recovery) finish() {
	done := r.o.Section("The database is lost")
	done.Inline("until cartd status…").Succeeds()
	for path, shown := range r.want {
		if shown != "404" && !r.has(5432, path) {
			r.t.Errorf("the status reports that recovery is complete, but %s is missing from the database", path)
		}
	}
	doc := r.region.Node(0).Status()
	doc.Store.Recovering = true // the real state is too brief to observe reliably
	done.Shows(r.o.Start("cartd status --admin "+serveStatus(r.t, &doc)).Exits(harness.StatusAtRisk), "at risk", "available again; resaving changes that it may have lost")

	r.shop.Stop()
	for _, n := range r.region.Nodes { // wait for the shoppers' last writes, which SIGKILL would lose
		harness.Await(r.t, "the node has no unsaved changes", func() bool { return n.Status().Carts.Unsaved == 0 })
	}
	r.region.KillAll()
	for i, n := range harness.NewCluster(r.t, len(r.region.Nodes), r.url).Nodes {
		r.region.Set(i, n)
		n.WantShown(r.want)
	}
	r.shop.StopAndAudit()
}

// recoverFromArchive uses one base backup for three recoveries. First it restores a deleted row from a second server.
// Then the database crashes and is recovered on the fourth attempt. Finally the database's machine is lost.
func recoverFromArchive(t *testing.T, o *handbook.Operator) {
	r := newRecovery(t, o)
	prepare, second, lost := o.Section("Archiving the WAL"), o.Section("From a second server"), o.Section("From the archive")
	prepare.Run("archive_mode")
	prepare.Inline("pg_basebackup …").Succeeds()

	deleted, paying := r.coldCart(), r.region.Node(0).OpenCheckout()
	o.Set("UNTIL", r.now())
	r.deleteByHand(deleted)
	r.deleteCheckouts()
	second.Run("archive_mode = off")
	second.Inline("cartd restore …").Succeeds()
	o.Set("COPY", "postgres:///cartd?port=5433") // like the server that a provider restores
	o.Section("From a managed service").Inline("cartd restore …").Succeeds()
	awaitCompletion(r.region.Node(0).Process, paying, http.StatusOK)
	verifyBackup(t, o, "postgres:///cartd?port=5433", deleted)
	second.Inline("pg_ctl stop …").Succeeds()
	if !r.has(5432, deleted) {
		t.Error("the deleted cart was not restored")
	}
	if archived := r.do(`ls "$ARCHIVE"`); strings.Contains(archived, ".history") {
		t.Errorf("the second server wrote to the archive:\n%s", archived)
	}

	later := r.coldCart() // in the last WAL segment, which is not archived
	r.do("pg_ctl stop -m immediate")
	r.checkUnavailable(later)
	lost.Run("ls -t")
	lost.Run("recovery.signal")
	if r.has(5433, later) {
		t.Error("the recovery went beyond UNTIL")
	}
	lost.Inline("if pg_ctl status…").Succeeds()
	o.Set("UNTIL", "2200-01-01 00:00:00+00")
	if output, code := lost.Start("recovery.signal").Wait(); code == 0 {
		t.Errorf("recovery to a time beyond the end of the WAL succeeded, want an error:\n%s", output)
	}
	o.Set("UNTIL", "")
	for range 2 { // both attempts archive the same last segment of the old timeline
		lost.Inline("if pg_ctl status…").Succeeds()
		lost.Run("recovery.signal")
	}
	if !r.has(5433, later) {
		t.Error("the recovery is missing a cart written after the timelines of the second server and the first attempt branched off")
	}
	r.checkUnavailable(later)
	lost.Inline("pg_ctl stop …").Succeeds()
	o.Section("The database is lost").Inline("until cartd status…").Succeeds()
	lost.Inline(`rm -rf "$PGDATA.lost" "$PGDATA.timeline"`).Succeeds()

	last, paying := r.coldCart(), r.region.Node(0).OpenCheckout()
	r.do(`log=$(psql -XAtc 'SELECT pg_walfile_name(pg_switch_wal())' postgres); until [ -e "$ARCHIVE/$log" ]; do sleep 0.1; done`)
	r.erase(deleted)
	r.createSavedCart()
	r.loseMachine()
	r.shop.Served()
	lost.Run("ls -t")
	lost.Run("recovery.signal")
	if !r.has(5433, last) {
		t.Error("the second recovery is missing a cart archived after the first")
	}
	lost.Inline("pg_ctl stop …").Succeeds()
	awaitCompletion(r.region.Node(0).Process, paying, http.StatusOK)
	r.finish()
}

// recoverFromDump restores a deleted row from a dump. Then the database's machine is lost, and the same dump is
// restored to a new server.
func recoverFromDump(t *testing.T, o *handbook.Operator) {
	r := newRecovery(t, o)
	deleted, cold, paying := r.coldCart(), r.coldCart(), r.region.Node(0).OpenCheckout()
	o.Section("Backing up PostgreSQL").Inline("pg_dump …").Succeeds()
	r.deleteByHand(deleted)
	r.deleteCheckouts()
	o.Section("From a dump beside it").Run("pg_restore")
	r.region.Node(0).MustDo("GET", paying, "")
	lostCheckout := r.oldCheckout()
	r.region.Node(1).WantShown(map[string]string{deleted: r.want[deleted]})

	r.erase(deleted)
	r.createSavedCart()
	alone := harness.StartOn(t, "--database-url", r.url)
	gone := alone.Create(1) // not in the dump or in any node's memory
	seen := alone.MustDo("GET", gone, "").Header.Get("Cart-Context")
	alone.Kill()
	r.loseMachine()
	r.newServer()
	r.shop.Served()
	r.checkUnavailable(cold)
	restore := o.Section("From a dump").Start("RENAME")
	harness.Await(t, "the cart is restored", func() bool {
		a := r.region.Node(0).Must("GET", cold, "")
		if a.Status == http.StatusNotFound {
			t.Fatal("got 404 for a cart that is in the dump")
		}
		return a.Status == http.StatusOK
	})
	restore.Succeeds()
	r.want[gone] = "404"
	finishing, n := o.Section("The database is lost"), r.region.Node(0).Process
	finishing.Says("`is incomplete`")
	n.AwaitStatus(t, "is incomplete")
	awaitCompletion(n, paying, http.StatusServiceUnavailable)
	awaitCompletion(n, lostCheckout, http.StatusServiceUnavailable)
	finishing.Inline("cartd database accept").Succeeds()
	awaitCompletion(n, paying, http.StatusOK)
	awaitCompletion(n, lostCheckout, http.StatusNotFound)
	r.finish()
	a := r.region.Node(0).Must("GET", gone, "", "Cart-Context", seen)
	o.Section("When the database goes back in time").Says(fmt.Sprintf("gets %d `%s`", a.Status, filepath.Base(a.Problem.Type)))
}

// recoverEmptiedDatabase replaces the database with an empty one twice: first with a dump to restore, then without.
func recoverEmptiedDatabase(t *testing.T, o *handbook.Operator) {
	r := newRecovery(t, o)
	o.Section("The database was emptied").Says("was emptied", "`cartd database accept`")
	replace := func(cold string) {
		r.do("dropdb --force cartd; createdb --owner=cartd cartd")
		r.do(`until [[ $(cartd status) == *"was emptied"* ]]; do sleep 0.25; done`)
		r.checkUnavailable(cold)
		r.createSavedCart()
		r.shop.Served()
	}

	n := r.region.Node(0).Process
	cold, paying := r.coldCart(), n.OpenCheckout()
	o.Section("Backing up PostgreSQL").Inline("pg_dump …").Succeeds()
	replace(cold)
	n.AwaitStatus(t, "is incomplete")
	awaitCompletion(n, paying, http.StatusServiceUnavailable)
	o.Section("From a dump beside it").Run("pg_restore")
	awaitCompletion(n, paying, http.StatusOK)
	o.Section("The database is lost").Inline("until cartd status…").Succeeds()
	r.region.Node(0).WantShown(r.want)

	cold, paying = r.coldCart(), n.OpenCheckout()
	replace(cold)
	r.do("cartd database accept")
	awaitCompletion(n, paying, http.StatusNotFound)
	r.want[cold] = "404"
	r.region.Node(0).WantShown(r.want)
	r.finish()
}
