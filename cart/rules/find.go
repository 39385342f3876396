package rules

import (
	"cartd/crdt"
)

// find returns the key and the line that r identifies. If the line was never in the cart, line is nil, and key is
// derived from r's SKU and options, or is "" if r has no SKU.
func (e *edit) find(r LineRef) (key string, line *crdt.Line) {
	switch {
	case r.SKU != "":
		key = lineKey(r.SKU, r.Options)
		// Version 0.1.0 stored SKUs without normalizing them. Such a line is addressed by its stored spelling.
		sku := lineSKU(r.SKU)
		if sku == r.SKU || quantityOf(e.state, key) != 0 {
			return key, e.state.Line(key)
		}
		if len(key) > MaxLineKey || !e.Catalogue.distinguishes(r.SKU, sku, CurrencyOf(e.state)) {
			key = lineKey(sku, r.Options)
		}
		return key, e.state.Line(key)
	case r.ID != (LineID{}):
		line = e.lineByID(r.ID)
		if line != nil {
			return line.Key, line
		}
	}
	return "", nil
}

// findCode returns the discount code that text refers to: text itself if the cart stores exactly that, otherwise text
// trimmed.
func (e *edit) findCode(text string) string {
	if e.state.Members.Has(text) {
		return text
	}
	return Trim(text)
}

// lineByID returns the line with the given id, or nil. The ids of all lines are computed once per request, and again
// after the request adds a line.
func (e *edit) lineByID(id LineID) *crdt.Line {
	if len(e.keys) != len(e.state.Lines) {
		e.keys = make(map[LineID]string, len(e.state.Lines))
		for _, l := range e.state.Lines {
			e.keys[lineIDOf(l.Key)] = l.Key
		}
	}
	key, ok := e.keys[id]
	if !ok {
		return nil
	}
	return e.state.Line(key)
}

var errLineNotFound = &Error{Reason: LineNotFound, Detail: "the cart has no such line item"}
