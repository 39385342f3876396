package catalog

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
