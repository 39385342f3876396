package node

import (
	"bytes"
	"testing"

	"cartd/cart"
	"cartd/cart/postgres"
	"cartd/cart/store"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

const deleteCustomerKey = "DELETE FROM fragments WHERE id = '' AND delta = $1"

// startOnDatabase starts a standalone node on a new database. It also returns a store of its own for that database.
func startOnDatabase(t *testing.T) (*Node, *postgres.Store) {
	t.Helper()
	c := standaloneConfig(t)
	c.DatabaseURL = pgtest.New(t)
	n := mustStart(t, c)
	db, err := postgres.Open(t.Context(), c.DatabaseURL, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = db.Close() })
	return n, db
}

func storedCustomerKey(t *testing.T, db *postgres.Store) []byte {
	t.Helper()
	key, err := db.CustomerKey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestRecoveryIncludesTheCustomerKey(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	n, db := startOnDatabase(t)
	key := storedCustomerKey(t, db)
	if _, _, _, err := n.Service().Create(t.Context(), cart.Access{}, "EUR", nil, store.Default); err != nil {
		t.Fatal(err)
	}
	if err := n.database.Inspect(t.Context()); err != nil { // so that the node knows of a row that it can miss
		t.Fatal(err)
	}
	if err := pgtest.Exec(n.config.DatabaseURL, "TRUNCATE carts, fragments"); err != nil {
		t.Fatal(err)
	}
	await(t, "the node notices the loss", func() bool { return !n.Status().Store.EmptiedSince.IsZero() })
	if _, err := db.Accept(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, "the node has recovered", func() bool {
		s := n.Status().Store
		return s.EmptiedSince.IsZero() && !s.Recovering
	})
	if got := storedCustomerKey(t, db); got == nil || !bytes.Equal(got, key) {
		t.Error("the database lacks the node's customer key")
	}
}

func TestStopSavesTheCustomerKey(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	n, db := startOnDatabase(t)
	key := storedCustomerKey(t, db)
	if err := pgtest.Exec(n.config.DatabaseURL, deleteCustomerKey, key); err != nil {
		t.Fatal(err)
	}
	if storedCustomerKey(t, db) != nil {
		t.Fatal("the key was not deleted")
	}
	if err := n.Stop(); err != nil {
		t.Fatal(err)
	}
	if got := storedCustomerKey(t, db); got == nil || !bytes.Equal(got, key) {
		t.Error("the database lacks the node's customer key")
	}
}
