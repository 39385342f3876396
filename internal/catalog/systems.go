package catalog

import (
	"html"
	"regexp"
	"slices"
	"strings"
)

// bigCommerce describes BigCommerce's product export and its older Bulk Edit template. Variants and images follow their
// product's row.
var bigCommerce = &system{
	name: "BigCommerce", key: "bigcommerce",
	anchors: "inventorytracking internalimageurlexport imageurlimport productcodesku binpickingnumber",
	marks:   "item itemtype isvisible productvisible allowpurchases currentstock",
	needs:   2,

	productTypes: []string{"product"},
	relatedTypes: []string{"variant", "sku", "image", "video", "rule"},

	headings: headings{
		sku: "productcodesku", id: "productid", kind: "item itemtype", option1: "options",
		visible: "isvisible productvisible", sellable: "allowpurchases",
		image: "internalimageurlexport imageurlimport productimageurl1",
		stock: "currentstock currentstocklevel", tracker: "inventorytracking trackinventory",
	},
	harmless: regexp.MustCompile(`^retailprice$|^show|^productavailability$|^eventdate`),
	roles: []kindRole{
		{"product", leadRow}, {"variant", variantRow}, {"sku", variantRow}, {"image", imageRow}, {"video", otherRow},
	},
	grouping:    byOrder,
	inherits:    []field{price, tracker, minQuantity, maxQuantity},
	zeroSale:    zeroIsNone,
	optionValue: regexp.MustCompile(`Value=(.*?)(?:\[[^\]]*\])?(?:[|;,]?Type=|$)`),
	adjust:      adjustBigCommerce,
}

// bulkEditOption matches one value in a variant's name such as "[RB]Size=S,[CS]Color=Red:#f00".
var bulkEditOption = regexp.MustCompile(`\[[A-Z]+\][^=]*=([^,:]*)`)

func adjustBigCommerce(r *reader, it *item) bool {
	switch fold(r.cell(kind)) {
	case "rule":
		if r.cell(price) != "" || r.saysNo(sellable) {
			r.fault(kind, "cartd cannot apply a BigCommerce rule that changes a price or stops purchases; "+
				"use the current export, whose first column is Item, instead of the Bulk Edit template")
		}
		return false
	case "sku":
		it.options = submatches(bulkEditOption, r.cell(title))
	}
	of := it.product
	if of == nil {
		return true
	}
	if among(fold(r.cell(tracker)), "product byproduct") {
		it.drawOn(of)
	}
	switch {
	case r.cell(salePrice) != "" || isZero(of.salePrice):
	case it.ownPrice:
		r.withhold(price, badPrice, "the variant has its own price, and its product's sale price may or may not apply, so it is not sold; "+
			"give the variant a sale price, or 0 for none")
	default:
		r.cells[salePrice] = of.salePrice
	}
	return true
}

// etsy describes Etsy's download of listings. A listing has one row, with the SKUs of all its variations.
var etsy = &system{
	name: "Etsy", key: "etsy",
	anchors: "currencycode image1",
	needs:   2,

	headings: headings{id: "listingid"},
	adjust: func(r *reader, it *item) bool {
		it.title = html.UnescapeString(it.title)
		skus := strings.Split(strings.Trim(it.sku, ", "), ",")
		it.sku, it.moreSKUs = skus[0], skus[1:]
		if len(skus) > 1 {
			it.stockRow = r.row
		}
		if len(skus) > 1 && !r.Columns.has(price) {
			r.withhold(sku, badPrice, "Etsy exports one price for all these variations, although theirs may differ, so they are not sold; "+
				"give each its own row or, if they all cost the same, use %s", r.Columns.flagWith(assignment("price", r.layout.headings[price])))
		}
		return true
	},
}

// google describes a Google Merchant feed, whose columns Meta's catalogs share. Its id is the product's SKU.
var google = &system{
	name: "Google Merchant", key: "google",
	anchors: "id imagelink",
	needs:   2,

	harmless: regexp.MustCompile(`^unitpricing|^availabilitydate$|^autopricing|^expirationdate$`),
	strict:   true,
}

// medusa describes the product export of Medusa 1 and 2. Each variant has a row, with one price column for each
// currency or region. In files that were made for importing, only a product's first row may have its title and status.
var medusa = &system{
	name: "Medusa", key: "medusa",
	anchors: "producthandle productdiscountable productthumbnail variantmanageinventory producttitle",
	marks:   "productstatus variantid varianttitle variantsku",
	needs:   3,

	headings: headings{
		title: "producttitle", status: "productstatus", image: "productthumbnail productimage1 image1url",
		handle: "producthandle", id: "variantid", option1: "varianttitle", stock: "variantinventoryquantity",
		managed: "variantmanageinventory", backorders: "variantallowbackorder",
	},
	misleads:    "option1value option2value option3value", // the variant's title has all options
	harmless:    regexp.MustCompile(`^productdiscountable$|deletedat$|saleschannel`),
	grouping:    byOrder,
	notSold:     "proposed rejected",
	soleOptions: []string{"Default variant", "Default Variant", "Default"},
	bind:        bindMedusaRegions,
}

var medusaRegion = regexp.MustCompile(`^(?:Variant )?Price .+ \[([A-Z]{3})\]$`)

// bindMedusaRegions uses the regions' prices if the file has none for whole currencies.
func bindMedusaRegions(l *layout) {
	if l.has(price) {
		return
	}
	for i, heading := range l.all {
		if m := medusaRegion.FindStringSubmatch(heading); m != nil && l.folded[i] != "" {
			l.addPrice(i, m[1])
		}
	}
}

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
	harmless:    regexp.MustCompile(`^unitprice$|^onsale|^visibility$|^showprice|^availableonline|availabledate$|^delete|^advancedstock|^dependsonstock$|^expirationdate$`),
	localDates:  true,
	imageBreaks: []string{","},
}

// shopify describes Shopify's product CSV, with the older headings (Handle, Variant SKU) or the newer ones (URL handle,
// SKU). Only a product's first row has its title and status.
var shopify = &system{
	name: "Shopify", key: "shopify",
	anchors: "handle urlhandle",
	marks:   "variantsku variantprice bodyhtml imagesrc option1name option1value publishedononlinestore compareatprice productimageurl",
	needs:   2,

	headings: headings{handle: "handle urlhandle"},
	harmless: regexp.MustCompile(`^unitprice|^googleshopping|metafields`),
	grouping: byHandle,
	bareRows: true,
}

// square describes Square's item library export. An item that is hidden online is unlisted, not unavailable.
var square = &system{
	name: "Square", key: "square",
	anchors: "itemname",
	marks:   "token variationname squareonlineitemvisibility",
	needs:   2,

	headings:    headings{id: "token", visible: "squareonlineitemvisibility", sellable: "sellable"},
	harmless:    regexp.MustCompile(`enabled$|^enabled|^stockalert|^modifierset|^tax|^newquantity`),
	sold:        "hidden unindexed",
	untracked:   "no",
	soleOptions: []string{"Regular"},
	bind:        bindSquareStock,
	adjust:      adjustSquare,
}

func adjustSquare(r *reader, it *item) bool {
	switch {
	case it.withdrawn != nil:
	case strings.EqualFold(r.cell(price), "variable"):
		r.reportMissing(price, it, "a fixed price", "")
		return false
	case strings.EqualFold(r.cell(visible), "hidden"):
		r.tally(visible, "a hidden item is still sold; make it unavailable in Square to withdraw it")
	}
	return true
}

// bindSquareStock finds the stock columns, whose headings end in the names of locations. The file does not show which
// location ships online orders, so several are summed.
func bindSquareStock(l *layout) {
	if l.has(stock) {
		return
	}

	var columns []int
	for i, heading := range l.folded {
		if strings.HasPrefix(heading, "currentquantity") {
			columns = append(columns, i)
		}
	}
	if len(columns) > 0 {
		l.use(stock, columns[0])
	}
	if len(columns) > 1 {
		l.locations = columns
	}
}

// squarespace describes Squarespace's product export. Only a product's first row has its id, title, visibility and
// images. The price of a past sale stays in the file.
var squarespace = &system{
	name: "Squarespace", key: "squarespace",
	anchors: "productidnoneditable variantidnoneditable producttypenoneditable hostedimageurls",
	marks:   "onsale visible productpage producturl optionvalue1",
	needs:   2,

	headings: headings{
		handle: "productidnoneditable", id: "variantidnoneditable", visible: "visible", image: "hostedimageurls",
		option1: "optionvalue1", option2: "optionvalue2", option3: "optionvalue3",
		option4: "optionvalue4", option5: "optionvalue5", option6: "optionvalue6",
	},
	grouping:    byOrder,
	imageBreaks: []string{" ", "\r", "\n"},
	adjust: func(r *reader, _ *item) bool {
		if r.layout.has(onSale) && r.cell(onSale) == "" {
			r.cells[onSale] = "no"
		}
		return true
	},
}

// wix describes the export of Wix Stores' current catalog, in which variants have their own prices.
var wix = &system{
	name: "Wix", key: "wix",
	anchors: "fieldtype",
	marks:   "handle strikethroughprice plaindescription productoptionchoices1",
	needs:   2,

	headings: headings{
		handle: "handle", kind: "fieldtype", visible: "visible", image: "media", backorders: "preorderenabled",
		option1: "productoptionchoices1", option2: "productoptionchoices2", option3: "productoptionchoices3",
		option4: "productoptionchoices4", option5: "productoptionchoices5", option6: "productoptionchoices6",
	},
	roles:       []kindRole{{"product", leadRow}, {"variant", variantRow}, {"media", imageRow}},
	grouping:    byOrder,
	optionValue: regexp.MustCompile(`(?i)^(?:(?:#[0-9a-f]+|rgb\([^)]*\)|[a-z]+):\b)?(.+)`), // a color precedes its name
	imageBreaks: []string{";"},
	imageBase:   "https://static.wixstatic.com/media/",
}

// wixClassic describes the export of the earlier catalog. A variant adds a surcharge to its product's price, and the
// product's discount applies to the sum.
var wixClassic = &system{
	name:    wix.name,
	anchors: "handleid",
	marks:   "fieldtype surcharge discountmode discountvalue",
	needs:   2,

	headings: headings{
		handle: "handleid", kind: "fieldtype", visible: "visible",
		surcharge: "surcharge", discountMode: "discountmode", discount: "discountvalue",
		option1: "productoptiondescription1", option2: "productoptiondescription2", option3: "productoptiondescription3",
		option4: "productoptiondescription4", option5: "productoptiondescription5", option6: "productoptiondescription6",
	},
	roles:       wix.roles,
	grouping:    byOrder,
	inherits:    []field{price, discountMode, discount, stock},
	optionValue: wix.optionValue,
	imageBreaks: wix.imageBreaks,
	imageBase:   wix.imageBase,
	adjust: func(r *reader, it *item) bool {
		// A variant's own price, which some tools fill in, already includes its surcharge.
		if of := it.product; of != nil && of.price != "" && !isZero(r.cell(surcharge)) {
			r.cells[price] = of.price
		}
		return true
	},
}

// wooCommerce describes the CSV of WooCommerce's built-in exporter and of its export plugins. A product that is hidden
// from the catalog can still be bought.
var wooCommerce = &system{
	name: "WooCommerce", key: "woocommerce",
	anchors: "regularprice",
	marks:   "type published parent isfeatured visibilityincatalog datesalepricestarts taxstatus backordersallowed soldindividually",
	needs:   3,

	productTypes: []string{"simple", "variation"},
	relatedTypes: []string{"variable", "grouped", "external"},

	headings: headings{
		kind: "type producttype taxproducttype", parentRef: "parent parentsku", parentID: "postparent parentid parentproductid",
	},
	notSold:     "future auto-draft",
	harmless:    regexp.MustCompile(`^visibility(incatalog)?$|^attribute\d|^soldindividually$`),
	roles:       []kindRole{{"variable", templateRow}, {"grouped", otherRow}, {"external", externalRow}},
	grouping:    byReference,
	zeroSale:    zeroIsFree,
	localDates:  true,
	imageBreaks: []string{", ", ",http"}, // a URL may contain commas
}

// wooCommerceTranslated describes the same export in German, French, Spanish, Italian, Dutch and Portuguese.
// WooCommerce translates the headings, but not the values.
var wooCommerceTranslated = &system{
	name:    wooCommerce.name,
	anchors: translatedPrice + " " + translatedPublished,
	marks:   "id typ type tipo",
	needs:   3,

	headings: headings{
		sku:       "artikelnummer ugs cod ref",
		title:     "nom nombre nome naam",
		price:     translatedPrice,
		published: translatedPublished,
		salePrice: "angebotspreis tarifpromo preciorebajado prezzoinofferta actieprijs preçopromocional",
		saleFrom: "datumandemangebotspreisbeginnt datumandemderangebotspreisbeginnt datededébutdepromo " +
			"díaenqueempiezaelpreciorebajado datadipartenzadelprezzoinsaldo startdatumactieprijs datadepreçopromocionalcomeçaem",
		saleUntil: "datumandemangebotspreisendet datumandemderangebotspreisendet datedefindepromo díaenqueterminaelpreciorebajado " +
			"dataincuiterminalofferta terminedatadelprezzodivendita einddatumactieprijs datadepreçopromocionalterminaem",
		kind:      "type typ tipo",
		parentRef: "parent übergeordnetesprodukt superior genitore hoofd ascendente",
		image:     "bilder imágenes immagine afbeeldingen imagens",
		available: translatedInStock,
		stock:     "bestand lager inventario magazzino voorraad estoque", //nolint:misspell // Spanish
		backorders: "lieferrückstandeerlaubt lieferrückständeerlaubt autoriserlescommandesdeproduitsenrupture " +
			"permitirreservasdeproductosagotados abilitagliordiniarretrati nabestellingentoestaan sãopermitidasencomendas",
		soldSingly: "nureinzelnverkaufen vendreindividuellement vendidoindividualmente vendutosingolarmente wordtindividueelverkocht",
	},
	harmless: regexp.MustCompile(`^sichtbarkeit|^visibili|^steuerstatus$|^btwstatus$|^statuspodatku$|imposto$|att?ribut|` +
		`gering|niedrig|faible|baj[oa]|bass[oa]|^lage[^r]|baix[oa]|téléchargement|descarga`), // low stock, and limits on downloads
	roles:       wooCommerce.roles,
	grouping:    byReference,
	zeroSale:    zeroIsFree,
	localDates:  true,
	imageBreaks: wooCommerce.imageBreaks,
}

const (
	translatedPrice     = "regulärerpreis tarifrégulier precionormal prezzodilistino reguliereprijs preço"
	translatedPublished = "veröffentlicht publié publicado pubblicato gepubliceerd"
)

var wooCommerceType = regexp.MustCompile(`^(simple|variable|variation|grouped|external)\b`)

// wooCommercePositions guesses the columns of a WooCommerce export in any language from their order, which is fixed.
// first is the first row of products. It returns nil if the file does not look like such an export.
func wooCommercePositions(all, first []string) map[field]int {
	if len(all) < 6 || len(first) < 6 || !wooCommerceType.MatchString(first[1]) {
		return nil
	}
	// Some languages translate even "ID".
	heading := fold(all[0])
	isNumber := first[0] != "" && !strings.ContainsFunc(first[0], notDigit)
	translatedID := isNumber && !among(heading, commonHeadings[sku])
	if heading != "id" && !translatedID {
		return nil
	}
	shift := 0 // newer versions have a column for the GTIN after the SKU
	if strings.Contains(all[3], "GTIN") {
		shift = 1
	}
	if !among(plainNumber(strings.TrimPrefix(first[4+shift], "'")), "-1 0 1 2") {
		return nil
	}
	at := map[field]int{kind: 1, sku: 2, title: 3 + shift, published: 4 + shift}
	// In an export of all columns, the weight and three dimensions have a unit in parentheses.
	noUnit := func(heading string) bool { return !strings.ContainsAny(heading, ")）") }
	for _, weight := range [...]int{17 + shift, 18 + shift} {
		if weight+14 < len(all) && !slices.ContainsFunc(all[weight:weight+4], noUnit) {
			at[saleFrom], at[saleUntil], at[available], at[stock] = 9+shift, 10+shift, 13+shift, 14+shift
			at[backorders], at[soldSingly] = weight-2, weight-1
			at[salePrice], at[price], at[image], at[parentRef] = weight+6, weight+7, weight+11, weight+14
		}
	}
	return at
}
