package sampleshop

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/api/shop"
	"cartd/cart/rules"
)

// Prefix starts every SKU of the sample shop.
const Prefix = "SAMPLE-"

// LimitedSKU is the only product with a sales limit.
const LimitedSKU = Prefix + "PRINT"

// InitialLimit is the sales limit of [LimitedSKU] until [Shop.SetLimit] changes it.
const InitialLimit = 1

// TTL is how long nodes may cache a price. It is short, so that a visitor soon sees the end of the sale.
const TTL = time.Second

// Currency is the only currency in which the shop sells.
const Currency = "EUR"

// Sells reports whether the sample shop is responsible for a SKU.
func Sells(sku string) bool { return strings.HasPrefix(sku, Prefix) }

// A product's prices are in cents.
type product struct {
	title     string
	price     int64
	salePrice int64 // 0 if the product is not in the sale
	stock     int64 // 0 if unlimited; sales do not reduce it
}

// products maps each SKU, without Prefix, to its product. The pages list the same products in web/static/lib/catalog.js.
var products = map[string]product{
	"TEE":        {title: "Cotton tee", price: 2500},
	"MUG":        {title: "Enamel mug", price: 1400},
	"PLANT":      {title: "Rubber plant", price: 3500, salePrice: 2900},
	"BACKPACK":   {title: "Day pack", price: 7900, stock: 3},
	"HEADPHONES": {title: "Headphones", price: 12900},
	"TEAPOT":     {title: "Teapot", price: 3800},
	"SNEAKERS":   {title: "Canvas sneakers", price: 6900},
	"CLOCK":      {title: "Alarm clock", price: 3200},
	"BEANIE":     {title: "Wool beanie", price: 2200},
	"LAMP":       {title: "Desk lamp", price: 5400},
	"COFFEE":     {title: "Coffee, 500 g", price: 1150},
	"CAMERA":     {title: "Film camera", price: 18900},
	"UMBRELLA":   {title: "Umbrella", price: 2700},
	"ARMCHAIR":   {title: "Armchair", price: 34900},
	"MOKA":       {title: "Moka pot", price: 3400},
	"NOTEBOOK":   {title: "Notebook", price: 950},
	"CACTUS":     {title: "Cactus", price: 1200},
	"SOCKS":      {title: "Wool socks", price: 1300},
	"RADIO":      {title: "Kitchen radio", price: 8900},
	"BOTTLE":     {title: "Steel bottle", price: 2600},
	"CANDLE":     {title: "Candle", price: 1600},
	"SUNGLASSES": {title: "Sunglasses", price: 5900},
	"HONEY":      {title: "Honey, 250 g", price: 790},
	"PENCILS":    {title: "Three pencils", price: 450},
	"PRINT":      {title: "Signed print", price: 4900},
}

// Catalog returns the products at their prices during the sale, so that shopping agents can search them.
func Catalog() *rules.Catalogue {
	c := new(rules.Catalogue)
	for _, name := range slices.Sorted(maps.Keys(products)) {
		p := products[name]
		price := rules.Money{Amount: cmp.Or(p.salePrice, p.price), Currency: Currency}
		if err := c.Put(Prefix+name, rules.Details{UnitPrice: &price, Title: &p.title}); err != nil {
			panic(err) // unreachable: the products are valid
		}
	}
	return c
}

// lookup lists each requested product once. It omits the options, so that a product's stock covers all its variants.
// limit is the sales limit of [LimitedSKU].
func lookup(r shop.CatalogRequest, sale bool, limit int64) shop.CatalogResponse {
	response := shop.CatalogResponse{TTL: new(int(TTL.Seconds()))}
	listed := make(map[string]bool)
	for _, item := range r.Items {
		name, ours := strings.CutPrefix(item.SKU, Prefix)
		p, known := products[name]
		forSale := ours && known && r.Currency == Currency
		if !forSale || listed[name] {
			continue
		}
		listed[name] = true
		listing := shop.Product{SKU: item.SKU, Title: p.title, UnitPrice: p.price}
		if sale && p.salePrice > 0 {
			listing.UnitPrice = p.salePrice
		}
		if p.stock > 0 {
			listing.MaxQuantity = &p.stock
		}
		if item.SKU == LimitedSKU {
			listing.SalesLimit = &limit
		}
		response.Items = append(response.Items, listing)
	}
	return response
}
