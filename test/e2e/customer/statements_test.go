//go:build e2e

package customer

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// operation is a request that looks for a customer's carts in all currencies.
type operation struct {
	name               string
	method, path, body string
	status             int
	maxReads           int // a tenth of the statements that one check for each currency would take
}

func operationsOn(customer string) []operation {
	path := harness.CustomerPath(customer)
	heir := harness.CustomerPath("heir-of-" + customer)
	return []operation{
		{"page", "GET", "/v1/carts?customer_id=" + customer, "", http.StatusOK, 15},
		{"export", "GET", path, "", http.StatusOK, 31},
		{"merge", "POST", heir + "/merge", fmt.Sprintf(`{"from_customer_id":"%s-before"}`, customer), http.StatusOK, 20},
		{"erasure", "DELETE", path, "", http.StatusNoContent, 94},
		{"repeated erasure", "DELETE", path, "", http.StatusNoContent, 123},
	}
}

// onNodeAndCluster runs test with a standalone node and with three nodes, each time on a server that counts its statements.
func onNodeAndCluster(t *testing.T, test func(t *testing.T, url string, nodes []*harness.Process)) {
	startServer := func(t *testing.T) (url string) {
		url = pgtest.Start(t, "shared_preload_libraries=pg_stat_statements").URL
		harness.NoError(t, pgtest.Exec(url, "CREATE EXTENSION pg_stat_statements"))
		return url
	}
	args := []string{"--audit-rate", "0", "--customer-key-file", harness.NewKey(t)}

	t.Run("node", func(t *testing.T) {
		url := startServer(t)
		test(t, url, []*harness.Process{harness.StartOn(t, append(args, "--database-url", url)...)})
	})
	t.Run("cluster", func(t *testing.T) {
		url := startServer(t)
		c := harness.NewCluster(t, 3, url, args...)
		c.Placed()
		test(t, url, []*harness.Process{c.Node(0).Process, c.Node(1).Process, c.Node(2).Process})
	})
}

// logIn gives a customer a cart into which a guest cart was merged.
func logIn(p *harness.Process, customer string) {
	guest := p.Guest("EUR")
	p.Operate(guest, "add", "TEE-RED", 1)
	p.Merge(guest, p.CartOf([]string{"Cart-Customer", customer}, "EUR"))
}

func awaitSaved(t *testing.T, nodes []*harness.Process) {
	for _, p := range nodes {
		harness.Await(t, "all carts are saved", func() bool { return p.Status().Carts.Unsaved == 0 })
	}
}

// countReads returns how many statements look up carts by id while p serves an operation.
func countReads(t *testing.T, url string, p *harness.Process, o operation) int {
	harness.NoError(t, pgtest.Exec(url, "SELECT pg_stat_statements_reset()"))
	harness.Expect(t, o.status, p, o.method, o.path, o.body)

	const query = "SELECT coalesce(sum(calls), 0)::TEXT FROM pg_stat_statements WHERE query LIKE '%FROM carts WHERE id = %'"
	reads, err := strconv.Atoi(harness.Query(t, url, query))
	harness.NoError(t, err)
	return reads
}

// The nodes' background work adds to the counts, so each operation is judged by its lowest count among several customers. The
// operations that only read come first, because they cause no such work.
func TestCustomerOperationsTakeFewStatements(t *testing.T) {
	t.Parallel()
	onNodeAndCluster(t, func(t *testing.T, url string, nodes []*harness.Process) {
		customers := []string{"ada", "bob", "cleo", "dan", "eve", "finn"}
		for _, customer := range customers {
			logIn(nodes[0], customer)
			logIn(nodes[0], customer+"-before")
		}
		awaitSaved(t, nodes)

		for step, o := range operationsOn("") {
			var reads []int
			for i, customer := range customers {
				reads = append(reads, countReads(t, url, nodes[i%len(nodes)], operationsOn(customer)[step]))
			}

			t.Logf("%s: %v statements", o.name, reads)
			if got := slices.Min(reads); got > o.maxReads {
				t.Errorf("%s: got %d statements, want at most %d", o.name, got, o.maxReads)
			}
		}
	})
}

// The customer's carts may have been in the database, so no response may claim that there are none, or that they are erased.
func TestCustomerOperationsFailOnAnEmptiedDatabase(t *testing.T) {
	t.Parallel()
	onNodeAndCluster(t, func(t *testing.T, url string, nodes []*harness.Process) {
		logIn(nodes[0], "ada")
		awaitSaved(t, nodes)
		for _, p := range nodes { // the export also puts the stored carts in the node's fingerprint
			harness.Expect(t, http.StatusOK, p, "GET", harness.CustomerPath("bob"), "")
		}

		harness.NoError(t, pgtest.Exec(url, "TRUNCATE carts"))
		for _, p := range nodes {
			for _, o := range operationsOn("bob") {
				if a := p.Must(o.method, o.path, o.body); a.Status != http.StatusServiceUnavailable {
					t.Errorf("%s: got %d %s, want 503", o.name, a.Status, a.Body)
				}
			}
		}
	})
}
