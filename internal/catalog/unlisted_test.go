package catalog

import (
	"strings"
	"testing"
)

// The SKUs that start with H are sold but not listed, and those with D are neither.
func TestHiddenProductsAreSoldButNotListed(t *testing.T) {
	for name, text := range map[string]string{
		"a table": "sku,title,price,status\nA,a,1.00,active\nD,d,1.00,draft\nH1,h,1.00,unlisted\nH2,h,1.00,Unlisted\n",
		"Shopify": "Handle,Title,Option1 Value,Variant SKU,Variant Price,Status\n" +
			"h,Hidden,S,H1,1.00,unlisted\nh,,M,H2,1.00,\na,Shown,S,A,1.00,active\nd,Draft,S,D,1.00,draft\n",
		"WooCommerce": "ID,Type,SKU,Name,Published,Visibility in catalog,Regular price,Parent\n" +
			"1,simple,A,a,1,visible,1.00,\n2,simple,H1,h,1,hidden,1.00,\n3,variable,P,p,1,hidden,,\n4,variation,H2,v,1,visible,1.00,P\n",
		"Square": "Token,Item Name,Variation Name,SKU,Price,Square Online Item Visibility\n" +
			"1,a,Regular,A,1.00,visible\n2,h,Regular,H1,1.00,hidden\n3,i,Regular,H2,1.00,unindexed\n",
		"Magento": "sku,store_view_code,attribute_set_code,product_type,name,product_online,visibility,price\n" +
			"A,,Default,simple,a,1,\"Catalog, Search\",1.00\nH1,,Default,simple,h,1,Not Visible Individually,1.00\n" +
			"H2,,Default,simple,h,1,Not Visible Individually,1.00\n",
	} {
		c := read(t, text, inEuros).Catalogue
		if c == nil {
			t.Fatalf("%s: the file was rejected", name)
		}
		var listed []string
		for sku := range c.Listed("EUR") {
			listed = append(listed, string(sku))
		}
		if got := strings.Join(listed, " "); got != "A" || c.Products() != 3 {
			t.Errorf("%s: %d products are sold, and %q are listed; want 3 and A", name, c.Products(), got)
		}
	}
}
