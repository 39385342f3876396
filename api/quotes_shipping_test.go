package api

import (
	"testing"

	"cartd/cart/quote"
)

func TestShippingOptionWithASuffix(t *testing.T) {
	listed := []quote.ShippingOption{
		{ID: "locker", Label: "Locker", Amount: 29},
		{ID: "locker:xl", Label: "Large locker", Amount: 49},
		{ID: "store", Label: "Store"},
	}
	for name, test := range map[string]struct {
		chosen   string
		charges  []int64
		severity string // empty if the option is offered
	}{
		"charged":           {"locker:4711", []int64{29}, ""},
		"charged in parts":  {"locker:4711", []int64{20, 9}, ""},
		"free":              {"store:berlin", nil, ""},
		"colon in the id":   {"locker:xl:4711", []int64{49}, ""},
		"colon in the rest": {"locker:de:4711", []int64{29}, ""},
		"listed":            {"locker", nil, ""},
		"not charged":       {"locker:4711", nil, quote.Error},
		"another amount":    {"locker:4711", []int64{49}, quote.Warning},
		"empty suffix":      {"store:", nil, quote.Error},
		"no colon":          {"storefront", nil, quote.Error},
	} {
		t.Run(name, func(t *testing.T) {
			r := quote.Response{ShippingOptions: listed, Adjustments: []quote.Adjustment{{Type: quote.Fee, Label: "Fee", Amount: 29}}}
			for _, amount := range test.charges {
				r.Adjustments = append(r.Adjustments, quote.Adjustment{Type: quote.Shipping, Label: "Shipping", Amount: amount})
			}
			m, c := openPricedShop(t)
			m.respondWith(r)
			option := `"shipping_option":"` + test.chosen + `"`
			m.do("PATCH", c.path, "{"+option+"}", c.credentials...).want(200)

			message := `"code":"shipping_option_unavailable","severity":"` + test.severity + `"`
			quoted := m.quoteOf(c)
			opened := m.openWith(c, "", m.storefront...)
			switch test.severity {
			case quote.Error:
				opened.want(409).wantContains(message)
			case quote.Warning:
				quoted.wantContains(message)
				opened.want(201).wantOmits("shipping_option")
			default:
				quoted.wantContains(`"messages":[]`)
				opened.want(201).wantContains(option)
			}
		})
	}
}

func TestOpeningWithoutAShippingOption(t *testing.T) {
	const missing = `"code":"shipping_option_missing","severity":"error"`
	post := quote.ShippingOption{ID: "post", Label: "Post", Amount: 49}
	paid := []quote.ShippingOption{post, {ID: "express", Label: "Express", Amount: 99}}
	charge := func(kind string, amount int64) []quote.Adjustment {
		return []quote.Adjustment{{Type: kind, Label: "Charge", Amount: amount}}
	}
	for name, test := range map[string]struct {
		response quote.Response
		refused  bool
	}{
		"all cost money": {quote.Response{ShippingOptions: paid}, true},
		"only one":       {quote.Response{ShippingOptions: paid[:1]}, true},
		"another charge": {quote.Response{ShippingOptions: paid, Adjustments: charge(quote.Fee, 49)}, true},
		"no options":     {quote.Response{}, false},
		"one is free":    {quote.Response{ShippingOptions: []quote.ShippingOption{post, {ID: "store", Label: "Store"}}}, false},
		"default option": {quote.Response{ShippingOptions: paid, Adjustments: charge(quote.Shipping, 49)}, false},
		"free shipping":  {quote.Response{ShippingOptions: paid, Adjustments: charge(quote.Shipping, 0)}, false},
	} {
		t.Run(name, func(t *testing.T) {
			m, c := openPricedShop(t)
			m.respondWith(test.response)
			m.quoteOf(c).wantContains(`"messages":[]`) // a cart page comes before the choice
			body := naming(m.review(&c))
			if !test.refused {
				m.wantObstacles(c)
				m.openWith(c, body, c.credentials...).want(201)
				return
			}

			m.wantObstacles(c, "shipping_option_missing")
			m.openWith(c, body, c.credentials...).want(409).wantContains(missing)
			m.openWith(c, "", m.storefront...).want(409).wantContains(missing)

			m.do("PATCH", c.path, `{"shipping_option":"post"}`, c.credentials...).want(200)
			m.openWith(c, "", m.storefront...).want(201)
		})
	}
}

func TestShopMayAskForAShippingOptionItself(t *testing.T) {
	m, c := openPricedShop(t)
	m.respondWith(quote.Response{
		ShippingOptions: []quote.ShippingOption{{ID: "post", Label: "Post", Amount: 49}},
		Messages:        []quote.Message{{Code: "choose_one", Severity: quote.Error}},
	})
	m.openWith(c, "", m.storefront...).want(409).wantContains("choose_one").wantOmits("shipping_option_missing")
}
