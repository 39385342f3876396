package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/cart/postgres"
	"cartd/internal/ops/restore"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// databaseWithoutCheckouts returns the URL of a database that is in use, but whose ledger is empty.
func databaseWithoutCheckouts(t *testing.T) string {
	t.Helper()
	url, empty := pgtest.New(t), shopConfig(t)
	mustSucceed(t, mustStart(t, empty).Stop())
	mustRestore(t, mustBackUp(t, empty.DataDir), restore.Target{DatabaseURL: url})
	mustSucceed(t, mustStart(t, onDatabase(shopConfig(t), url)).Stop())

	if unused, err := postgres.Unused(t.Context(), url); unused || err != nil {
		t.Fatalf("the database is unused: %v, %v", unused, err)
	}
	return url
}

// runUntilAudited starts and stops a node, and reports whether it found the ledger incomplete.
func runUntilAudited(t *testing.T, c Config) (incomplete bool) {
	t.Helper()
	n := mustStart(t, c)
	await(t, "the ledger is audited", func() bool { return n.sales.auditor.missing.Load() != nil })
	mustSucceed(t, n.Stop())
	return n.sales.auditor.loss() != ""
}

func TestLedgerFingerprintOfATrial(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	trial := shopConfig(t)
	runWithASale(t, trial)
	live := onDatabase(trial, databaseWithoutCheckouts(t))

	wantStoreCheck(t, "a ledger without checkouts", live, ledgerNoteName)

	unnamed := live
	unnamed.HasDataDir = false
	wantStoreCheck(t, "a directory that the node does not use", unnamed, "")

	mustSucceed(t, os.Remove(filepath.Join(trial.DataDir, ledgerNoteName)))
	wantStoreCheck(t, "without the file", live, "")
	if runUntilAudited(t, live) {
		t.Error("the ledger is incomplete without the file")
	}
}

func TestLostLedgerLocksNoNodeOut(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	shop := onDatabase(shopConfig(t), pgtest.New(t))
	runWithASale(t, shop)

	shop.DatabaseURL = databaseWithoutCheckouts(t)
	wantStoreCheck(t, "a loss that no node has noticed", shop, "")
	if !runUntilAudited(t, shop) {
		t.Error("the loss went unnoticed")
	}

	mustSucceed(t, os.Remove(filepath.Join(shop.DataDir, databaseFingerprintFile)))
	wantStoreCheck(t, "a marked loss", shop, "")
}

func TestCheckDatabaseFingerprint(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	staging, live := onDatabase(shopConfig(t), pgtest.New(t)), onDatabase(shopConfig(t), pgtest.New(t))
	runWithACart(t, staging)
	runWithACart(t, live)

	mixed := onDatabase(staging, live.DatabaseURL)
	if err := CheckDatabaseFingerprint(t.Context(), mixed); !strings.Contains(errorText(err), "delete the file") {
		t.Errorf("another database: got %v, want the remedy", err)
	}

	unnamed := mixed
	unnamed.HasDataDir = false
	for situation, c := range map[string]Config{
		"the same database":                      staging,
		"an unreachable database":                onDatabase(staging, nowhere),
		"an empty replacement":                   onDatabase(staging, databaseWithoutCheckouts(t)),
		"a new directory":                        onDatabase(shopConfig(t), live.DatabaseURL),
		"a directory that the node does not use": unnamed,
	} {
		if err := CheckDatabaseFingerprint(t.Context(), c); err != nil {
			t.Errorf("%s: %v", situation, err)
		}
	}
}
