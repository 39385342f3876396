//go:build e2e

package platform

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const keyRow = "fragments WHERE id = '' AND checksum = 12"

func wantCustomerCart(t *testing.T, at *harness.Process, path string) {
	t.Helper()
	if got := at.AddToOwn("anna", 1); got != path {
		t.Errorf("the customer's cart moved from %s to %s", path, got)
	}
}

func TestCustomerKeyOutlivesItsContainer(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	first := harness.Start(t, t.TempDir(), "--database-url", url)
	path := first.AddToOwn("anna", 1)
	first.Terminate()

	// An unreadable key file is left alone.
	dir := t.TempDir()
	harness.NoError(t, os.Mkdir(keyfile.OwnCustomerKey(dir), 0o700))
	second := harness.Start(t, dir, "--database-url", url)
	wantCustomerCart(t, second, path)
	second.Terminate()

	// The statement of the deployment page gives a valid key file, and a configured key stays out of the database.
	file := filetest.New(t, harness.Query(t, url, "SELECT convert_from(delta, 'UTF8') FROM "+keyRow))
	harness.NoError(t, pgtest.Exec(url, "DELETE FROM "+keyRow))
	wantCustomerCart(t, harness.StartOn(t, "--database-url", url, "--customer-key-file", file), path)
	if n, err := pgtest.Count(url, keyRow); n != 0 || err != nil {
		t.Errorf("the database has %d keys, error %v; want none", n, err)
	}
}

func TestKeyOfAnEarlierReleaseMovesToTheDatabase(t *testing.T) {
	t.Parallel()
	url, dir := pgtest.New(t), t.TempDir()
	file := keyfile.OwnCustomerKey(dir)
	harness.NoError(t, os.Rename(harness.NewKey(t), file))
	earlier := harness.StartOn(t, "--database-url", url, "--customer-key-file", file) // leaves the key only in the file
	path := earlier.AddToOwn("anna", 1)
	earlier.Terminate()

	keyless := harness.StartOn(t, "--database-url", url)
	keyless.AsCustomer("anna", http.StatusServiceUnavailable, "GET", harness.OwnCart, "")
	keyless.AwaitCheck("customers", "not the key that created them")

	wantCustomerCart(t, harness.Start(t, dir, "--database-url", url), path)
	keyless.AwaitOwn(http.StatusOK, "Cart-Customer", "anna")
	wantCustomerCart(t, keyless, path)
}

func TestRestoreCopiesTheStoredKey(t *testing.T) {
	t.Parallel()
	from, into := pgtest.New(t), pgtest.New(t)
	source := harness.StartOn(t, "--database-url", from)
	path := source.AddToOwn("anna", 1)
	source.Terminate()
	harness.StartOn(t, "--database-url", into).Terminate() // creates a key of its own
	harness.MustRestore(t, harness.RestoreCounts{Changed: 1}, "--database-url", into, from)
	wantCustomerCart(t, harness.StartOn(t, "--database-url", into), path)
}

// After a database is lost, the platform starts nodes on an empty one, and customers shop before the restore.
func TestRestoreMovesCartsToTheKeyInUse(t *testing.T) {
	t.Parallel()
	from, into := pgtest.New(t), pgtest.New(t)
	for url, customer := range map[string]string{from: "anna", into: "bert"} {
		node := harness.StartOn(t, "--database-url", url)
		node.AddToOwn(customer, 1)
		node.Terminate()
	}
	harness.MustRestore(t, harness.RestoreCounts{Changed: 1}, "--database-url", into, from)
	node := harness.StartOn(t, "--database-url", into)
	for _, customer := range []string{"anna", "bert"} {
		if lines := node.AsCustomer(customer, http.StatusOK, "GET", harness.OwnCart, "").Cart.LineItems; len(lines) != 1 {
			t.Errorf("%s has the lines %+v, want one", customer, lines)
		}
	}
}

// A dump creates its primary keys last, which fails if a node has inserted a second copy of a row meanwhile.
func TestNodeInsertsNothingIntoADumpThatIsBeingRestored(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	node := harness.StartOn(t, "--database-url", url)
	harness.NoError(t, pgtest.Exec(url, "ALTER TABLE fragments DROP CONSTRAINT fragments_pkey; DELETE FROM fragments"))
	harness.Await(t, "the heartbeat fails", func() bool { return strings.Contains(node.Output(), "cannot renew this node's heartbeat") })
	if n, err := pgtest.Count(url, "fragments"); n != 0 || err != nil {
		t.Errorf("the table has %d rows, error %v; want none", n, err)
	}
}
