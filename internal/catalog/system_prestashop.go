package catalog

import "regexp"

// prestaShop describes PrestaShop's product list export and its import template. Only the former has prices that
// include tax. "On sale" merely shows a badge, and a product without visibility can still be bought.
var prestaShop = &system{
	name: "PrestaShop", key: "prestashop",
	anchors: "pricetaxexcluded pricetaxexcl taxrulesid",
	marks:   "productid active01 unity ecotax availablefororder0no1yes",
	needs:   2,

	headings: headings{
		id: "productid", image: "imageurlsxyz", sellable: "availablefororder0no1yes availablefororder",
		discount: "discountamount reductionamount", discountPercent: "discountpercent reductionpercent",
		saleFrom: "discountfromyyyymmdd reductionfromyyyymmdd", saleUntil: "discounttoyyyymmdd reductiontoyyyymmdd",
	},
	misleads:    "unitprice", // the price of a kilogram or a liter
	harmless:    regexp.MustCompile(`^unitprice$|^onsale|^visibility$|^showprice|^availableonline|availabledate$|^delete`),
	imageBreaks: []string{","},
}
