package catalog

// Some sheets have words for availability, such as "Out of stock", in their status column. Those never withdraw a product.

func isAvailability(word string) bool {
	_, ok := availabilityOf(word)
	return ok
}

// noteStockStatus records that the status of the current row is a word for availability.
func (r *reader) noteStockStatus(word string) {
	r.statusHasStock = true
	if inStock, _ := availabilityOf(word); !inStock {
		r.item.soldOutStatus = r.cell(status)
	}
}

// inheritStockStatus gives a variant without a status of its own that of its product.
func (r *reader) inheritStockStatus(it *item, of *parent) {
	if r.cell(status) == "" {
		it.soldOutStatus = of.soldOutStatus
	}
}

// isSoldOutByStatus reports whether the item's status makes it sold out. It warns about such a status that does not apply.
func (r *reader) isSoldOutByStatus(it *item) bool {
	if it.soldOutStatus == "" {
		return false
	}
	if !r.Stock {
		r.tallyValue(status, it.soldOutStatus, "the product is out of stock, but is sold because stock is ignored; set --products-stock to apply it")
		r.noteIgnoredLimit(status)
		return false
	}
	inStock, hasAvailability := r.flagIn(available)
	unavailable := hasAvailability && !inStock
	noUnits := it.stock != nil && *it.stock == 0
	if unavailable || noUnits { // the columns agree
		return true
	}
	allowsBackorders, _ := r.flagIn(backorders)
	hasStock := it.stock != nil || r.cell(stock) != "" // a variant may have its product's
	if hasStock || hasAvailability || allowsBackorders {
		r.tallyValue(status, it.soldOutStatus, "the product is sold, because its stock, availability or backorders take precedence over its status; "+
			"correct those if it is sold out")
		return false
	}
	return true
}
