//go:build !windows

package node

import (
	"context"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/internal/base/fileutil"
)

// shopConfig returns the configuration of a single server that lets tests open checkouts.
func shopConfig(t *testing.T) Config {
	c := standaloneConfig(t)
	c.Dev = true
	c.Checkout.LedgerTimeout = time.Minute
	return c
}

func mustOpenCheckout(t *testing.T, n *Node) {
	t.Helper()
	if code := openCheckout(t, n); code != http.StatusCreated {
		t.Fatalf("opening a checkout has the status %d", code)
	}
}

func TestDeletedLedgerStopsTheNode(t *testing.T) {
	c := shopConfig(t)
	c.Cluster.DrainTime = time.Hour // further orders would be lost, so the node must not wait for it
	n := mustStart(t, c)
	mustOpenCheckout(t, n)

	file := filepath.Join(c.DataDir, fileledger.FileName)
	mustSucceed(t, os.WriteFile(file+".new", nil, 0o600), os.Rename(file+".new", file))

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := n.Wait(ctx); err == nil || !strings.Contains(err.Error(), "ledger.db was deleted or replaced") {
		n.abort(nil)
		t.Fatalf("got %v, want an error that names the ledger", err)
	}

	if err := n.Stop(); !errors.Is(err, fileutil.ErrDeleted) { // it would be the only report after a signal
		t.Errorf("Stop: got %v, want %v", err, fileutil.ErrDeleted)
	}
	if _, err := os.Stat(file + "-wal"); err != nil {
		t.Errorf("the stop has removed the write-ahead log, which may belong to the new file: %v", err)
	}
}

// startAfterASale returns a node whose ledger has a checkout, and whose fingerprint is saved and up to date.
func startAfterASale(t *testing.T, c Config) *Node {
	t.Helper()
	first := mustStart(t, c)
	mustOpenCheckout(t, first)
	mustSucceed(t, first.Stop())

	file := filepath.Join(c.DataDir, ledgerNoteName)
	mustSucceed(t, os.Remove(file)) // the store has a copy
	n := mustStart(t, c)
	await(t, "the fingerprint is saved", func() bool {
		_, err := os.Stat(file)
		return err == nil
	})
	return n
}

func wantIncomplete(t *testing.T, n *Node, want bool) {
	t.Helper()
	await(t, "the ledger is audited", func() bool { return n.sales.auditor.missing.Load() != nil })
	if got := n.Status().Checkout.Incomplete; (got != "") != want {
		t.Errorf("got the loss %q, want one: %v", got, want)
	}
}

func wantStopForItsFiles(t *testing.T, n *Node) {
	t.Helper()
	if err := n.Stop(); !errors.Is(err, fileutil.ErrDeleted) {
		t.Fatalf("Stop: got %v, want %v", err, fileutil.ErrDeleted)
	}
}

func TestEmptiedDirectoryKeepsASignOfItsLedger(t *testing.T) {
	c := shopConfig(t)
	n := startAfterASale(t, c)
	files, err := filepath.Glob(filepath.Join(c.DataDir, "*"))
	mustSucceed(t, err)
	for _, file := range files {
		mustSucceed(t, os.Remove(file))
	}
	wantStopForItsFiles(t, n)

	wantIncomplete(t, mustStart(t, c), true)
}

func TestRemovedDirectoryIsNotCreatedAgain(t *testing.T) {
	c := shopConfig(t)
	n := startAfterASale(t, c)
	mustOpenCheckout(t, n)
	mustSucceed(t, os.RemoveAll(c.DataDir))
	wantStopForItsFiles(t, n)

	if _, err := os.Stat(c.DataDir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want no directory", err)
	}
}

// prepareSale opens a checkout at n, and returns a function that completes it at the node given.
func prepareSale(t *testing.T, n *Node) (complete func(*Node)) {
	t.Helper()
	mustOpenCheckout(t, n)
	open, _, err := n.sales.ledger.List(t.Context(), checkout.Query{State: checkout.Open, Limit: 1})
	mustSucceed(t, err)

	return func(n *Node) {
		t.Helper()
		url := "http://" + n.Addr().String() + "/v1/checkouts/" + open[0].ID.String() + "/complete"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, nil)
		mustSucceed(t, err)
		request.Close = true

		response, err := http.DefaultClient.Do(request)
		mustSucceed(t, err)
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			t.Fatalf("completing a checkout has the status %d", response.StatusCode)
		}
	}
}

// The older copy has every checkout, so only the missing sale tells it from the current ledger.
func TestOlderLedgerFileIsNoticed(t *testing.T) {
	c := shopConfig(t)
	file := filepath.Join(c.DataDir, fileledger.FileName)

	n := mustStart(t, c)
	complete := prepareSale(t, n)
	mustSucceed(t, n.Stop())
	older, err := os.ReadFile(file)
	mustSucceed(t, err)

	n = mustStart(t, c)
	complete(n)
	mustSucceed(t, n.Stop())
	current, err := os.ReadFile(file)
	mustSucceed(t, err)

	for _, step := range []struct {
		content    []byte
		incomplete bool
	}{{current, false}, {older, true}, {current, false}} {
		mustSucceed(t, os.WriteFile(file, step.content, 0o600))
		n = mustStart(t, c)
		wantIncomplete(t, n, step.incomplete)
		mustSucceed(t, n.Stop())
	}
}

func TestCartsWithoutTheirLedger(t *testing.T) {
	for _, test := range []struct {
		name       string
		sells      bool
		removed    []string
		incomplete bool
	}{
		{"only cartd.db is left", true, []string{fileledger.FileName, ledgerNoteName}, true},
		{"the ledger is intact", true, []string{ledgerNoteName}, false},
		{"the ledger had no checkout", false, []string{fileledger.FileName, ledgerNoteName}, false},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := shopConfig(t)
			n := mustStart(t, c)
			if test.sells {
				mustOpenCheckout(t, n)
			}
			mustSucceed(t, n.Stop())

			for _, name := range test.removed {
				mustSucceed(t, os.RemoveAll(filepath.Join(c.DataDir, name)))
			}

			wantIncomplete(t, mustStart(t, c), test.incomplete)
		})
	}
}
