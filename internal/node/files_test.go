package node

import (
	"runtime"
	"strings"
	"testing"
	"time"
	"weak"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
)

// TestCatalogReload checks that a node reports a rejected products file but stays ready, and that a replaced catalog
// can be garbage collected.
func TestCatalogReload(t *testing.T) {
	path := filetest.New(t, filetest.Products("ABC"))
	c := standaloneConfig(t)
	c.Catalog.File = path
	n := mustStart(t, c)
	first := weak.Make(n.catalog.Load())
	filetest.ReplaceAged(t, path, filetest.Products("A"), time.Hour)
	await(t, "the checks report the rejected file", func() bool {
		checks, ready := n.checks()
		return ready && strings.Contains(checks[status.ProductsFile], "less than half")
	})
	if found := status.Judge(n.Status()); len(found) != 1 || found[0].Level != status.OK {
		t.Errorf("got the findings %v, want one that reports the file without blocking a restart", found)
	}
	filetest.ReplaceAged(t, path, filetest.Products("AB"), time.Hour)
	await(t, "the first catalog is freed", func() bool {
		runtime.GC()
		return first.Value() == nil
	})
}

func TestCertificateMetric(t *testing.T) {
	cert, key := filetest.PEMPair(t, "expired", time.Unix(1e9, 0))
	file := filetest.New(t, cert+key)
	n := mustStart(t, withTLS(t, file, file))
	expiry := func() float64 {
		families, err := n.metrics.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == "cartd_tls_certificate_expiry_timestamp_seconds" {
				return f.GetMetric()[0].GetGauge().GetValue()
			}
		}
		return 0
	}
	if got := expiry(); got != 1e9+3600 {
		t.Fatalf("got the expiry %v, want that of the first certificate", got)
	}
	cert, key = filetest.PEMPair(t, "renewed", time.Unix(2e9, 0))
	filetest.Replace(t, file, cert+key)
	n.Reload()
	if got := expiry(); got != 2e9+3600 {
		t.Errorf("got the expiry %v, want that of the renewed certificate", got)
	}
}
