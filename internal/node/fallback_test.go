package node

import (
	"errors"
	"log/slog"
	"os"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
)

const mistypedProducts = "sku,price,currency\nPOT,38.OO,EUR\n"

func fallbackConfig(t *testing.T) Config {
	c := standaloneConfig(t)
	c.Catalog.File, c.ProductsFallback = filetest.New(t, filetest.Products("AB")), true
	return c
}

// whileRunning starts a node, calls f, and stops the node.
func whileRunning(t *testing.T, c Config, f func(*Node)) {
	t.Helper()
	n, err := Start(t.Context(), c, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
	}()
	f(n)
}

func replaceProducts(t *testing.T, n *Node, content string) {
	t.Helper()
	filetest.ReplaceAged(t, n.config.Catalog.File, content, time.Hour)
	n.Reload()
}

func TestProductsFallback(t *testing.T) {
	c := fallbackConfig(t)
	wantCopy := func(n *Node, prices int) {
		t.Helper()
		awaitSummary(t, status.AtRisk, "started with the last accepted products", n)
		if got := n.catalog.Load().Len(); got != prices || !n.Ready() {
			t.Errorf("got %d prices, want %d; ready: %v", got, prices, n.Ready())
		}
	}
	whileRunning(t, c, func(n *Node) {
		replaceProducts(t, n, mistypedProducts)
		awaitSummary(t, status.AtRisk, "also after a restart", n)
	})
	whileRunning(t, c, func(n *Node) {
		wantCopy(n, 2)
		n.Reload()
		wantCopy(n, 2)
		replaceProducts(t, n, filetest.Products("ABC"))
		awaitSummary(t, status.OK, "ok", n)
		replaceProducts(t, n, filetest.Products("A")) // rejected, because it has shrunk
	})
	if err := os.Remove(c.Catalog.File); err != nil {
		t.Fatal(err)
	}
	whileRunning(t, c, func(n *Node) { wantCopy(n, 3) })

	for name, change := range map[string]func(*Config){
		"without the flag": func(c *Config) { c.ProductsFallback = false },
		"on a first start": func(c *Config) { c.DataDir = t.TempDir() },
		"in other units":   func(c *Config) { c.Catalog.MinorUnits = true },
	} {
		changed := c
		change(&changed)
		if _, err := Start(t.Context(), changed, slog.New(slog.DiscardHandler)); !errors.As(err, new(ConfigError)) {
			t.Errorf("%s: got %v, want the error of the file", name, err)
		}
	}
}

// Docker creates a directory if the source of a bind mount is missing.
func TestRepairedProductsPathIsReloaded(t *testing.T) {
	c := fallbackConfig(t)
	whileRunning(t, c, func(*Node) {})
	if err := errors.Join(os.Remove(c.Catalog.File), os.Mkdir(c.Catalog.File, 0o700)); err != nil {
		t.Fatal(err)
	}

	whileRunning(t, c, func(n *Node) {
		awaitSummary(t, status.AtRisk, "started with the last accepted products", n)
		if err := os.Remove(c.Catalog.File); err != nil {
			t.Fatal(err)
		}
		awaitSummary(t, status.AtRisk, "no such file", n)

		filetest.ReplaceAged(t, c.Catalog.File, filetest.Products("ABC"), time.Hour)
		awaitSummary(t, status.OK, "ok", n)
		if got := n.catalog.Load().Len(); got != 3 {
			t.Errorf("got %d prices, want 3", got)
		}
	})
}
