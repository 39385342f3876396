package node

import (
	"strings"
	"testing"
	"time"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
)

func TestStatusNotesIgnoredLimits(t *testing.T) {
	const product = "sku,title,price,currency,stock\nPRINT,Print,90.00,EUR,"
	c := standaloneConfig(t)
	c.Catalog.File = filetest.New(t, product+"1\n")
	n := mustStart(t, c)
	found := status.Judge(n.Status())
	if len(found) != 1 || found[0].Level != status.OK || !strings.Contains(found[0].Says, "set --products-stock") {
		t.Errorf("got the findings %v, want a note that names the flag", found)
	}
	filetest.ReplaceAged(t, c.Catalog.File, product+"\n", time.Hour)
	n.Reload()
	if found := status.Judge(n.Status()); len(found) != 0 {
		t.Errorf("got the findings %v for a file without limits", found)
	}
}
