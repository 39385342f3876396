package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
)

const smallDisk = 8 << 20

func fillDisk(t *testing.T, dir string) (filler string) {
	t.Helper()
	filler = filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, smallDisk+1), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v, want a full disk", err)
	}
	return filler
}

func TestStatusNamesAFullDisk(t *testing.T) {
	c := standaloneConfig(t)
	c.DataDir = filetest.Disk(t, smallDisk)
	n := mustStart(t, c)
	filler := fillDisk(t, c.DataDir)
	awaitSummary(t, status.Failing, c.DataDir+": no space left on device", n)
	if err := os.Remove(filler); err != nil {
		t.Fatal(err)
	}
	awaitSummary(t, status.OK, "ok", n)
}

func TestFailedStartNamesAFullDisk(t *testing.T) {
	t.Parallel()
	c := standaloneConfig(t)
	c.DataDir = filetest.Disk(t, smallDisk)
	whileRunning(t, c, func(*Node) {})
	fillDisk(t, c.DataDir)
	_, err := Start(t.Context(), c, slog.New(slog.DiscardHandler))
	if err == nil || !strings.Contains(err.Error(), "no space left on device") {
		t.Errorf("got the error %v, want one about space", err)
	}
}

func TestFallbackIsNeverOutdated(t *testing.T) {
	c := fallbackConfig(t)
	c.DataDir = filetest.Disk(t, smallDisk)
	whileRunning(t, c, func(n *Node) {
		filler := fillDisk(t, c.DataDir)
		replaceProducts(t, n, filetest.Products("ABC"))
		replaceProducts(t, n, mistypedProducts)
		if err := os.Remove(filler); err != nil {
			t.Fatal(err)
		}
		awaitSummary(t, status.AtRisk, "a restart would fail", n)
	})
	if _, err := Start(t.Context(), c, slog.New(slog.DiscardHandler)); !errors.As(err, new(ConfigError)) {
		t.Errorf("got %v, want no start with the replaced products", err)
	}
}
