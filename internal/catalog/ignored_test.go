package catalog

import (
	"fmt"
	"strings"
	"testing"
)

func TestIgnoredColumnsAreNamedWithTheirField(t *testing.T) {
	for key, headings := range map[string][]string{
		"stock":         {"Stock Qty", "stockLevel", "Qty on hand", "Units in stock", "Available quantity", "Supplier stock", "Lagerbestand", "Quantité", "Stock (Location A)"},
		"availability":  {"Product availability", "Lieferbar"},
		"backorders":    {"Allow backorder"},
		"manage_stock":  {"Track inventory"},
		"min_quantity":  {"MOQ", "Min. order qty", "Minimum Purchase Quantity"},
		"max_quantity":  {"Max qty", "Limit per customer", "Purchase limit"},
		"quantity_step": {"Order multiple", "Qty step"},
		"sales_limit":   {"Sales Limit (total)", "Sales Limit (all time)", "Limit", "Edition size", "Max sales"},
		"sale_from":     {"Valid from", "Start date", "Promo starts"},
		"sale_until":    {"Valid until", "valid_to", "End date", "Expires at", "Offer ends (UTC)", "End of sale", "Gültig bis"},
		"sale_period":   {"Promo period"},
	} {
		for _, heading := range headings {
			file := withColumn("sale_price;"+heading, "5;0")
			flag := fmt.Sprintf("--products-columns '%s=%s'", key, heading)
			wantQuantities(t, file, withStock, "A", "use "+flag)
			wantProducts(t, file, mapped(t, "ignore="+heading), "A|5.00 EUR|x", "")
		}
	}
}

func TestProposalsApplyIgnoredColumns(t *testing.T) {
	stock := withColumn("Stock Qty", "3")
	wantQuantities(t, stock, inEuros, "A", "use --products-stock --products-columns")
	o := proposed(t, stock)
	o.Stock = true
	wantQuantities(t, stock, o, "A at most 3", "")

	limited := withColumn("Sales Limit (total)", "3")
	wantQuantities(t, limited, inEuros, "A", "use --products-columns")
	wantQuantities(t, limited, proposed(t, limited), "A sales limit 3", "")

	ended := withColumn("sale_price;Valid until", "5;2024-01-31")
	wantProducts(t, ended, inEuros, "A|5.00 EUR|x", "use --products-columns")
	wantProducts(t, ended, proposed(t, ended), "A|9.50 EUR|x", "")
}

func TestProposalReplacesAnAssignment(t *testing.T) {
	for mapping, want := range map[string]string{
		"stock=Shop":                     "'stock=Stock Qty'",
		"Stock=Shop, title=title":        "'title=title,stock=Stock Qty'",
		"sku=sku,stock=Shop,title=title": "'sku=sku,title=title,stock=Stock Qty'",
	} {
		o := mapped(t, mapping)
		o.Stock = true
		wantQuantities(t, withColumn("Shop;Stock Qty", "1;2"), o, "A at most 1", `instead of "Shop", use --products-columns `+want)
	}
}

func TestUnrelatedColumnsAreNotNamed(t *testing.T) {
	for _, heading := range []string{
		"Low stock amount", "Reorder quantity", "Stock code", "Stock photo", "Stockist", "Qty per box", "Quantity sold", "Age limit",
		"Download limit", "Max width", "New from date", "Ships from", "Made to order", "Delimiter",
	} {
		wantProducts(t, withColumn("sale_price;"+heading, "5;1"), inEuros, "A|5.00 EUR|x", "")
	}
	wantProducts(t, withColumn("Valid until", "2024-01-31"), inEuros, "A|9.50 EUR|x", "") // there is no sale
	// Assigning these to availability would sell exactly the wrong products.
	for _, heading := range []string{"Out of stock", "Not in stock"} {
		wantProducts(t, withColumn(heading, "yes"), inEuros, "A|9.50 EUR|x", "assign it to a field")
	}
}

// The samples have only some of each system's columns.
func TestOtherColumnsOfExportsAreNotNamed(t *testing.T) {
	for file, headings := range map[string]string{
		"magento.csv": "qty,out_of_stock_qty,use_config_min_qty,is_qty_decimal,notify_on_stock_below,use_config_max_sale_qty," +
			"deferred_stock_update,new_from_date,new_to_date,custom_design_from,custom_design_to",
		"woocommerce.csv":    "Stock,Low stock amount,Download limit,Download expiry days",
		"woocommerce-de.csv": "Bestand,Geringe Lagermenge,Download-Limit",
		"bigcommerce.csv":    "Low Stock,Event Date Is Limited,Event Date Start Date",
		"square.csv":         "New Quantity Main St,Stock Alert Count Main St",
		"google.csv":         "expiration_date,max_handling_time",
		"prestashop.csv":     "Low stock level;Text when in stock;Text when backorder allowed;Advanced stock management;Depends On Stock",
	} {
		header, _, _ := strings.Cut(sample(t, file), "\n")
		separator := ","
		if strings.Contains(headings, ";") {
			separator = ";"
		}
		rep := read(t, strings.TrimSpace(header)+separator+headings+"\n", withStock)
		if len(rep.Columns) == 0 || len(rep.Warnings) > 0 {
			t.Errorf("%s: got the columns %v and the warnings %q", file, rep.Columns, rep.WarningLines())
		}
	}
}
