package memstore_test

import (
	"testing"

	"go.uber.org/goleak"

	"cartd/cart/store"
	"cartd/cart/storetest"
	"cartd/cart/storetest/memstore"
	"cartd/internal/testutil/property"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestContract(t *testing.T) {
	t.Parallel()
	property.SetSeed(t)
	storetest.Run(t, newDatabase)
}

func TestSharedContract(t *testing.T) {
	t.Parallel()
	storetest.RunShared(t, newDatabase)
}

type database struct{ *memstore.Database }

func newDatabase(*testing.T) storetest.Database { return database{memstore.NewDatabase()} }

func (d database) Open(storetest.TB) store.Store { return d.Database.Open() }

// Crash does nothing, because a store holds no committed data.
func (database) Crash(storetest.TB) {}

func (database) Shared() bool { return true }

func (d database) CountLeft(storetest.TB, store.Store) int { return len(d.Backup().Fragments) }
