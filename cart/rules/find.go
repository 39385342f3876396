package rules

import (
	"cartd/crdt"
)

// find returns the key of the line that r names, and the line, or nil where it never was in the cart.
// Then the key is that of the product, or "" where r has none.
func (e *edit) find(r LineRef) (key string, line *crdt.Line) {
	switch {
	case r.SKU != "":
		key = lineKey(r.SKU, r.Options)
		// The first release stored SKUs as they came: such a line is named as it is shown.
		if sku := lineSKU(r.SKU); sku != r.SKU && quantityOf(e.state, key) == 0 &&
			(len(key) > MaxLineKey || !e.Catalogue.distinguishes(r.SKU, sku, CurrencyOf(e.state))) {
			key = lineKey(sku, r.Options)
		}
		return key, e.state.Line(key)
	case r.ID != (LineID{}):
		if line = e.lineByID(r.ID); line != nil {
			return line.Key, line
		}
	}
	return "", nil
}

// findCode returns the discount code that a text names: one that is stored just so, or what is seen of it.
func (e *edit) findCode(text string) string {
	if e.state.Members.Has(text) {
		return text
	}
	return Trim(text)
}

// lineByID returns the line of an id, or nil. The ids of all lines are computed once for a request,
// and again when it has added a line.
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
