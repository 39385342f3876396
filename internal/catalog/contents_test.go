package catalog

import (
	"strings"
	"testing"
)

func TestBlankBesideTicksMeansNo(t *testing.T) {
	for _, tick := range []string{"x", "X", "✓", "yes", "TRUE", "ja", "+"} {
		for _, heading := range []string{"Published", "Active", "Visible", "For sale"} {
			file := withColumn(heading, "", tick, " ", tick)
			wantQuantities(t, file, withStock, "B; D", "")

			rep := read(t, file, withStock)
			if got, want := unsoldIn(rep), "2 without a tick: A C"; got != want || rep.HasMistakes() {
				t.Errorf("%s, %s: got %q, mistakes %t; want %q and none", heading, tick, got, rep.HasMistakes(), want)
			}
		}
		wantQuantities(t, withColumn("In stock", "", tick, ""), withStock, "A sold out; B; C sold out", "")

		sale := withColumn("Sale price;On sale", "5;", "5;"+tick, ";")
		wantProducts(t, sale, inEuros, "A|9.50 EUR|x; B|5.00 EUR|x; C|9.50 EUR|x", "only other rows are ticked")
	}

	wantQuantities(t, withColumn("Published", "1", ""), withStock, "A", "")
	wantProducts(t, "sku,name,Regular price,Sale price,On sale\nA,a,9,5,\nB,b,9,5,x\n", inEuros, "A|9.00 EUR|a; B|5.00 EUR|b", "ticked")

	sheet := asWorkbook(t, [][]string{{"sku", "title", "price", "Online"}, {"A", "a", "4", ""}, {"B", "b", "4", "x"}})
	wantQuantities(t, string(sheet), withStock, "B", "")
}

func TestBlankBesideOtherValuesIsTheDefault(t *testing.T) {
	for _, c := range []struct {
		heading string
		cells   []string
		want    string
	}{
		{"Published", []string{"", ""}, "A; B"},
		{"Published", []string{"", "no"}, "A"},
		{"Published", []string{"yes", "", "no"}, "A; B"},
		{"Published", []string{"", "online"}, "A; B"},
		{"Status", []string{"yes", ""}, "A; B"},
		{"Availability", []string{"preorder", ""}, "A; B"},
		{"Availability", []string{"yes", "", "preorder"}, "A; B; C"},
		{"Availability", []string{"in stock", ""}, "A; B"},
		{"In stock", []string{"1", ""}, "A; B"},
		{"In stock", []string{"yes", "", "7"}, "A; B; C at most 7"},
		{"Stock", []string{"yes", ""}, "A; B"},
	} {
		if got := quantitiesIn(read(t, withColumn(c.heading, c.cells...), withStock)); got != c.want {
			t.Errorf("%s %q: got %q, want %q", c.heading, c.cells, got, c.want)
		}
	}

	for _, file := range []string{
		`[{"sku": "A", "title": "a", "price": 1, "published": true, "in_stock": true}, {"sku": "B", "title": "b", "price": 1}]`,
		"ID,Type,SKU,Name,Published,Regular price,In stock?\n1,simple,A,a,1,1,yes\n2,simple,B,b,,1,\n",
		"Handle,Title,SKU,Price,Published\nh,a,A,1,true\nh,,B,1,\n",
		"Handle,Title,SKU,Price,Published\nh,a,A,1,true\nh,a,B,1,\n",
	} {
		wantQuantities(t, file, withStock, "A; B", "")
	}
	wantQuantities(t, "Handle,Title,SKU,Price,Published\nh,a,A,1,x\ni,b,B,1,\ni,,C,1,\n", withStock, "A", "")
	wantQuantities(t, "Handle,Title,SKU,Price,Published\nh,a,A,1,\nh,b,B,1,x\nh,c,C,1,\n", withStock, "B", "")
}

func TestOnlyProductsShowWhatAColumnHolds(t *testing.T) {
	const header = "sku,title,price,Sellable\n"
	const products = "A,a,1,x\nB,b,1,\n"

	wantQuantities(t, header+"Tea\n"+products, withStock, "A", "skipped as a heading")
	wantQuantities(t, header+products+",Total,2,1 of 2\n", withStock, "A", "1 of 2")
	if got := quantitiesIn(read(t, header+products+header+"C,c,1,x\n", withStock)); got != "A; C" {
		t.Errorf("with a repeated header: got %q, want A and C", got)
	}
}

func TestSoldOutHeadingsAreTranslated(t *testing.T) {
	for _, heading := range []string{"Ausverkauft", "Épuisé", "Esaurito", "Uitverkocht", "売り切れ"} {
		wantQuantities(t, withColumn(heading, "x", ""), withStock, "A sold out; B", "")
	}
}

func TestHeadingsForWhatIsLeft(t *testing.T) {
	for _, heading := range []string{"Seats left", "Tickets remaining", "Left"} {
		file := withColumn(heading, "3", "0")
		wantError(t, file, withStock, "stock="+heading)
		wantQuantities(t, file, proposed(t, file), "A at most 3; B sold out", "")
	}
	for _, heading := range []string{"Days left", "Shelf life remaining", "Margin left;Margin right"} {
		wantQuantities(t, withColumn(heading, "0"+strings.Repeat(";0", strings.Count(heading, ";"))), withStock, "A", "")
	}
	wantQuantities(t, withColumn("View from left", "left.png"), withStock, "A", "")
}

func TestHarmlessValuesRejectNothing(t *testing.T) {
	for heading, c := range map[string]struct {
		harmless []string
		doubtful string
	}{
		"Price label":  {[]string{"9,50 €", "EUR 9.5", "9.50"}, "9.05"},
		"displayPrice": {[]string{"$9.50"}, "from 9.50"},
		"Promo price":  {[]string{"9.50"}, "8"},
		"Discount":     {[]string{"0", "0%", "0,00 €", "-"}, "9.50"},
		"Rabatt":       {[]string{"0"}, "5"},
		"Units":        {[]string{"each", "box", "500 g"}, "0"},
		"Boxes left":   {[]string{"n/a"}, "3 boxes"},
		"Sphere left":  {[]string{"-2", "1.25"}, "sold out"},
	} {
		if rep := read(t, withColumn(heading, c.harmless...), withStock); rep.Products != len(c.harmless) || len(rep.Warnings) > 0 {
			t.Errorf("%s: got %d products, faults %v, warnings %v", heading, rep.Products, rep.Err(), rep.Warnings)
		}
		wantError(t, withColumn(heading, append(c.harmless, c.doubtful)...), withStock, heading)
	}

	// Only a price can be a copy of the price, and 0 may withdraw a product.
	wantError(t, "sku,title,price,Show\nA,a,1,1\n", withStock, `"Show"`)
	wantError(t, withColumn("Offer", "0"), withStock, `"Offer"`)

	wantError(t, withColumn("Stock info", "none at present"), withStock, `"Stock info"`)
	wantError(t, withColumn("Stock left", "plenty"), withStock, `"Stock left"`)
	wantError(t, "sku,title,price,Final price\nA,a,1.200,1200\nB,b,2.50,2.50\n", withStock, `"Final price"`)
	wantError(t, "sku,title,price,Final price\nA,a,€12,$12\n", withStock, `"Final price"`)
}

func TestLowStockIsSold(t *testing.T) {
	for cell, want := range map[string]string{
		"Limited": "A", "LOW": "A", "Only 2 left!": "A at most 2", "7 in stock": "A at most 7", "only 4 items left in stock": "A at most 4",
		"In stock (12)": "A at most 12", "In stock: 3": "A at most 3", "0 left": "A sold out", "In stock (0)": "A sold out",
	} {
		for _, heading := range []string{"Stock status", "Stock"} {
			wantQuantities(t, withColumn(heading, cell), withStock, want, "")
		}
	}
	for _, cell := range []string{"coming soon", "In stock from March", "In stock in 5 days", "available 2031", "3 days left"} {
		wantQuantities(t, withColumn("Availability", "yes", cell), withStock, "A", cell)
	}
	wantQuantities(t, withColumn("Availability;Backorders", "2 left;yes"), withStock, "A", "")
	wantQuantities(t, withColumn("Status", "Only 2 left", "0 left"), withStock, "A; B sold out", "")
}

func TestPackSizeIsNoStock(t *testing.T) {
	const warns = "size of a pack"
	file := withColumn("Quantity;Unit;Available", "0,75;L;yes", "2;kg;no", "3;pcs;yes", "0;g;yes")
	wantQuantities(t, file, withStock, "A; B sold out; C at most 3; D sold out", warns)
	wantQuantities(t, file, proposed(t, file), "A; B sold out; C; D", "")
	wantQuantities(t, withColumn("Qty;In stock", "330 ml;yes"), withStock, "A", warns)

	wantQuantities(t, withColumn("Quantity;Unit;Available", "2;kg;yes"), mapped(t, "stock=Quantity"), "A at most 2", "")
	wantQuantities(t, withColumn("Quantity;Unit;Available", "-2;l;yes"), withStock, "A sold out", "")
	wantQuantities(t, withColumn("Quantity;Weight;Unit;Available", "3;350;g;yes"), withStock, "A at most 3", "")
	wantQuantities(t, withColumn("Quantity;Unit", "40;kg"), withStock, "A at most 40", "")
	wantQuantities(t, withColumn("Quantity;Unit;Available", "40;kg;"), withStock, "A at most 40", "")
	wantQuantities(t, withColumn("Stock;Unit;Available", "40;kg;yes"), withStock, "A at most 40", "")
}

func TestOnlyOnePlausiblePriceIsProposed(t *testing.T) {
	file := func(headings, cells string) string { return "sku;title;" + headings + "\nA;a;" + cells + "\n" }

	for headings, cells := range map[string]string{
		"Previous price;Our price":      "30;24",
		"Trade price;Shop price":        "11;24",
		"Gross weight;Tarif":            "3;24",
		"Prix/kg;Prix":                  "48;24",
		"Listenpreis;VK":                "30;24",
		"Price per kg;Pack price":       "48;24",
		"price_in_cents;price_in_euros": "2400;24",
	} {
		wantProducts(t, file(headings, cells), proposed(t, file(headings, cells)), "A|24.00 EUR|a", "")
	}

	for _, c := range []struct{ headings, cells, says string }{
		{"Member price;List price", "20;24", `"Member price" (such as "20"), "List price" (such as "24")`},
		{"Preis 1;Preis 2", ";5\nB;b;7;6", `"Preis 1" (such as "7"), "Preis 2" (such as "5")`},
		{"List price incl VAT;Our price", "30;24", `"Our price" (such as "24")`},
		{"Regular selling price;Our price", "30;24", `"Our price" (such as "24")`},
		{"Prix achat;PV", "11;24", `"Prix achat" (such as "11")`},
		{"Old price", "30", `"Old price" (such as "30")`},
		{"Amount in pence", "2400", "--catalog"},
	} {
		wantError(t, file(c.headings, c.cells), inEuros, c.says)
		wantError(t, file(c.headings, c.cells), inEuros, "price=HEADING")
	}
	wantError(t, `[{"sku": "A", "priceA": 1.5, "priceB": "2"}]`, inEuros, `"priceA" (such as "1.5"), "priceB" (such as "2")`)
	wantError(t, file("price_cents;price_text", "2400;24.00"), minorUnits, "price=price_cents")
}

func TestCommasInCellsDoNotHideTheHeader(t *testing.T) {
	for _, file := range []string{
		"Art.-Nr.;Preis\nA;9,50\n",
		"Art.-Nr.;Ware;Preis\nA;rot, rund, klein, neu;9.50\n",
		"Liste 2031\n\nArt.-Nr.\tWare\tPreis\n\"A\"\t\"a, b\"\t9,50\n",
		"Preise; Stand Mai\nArt.-Nr.,Ware,Preis\nA,a,9.50\n",
	} {
		if got := samplesOf(read(t, file, proposed(t, file))); len(got) != 1 || !strings.HasPrefix(got[0], "A|9.50 EUR") {
			t.Errorf("%q: got %q", file, got)
		}
	}
}
