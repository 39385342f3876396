package catalog

import (
	"strings"
	"testing"
)

func TestIgnoredLimits(t *testing.T) {
	const setFlag, runCheck = "; to apply them, set --products-stock", "follow the warnings of cartd products check"
	for _, c := range []struct {
		file    string
		options Options
		want    string // the end of the text; empty for none
	}{
		{withColumn("stock;sales_limit", ";", "1;1"), inEuros, `under "stock"` + setFlag},
		{withColumn("Max quantity;Stock;min_quantity", ";4;", "2;;"), inEuros, `"Max quantity", "Stock"` + setFlag},
		{withColumn("availability", "yes", "no"), inEuros, `"availability"` + setFlag},
		{withColumn("Status", "Sold out"), inEuros, `"Status"` + setFlag},
		{withColumn("Stock Qty", "1"), inEuros, `"Stock Qty"` + setFlag + " and " + runCheck},
		{withColumn("Limit", "1"), inEuros, `"Limit"; to apply them, ` + runCheck},
		{withColumn("sales_limit", "2 per customer"), inEuros, `"sales_limit"; to apply them, ` + runCheck},
		{withColumn("stock;sales_limit", "1;2 per customer"), inEuros, `"stock", "sales_limit"` + setFlag + " and " + runCheck},
		{withColumn("stock;Sales Limit (total)", "5;1"), withStock, `under "Sales Limit (total)"; to apply them, ` + runCheck},
		{withColumn("sales_limit", "2 per customer"), withStock, `"sales_limit"; to apply them, ` + runCheck},
		{withColumn("Qty A;Qty B;Qty C;Qty D;Qty E;Qty F", "1;1;1;1;1;1"), withStock, `"Qty E" and 1 more; to apply them, ` + runCheck},

		{withColumn("sales_limit", "1"), inEuros, ""},
		{withColumn("stock;sales_limit", "5;1"), withStock, ""},
		{withColumn("stock;Stock Berlin", "5;1"), withStock, ""},
		{withColumn("sales_limit;Stock Qty;availability", "; ;yes"), inEuros, ""},
		{withColumn("sales_limit", "1"), mapped(t, "ignore=sales_limit"), ""},
	} {
		rep := read(t, c.file, c.options)
		got := rep.IgnoredLimits
		if rep.Err() != nil || !strings.HasSuffix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%q: got %q, want %q; faults: %v", c.file, got, c.want, rep.Err())
		}
	}
}
