package catalog

import (
	"regexp"
	"strings"
	"unicode"
)

// field identifies the meaning of a column.
type field int

const (
	none field = iota

	// A file is rejected if the heading of one of these fields appears twice.
	sku
	title
	price
	netPrice
	currency
	image
	variantImage
	salePrice
	saleFrom
	saleUntil
	salePeriod
	status
	published
	archived
	option1
	option2
	option3

	option4
	option5
	option6
	visible
	sellable
	onSale          // if false, the sale price does not apply
	discount        // an amount, unless discountMode says that it is a percentage
	discountMode    // Wix
	discountPercent // PrestaShop
	surcharge       // Wix: added to the price
	handle          // shared by all rows of one product
	id              // the system's own id of the row
	kind            // the type of the row, such as variable or image
	parentRef       // WooCommerce: the parent of a variation
	parentID        // WooCommerce's plugins: the same, by its id
	regularPrice    // WooCommerce's plugins: the price after a sale, if the price column has the current price
	storeView       // Magento: set in rows that override a product for one store
	children        // Magento: the variants of a configurable product
	listed          // Magento: whether a variant can be bought without its parent
	websites        // Magento: where the product is sold
	created         // Magento: shows the order of day and month

	salesLimit

	// The remaining fields limit quantities only with [Options.Stock].
	available
	soldOut // the opposite of available
	stock
	minQuantity
	maxQuantity
	quantityStep
	backorders
	tracker          // empty or "none" if the stock is not tracked
	soldSingly       // WooCommerce
	managed          // the stock is tracked
	managedByDefault // Magento: the store's setting overrides managed
	stepEnabled      // Magento
	reserve          // Magento: the units at which a product is out of stock
	reserveByDefault // Magento: the store's setting overrides reserve

	fields // the number of fields
)

// fieldKeys names the fields in --products-columns and in reports.
var fieldKeys = [fields]string{
	sku: "sku", title: "title", price: "price", netPrice: "net_price", currency: "currency", image: "image_url",
	variantImage: "variant_image_url", salePrice: "sale_price", saleFrom: "sale_from", saleUntil: "sale_until",
	salePeriod: "sale_period", status: "status", published: "published", archived: "archived", option1: "option1",
	option2: "option2", option3: "option3", option4: "option4", option5: "option5", option6: "option6",
	visible: "visible", sellable: "sellable", onSale: "on_sale", discount: "discount", discountMode: "discount_mode",
	discountPercent: "discount_percent", surcharge: "surcharge", handle: "handle", id: "id", kind: "type",
	parentRef: "parent", storeView: "store_view", children: "variations", listed: "listed", available: "availability",
	stock: "stock", minQuantity: "min_quantity", maxQuantity: "max_quantity", quantityStep: "quantity_step",
	backorders: "backorders", tracker: "stock_tracker", soldSingly: "sold_individually", managed: "manage_stock",
	managedByDefault: "manage_stock_by_default", stepEnabled: "quantity_step_enabled", created: "created_at",
	salesLimit: "sales_limit", parentID: "parent_id", regularPrice: "regular_price", soldOut: "sold_out",
	websites: "websites", reserve: "reserve", reserveByDefault: "reserve_by_default",
}

// headings lists the headings of some fields, in folded form and separated by spaces. If a file has several headings
// of a field, the first in the list is used.
type headings map[field]string

// commonHeadings are recognized in every file. Adding one changes how existing files are read, so a new heading
// usually belongs to a [system].
var commonHeadings = headings{
	sku:          "sku variantsku reference",
	title:        "title name itemname productname",
	price:        "price variantprice regularprice unitprice pricetaxincluded pricetaxincl",
	netPrice:     "pricetaxexcluded pricetaxexcl",
	currency:     "currency currencycode",
	image:        "imageurl imagelink imagesrc productimageurl images image1 image baseimage",
	variantImage: "variantimage variantimageurl",
	salePrice:    "saleprice onlinesaleprice specialprice",
	saleFrom:     "salefrom salestart salestartdate datesalepricestarts specialpricefromdate",
	saleUntil:    "saleuntil saleend saleenddate datesalepriceends specialpricetodate",
	salePeriod:   "salepriceeffectivedate",
	status:       "status",
	published:    "published publishedononlinestore active active01 productonline",
	archived:     "archived",
	option1:      "option1value variationname",
	option2:      "option2value",
	option3:      "option3value",
	onSale:       "onsale",
	id:           "id",

	salesLimit:       "saleslimit",
	available:        "availability instock isinstock available",
	stock:            "stock stockquantity variantinventoryqty inventoryquantity inventory quantity qty",
	minQuantity:      "minquantity minimumquantity minimalquantity mincartqty",
	maxQuantity:      "maxquantity maximumquantity maxcartqty",
	quantityStep:     "quantitystep qtyincrements",
	backorders:       "backorders backordersallowed allowbackorders variantinventorypolicy continuesellingwhenoutofstock",
	tracker:          "variantinventorytracker inventorytracker",
	soldSingly:       "soldindividually",
	managed:          "managestock",
	managedByDefault: "useconfigmanagestock",
	stepEnabled:      "enableqtyincrements",
}

// plainHeadings match further folded headings whose meaning does not depend on the system. They apply only to a field
// that has no other column.
var plainHeadings = [fields]*regexp.Regexp{
	title:        regexp.MustCompile(`^posttitle$`),
	status:       regexp.MustCompile(`^(post|product)status$|^(statut|ステータス)$`),
	regularPrice: regexp.MustCompile(`^regularprice$`),
	// "Sale price from" and "Sale price to" do not match, because they could be a range of prices.
	saleFrom: regexp.MustCompile(`^(meta)?(sale|special)(price)?(dates?(from|start)|fromdate|starts?(date|at)?)$|^(dateonsalefrom|validfrom|gültigab)$`),
	saleUntil: regexp.MustCompile(`^(meta)?(sale|special)(price)?(dates?(to|end)|todate|until|ends?(date|at)?)$|^(dateon)?saleto$|` +
		`^((sale|offer)?valid(until|to|thru|through)|(offer|promo|promotion|discount)(until|ends?(date|at)?)|gültigbis)$`),

	// A file may have two columns that say the same, so the later fields also take those of published.
	published: regexp.MustCompile(activeHeading),
	visible:   regexp.MustCompile(`^(is)?visible$|^visibility$|^(sichtbar|visibile|zichtbaar|widoczny|visível)$|` + activeHeading),
	sellable:  regexp.MustCompile(`^(is)?(sellable|sale?able|purchase?able|forsale|availablefor(order|sale))$|` + activeHeading),
	archived:  regexp.MustCompile(`^(is)?(archived|deleted|discontinued|disabled|draft|hidden|inactive)$`),

	available: regexp.MustCompile(`^(meta|product)?(stock|inventory)status$|^(productavailability|isavailable)$|` +
		`^(verfügbar(keit)?|lieferbar|disponibilité|disponibilidad|disponibilità|beschikbaarheid|dostępność|disponibilidade)$|` +
		`^(disponible|disponibile|disponível|beschikbaar|dostępny)$`),
	soldOut: regexp.MustCompile(`^(is)?(soldout|outofstock|notinstock)$|` +
		`^(ausverkauft|épuisé|agotado|esaurito|uitverkocht|wyprzedan[ey]|esgotado|売り切れ|在庫切れ|品切れ|完売)$`),
	stock: regexp.MustCompile(`^(units|items|pieces|number|qty|quantity)(instock|onhand|available|left|remaining)$|` +
		`^(stock|inventory)(qty|level|count|onhand)$|^(available|current)(stock|qty|quantity|units)$|^(onhand|quantitytosellonfacebook)$|` +
		`^((lager)?bestand|existencias|giacenza|voorraad|stanmagazynowy|estoque|在庫数?|quantitéenstock|stockdisponible|lagersaldo|остаток)$`),
	// "Min qty" and "Max qty" do not match, because they could be levels for reordering.
	minQuantity: regexp.MustCompile(`^(moq|min(imum)?(order|purchase)(qty|quantity)|mindestbestellmenge)$`),
	maxQuantity: regexp.MustCompile(`^max(imum)?(order|purchase)(qty|quantity)$`),
	backorders:  regexp.MustCompile(`^(allowbackorder|backorder(allowed|able)|actionwhenoutofstock|outofstockaction)$`),
	managed:     regexp.MustCompile(`^(track|manage)(stock|inventory|quantity|qty)$`),
}

// unitHeadings are the folded headings of a column with units such as kg.
const unitHeadings = "unit units uom unitofmeasure unitofmeasurement measure measureunit quantityunit qtyunit einheit unité unidad unità eenheid unidade"

var measuredHeading = regexp.MustCompile(`weight|size|volume|content|length|width|height|gewicht|inhalt|poids|peso`)

const activeHeading = `^(is)?(active|published|enabled|live|online)$|^(aktiv|actif|activo|attivo|actief|aktywny|ativo|opublikowan[oy])$`

// fold normalizes a heading by keeping only its letters, in lowercase, and its digits.
func fold(word string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, word)
}

// among reports whether word is in a list of words that are separated by spaces.
func among(word, list string) bool {
	for w := range strings.FieldsSeq(list) {
		if w == word {
			return true
		}
	}
	return false
}
