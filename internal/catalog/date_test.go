package catalog

import (
	"testing"
	"time"
	_ "time/tzdata"
)

func TestTimeZone(t *testing.T) {
	for _, c := range []struct{ zone, date, begins, ends string }{
		{"America/Los_Angeles", "2030-06-15", "2030-06-15T07:00:00Z", "2030-06-16T07:00:00Z"},
		{"America/Los_Angeles", "2030-01-15 10:30", "2030-01-15T18:30:00Z", "2030-01-15T18:31:00Z"},
		{"America/Los_Angeles", "2030-01-15T10:30+01:00", "2030-01-15T09:30:00Z", "2030-01-15T09:31:00Z"},
		{"Europe/Berlin", "2024-10-27", "2024-10-26T22:00:00Z", "2024-10-27T23:00:00Z"},     // 25 hours
		{"America/Sao_Paulo", "2018-11-04", "2018-11-04T03:00:00Z", "2018-11-05T02:00:00Z"}, // no midnight
	} {
		o := inEuros
		var err error
		o.Zone, err = time.LoadLocation(c.zone)
		if err != nil {
			t.Fatal(err)
		}
		rep := read(t, "sku,title,price,sale_price,sale_from,sale_until\nA,a,9,7,"+c.date+","+c.date+"\n", o)
		begins, _ := time.Parse(time.RFC3339, c.begins)
		ends, _ := time.Parse(time.RFC3339, c.ends)
		for at, want := range map[time.Time]int64{begins.Add(-time.Second): 900, begins: 700, ends.Add(-time.Second): 700, ends: 900} {
			if d, _ := rep.Catalogue.Find("A", "EUR", at); d.UnitPrice.Amount != want {
				t.Errorf("%s in %s: got %d at %v, want %d", c.date, c.zone, d.UnitPrice.Amount, at, want)
			}
		}
	}
}

func TestOrderOfDayAndMonth(t *testing.T) {
	const file = "sku,title,price,sale_price,sale_until\nA,,9,7,5/7/30\nB,,9,7,"
	wantProducts(t, file+"12/31/30\n", inEuros, "A|9.00 EUR; B|7.00 EUR", "")
	wantProducts(t, file+"31/12/2030\n", inEuros, "A|7.00 EUR; B|7.00 EUR", "")
	wantError(t, file+"12/12/30\n", inEuros, "ambiguous")
	wantError(t, file+"12/31/30\nC,,9,7,31/12/30\n", inEuros, "ambiguous")
}

func TestOrderOfDayAndMonthInMagento(t *testing.T) {
	const file = "sku,product_type,product_online,name,price,special_price,special_price_to_date,created_at\n" +
		"A,simple,1,a,9,7,5/7/30,\"1/2/29, 8:19 AM\"\nB,simple,1,b,9,,,"
	wantProducts(t, file+"\"10/22/29, 8:19 AM\"\n", inEuros, "A|9.00 EUR|a; B|9.00 EUR|b", "")
	wantProducts(t, file+"\"22/10/2029, 08:19\"\n", inEuros, "A|7.00 EUR|a; B|9.00 EUR|b", "")
	wantError(t, file+"2029/10/22\n", inEuros, "ambiguous")
	// The dates of sales are better evidence.
	wantProducts(t, file+"10/22/29\nC,simple,1,c,9,7,31/12/30,\n", inEuros, "A|7.00 EUR|a; B|9.00 EUR|b; C|7.00 EUR|c", "")
}

func TestSaleThatEndsAtMidnight(t *testing.T) {
	const (
		export  = "sku,attribute_set_code,product_type,price,special_price,special_price_to_date\nA,Default,simple,9,7,"
		trimmed = "sku,price,special_price,special_price_to_date\nA,9,7,"
		sheet   = "sku,price,sale_price,sale_until\nA,9,7,"
	)
	for _, c := range []struct{ file, mapping, ends string }{
		{file: export + "2030-06-15 00:00:00", ends: "2030-06-16T00:00:00Z"},
		{file: export + "6/15/2030 0:00", ends: "2030-06-16T00:00:00Z"},
		{file: trimmed + "2030-06-15T00:00:00", ends: "2030-06-16T00:00:00Z"},
		{file: sheet + "2030-06-15 00:00:00", mapping: "system=magento", ends: "2030-06-16T00:00:00Z"},

		{file: export + "2030-06-15", ends: "2030-06-16T00:00:00Z"},
		{file: export + "2030-06-15 10:00:00", ends: "2030-06-15T10:00:01Z"},
		{file: export + "2030-06-15T00:00:00+00:00", ends: "2030-06-15T00:00:01Z"},
		{file: sheet + "2030-06-15 00:00:00", ends: "2030-06-15T00:00:01Z"},
		{file: trimmed + "2030-06-15 00:00:00", mapping: "system=table", ends: "2030-06-15T00:00:01Z"},
	} {
		rep := read(t, c.file+"\n", mapped(t, c.mapping))
		if err := rep.Err(); err != nil {
			t.Fatal(err)
		}
		ends := must(time.Parse(time.RFC3339, c.ends))
		for at, want := range map[time.Time]int64{ends.Add(-time.Second): 700, ends: 900} {
			if d, _ := rep.Catalogue.Find("A", "EUR", at); d.UnitPrice.Amount != want {
				t.Errorf("%+v: got %d at %v, want %d", c, d.UnitPrice.Amount, at, want)
			}
		}
	}
}
