package catalog

import (
	"fmt"
	"testing"
)

func TestAvailabilityUnderStatus(t *testing.T) {
	for _, cell := range []string{"Out of Stock", "SOLD OUT", "out_of_stock", "Unavailable"} {
		file := withColumn("Status", "In Stock", cell, "Pre-order", "active", "discontinued")
		wantQuantities(t, file, withStock, "A; B sold out; C; D", "")
		wantQuantities(t, file, inEuros, "A; B; C; D", fmt.Sprintf("value %q: the product is out of stock, but is sold", cell))
	}
	wantQuantities(t, withColumn("published", "sold out"), inEuros, "A", "unknown status")
}

func TestStockColumnsPrecedeStatus(t *testing.T) {
	const overridden = `value "Out of stock": the product is sold, because`
	for _, c := range []struct{ heading, cells, want, warns string }{
		{"stock", "Out of stock;5", "A at most 5", overridden},
		{"stock", "Out of stock;unlimited", "A", overridden},
		{"availability", "Out of stock;preorder", "A", overridden},
		{"backorders", "Out of stock;yes", "A", overridden},
		{"stock;backorders", "Out of stock;0;yes", "A", overridden},
		{"stock", "In stock;0", "A sold out", ""},
		{"availability", "In stock;no", "A sold out", ""},
		{"stock", "Out of stock;0", "A sold out", ""},
		{"stock", "Out of stock;", "A sold out", ""},
		{"backorders", "Out of stock;no", "A sold out", ""},
	} {
		wantQuantities(t, withColumn("Status;"+c.heading, c.cells), withStock, c.want, c.warns)
	}
}

func TestVariantsInheritSoldOutStatus(t *testing.T) {
	for _, file := range []string{
		"Type,SKU,Name,Regular price,Parent,Status\nvariable,P,p,,,Sold out\nvariation,A,a,1,P,\nvariation,B,b,1,P,\nvariation,C,c,1,P,In stock\n",
		"handle,fieldType,name,sku,price,Status\nh,PRODUCT,p,,,Sold out\nh,VARIANT,,A,1,\nh,VARIANT,,B,1,\nh,VARIANT,,C,1,In stock\n",
	} {
		wantQuantities(t, file, withStock, "A sold out; B sold out; C", "")
	}
}

// Without a row for the product, the first row is a variant like the others, and a sheet may mark only the exceptions.
func TestSoldOutVariantLeavesTheOthersOnSale(t *testing.T) {
	for _, file := range []string{
		"Handle,Title,SKU,Price,Status\nh,a,A,1,Sold out\nh,,B,1,\n",
		"Handle,Title,SKU,Price,Status\nh,a,A,1,Sold out\nh,a,B,1,\n",
	} {
		wantQuantities(t, file, withStock, "A sold out; B", "")
	}
}
