package catalog

import (
	"regexp"
	"slices"
	"strings"
)

// wooCommerce describes the CSV of WooCommerce's built-in exporter. A product that is hidden from the catalog can still
// be bought.
var wooCommerce = &system{
	name: "WooCommerce", key: "woocommerce",
	anchors: "regularprice",
	marks:   "type published parent isfeatured visibilityincatalog datesalepricestarts taxstatus backordersallowed soldindividually",
	needs:   3,

	headings:    headings{kind: "type", parentRef: "parent"},
	harmless:    regexp.MustCompile(`^visibilityincatalog$|^attribute\d|^soldindividually$`),
	roles:       []kindRole{{"variable", templateRow}, {"grouped", otherRow}, {"external", externalRow}},
	grouping:    byReference,
	zeroSale:    zeroIsFree,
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
		available: "vorrätig enstock eninventario existencias opvoorraad emestoque",
		stock:     "bestand lager inventario magazzino voorraad estoque", //nolint:misspell // Spanish
		backorders: "lieferrückstandeerlaubt lieferrückständeerlaubt autoriserlescommandesdeproduitsenrupture " +
			"permitirreservasdeproductosagotados abilitagliordiniarretrati nabestellingentoestaan sãopermitidasencomendas",
		soldSingly: "nureinzelnverkaufen vendreindividuellement vendidoindividualmente vendutosingolarmente wordtindividueelverkocht",
	},
	harmless:    regexp.MustCompile(`^sichtbarkeit|^visibili|^steuerstatus$|^btwstatus$|imposto$|att?ribut`),
	roles:       wooCommerce.roles,
	grouping:    byReference,
	zeroSale:    zeroIsFree,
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
