package catalog

import "testing"

func TestMagentoUnmanagedStock(t *testing.T) {
	const header = "sku,name,price,product_online,product_type,qty,is_in_stock,manage_stock,use_config_manage_stock\n"
	for cells, want := range map[string]string{
		"0,0,0,0": "A",
		"0,1,0,1": "A", // the store does not manage stock
		"4,1,0,1": "A at most 4",
		"0,0,0,1": "A sold out",
		"0,1,1,1": "A sold out",
		"4,0,1,0": "A sold out",
	} {
		wantQuantities(t, header+"A,a,1,1,simple,"+cells+"\n", withStock, want, "")
	}

	// In WooCommerce, the shop sets the availability of such a product by hand.
	wantQuantities(t, withColumn("stock;stock_status;manage_stock", ";outofstock;no"), withStock, "A sold out", "")
}

func TestMagentoWebsites(t *testing.T) {
	const header = "sku,store_view_code,product_type,product_websites,name,price\n"

	wantQuantities(t, header+"A,,simple,,a,1\nB,,simple,base,b,1\nB,fr,simple,,,\nC,,simple,,c,1\n", withStock, "B", "")
	wantQuantities(t, header+"A,,simple,,a,1\nB,,simple,,b,1\n", withStock, "A; B", "")
	wantQuantities(t, header+"A,,simple,,a,1\nB,fr,simple,base,b,1\n", withStock, "A; B", "")
}

func TestMagentoThreshold(t *testing.T) {
	const header = "sku,name,price,product_online,product_type,qty,out_of_stock_qty,use_config_min_qty,allow_backorders\n"
	for cells, want := range map[string]string{
		"9.0000,2.0000,0,0": "A at most 7",
		"2,5,0,0":           "A sold out",
		"9,2,1,0":           "A at most 9",
		"9,2,,0":            "A at most 9",
		"9,-4,0,0":          "A at most 9",
		"1,2,0,1":           "A",
	} {
		wantQuantities(t, header+"A,a,1.00,1,simple,"+cells+"\n", withStock, want, "")
	}
}
