package catalog

import (
	"regexp"
	"strings"
)

// saysYes reports whether field f of the current row is explicitly true.
func (r *reader) saysYes(f field) bool {
	yes, ok := r.readFlag(f)
	return ok && yes
}

// saysNo reports whether field f of the current row is explicitly false.
func (r *reader) saysNo(f field) bool {
	yes, ok := r.readFlag(f)
	return ok && !yes
}

// readFlag returns the truth value in field f of the current row, if it has one. It warns about any other value.
func (r *reader) readFlag(f field) (yes, ok bool) {
	yes, ok = r.flagIn(f)
	if !ok && r.cell(f) != "" {
		r.tallyValue(f, r.cell(f), "unknown value, so it is ignored; use yes or no, or rename the column")
	}
	return yes, ok
}

// flagIn is like readFlag without the warning. It adds the values that have a meaning only in one column.
func (r *reader) flagIn(f field) (yes, ok bool) {
	cell := r.cell(f)
	if cell == "" {
		return false, false
	}
	if f == managed { // "no stock" must not turn off the stock
		return yesOrNo(cell)
	}
	if yes, ok := flagOf(cell); ok {
		return yes, true
	}
	switch f {
	case available:
		return false, r.dialect.signs && isDash(cell)
	case backorders:
		fromMagento := r.layout.system == magento || r.layout.folded[r.layout.columns[f]] == "allowbackorders"
		magentoCode := fromMagento && plainNumber(strings.TrimPrefix(cell, "'")) == "2" // elsewhere it may count orders
		allowed := magentoCode || among(fold(cell), "continue notify")
		return allowed, allowed
	}
	return false, false
}

// flagOf parses a trimmed yes or no, or a word for availability.
func flagOf(cell string) (yes, ok bool) {
	if yes, ok := yesOrNo(cell); ok {
		return yes, true
	}
	return availabilityOf(cell)
}

// availabilityOf parses a word for availability, such as "sold out".
func availabilityOf(cell string) (yes, ok bool) {
	switch fold(cell) {
	case "instock", "unlimited", "available", "limitedavailability", "preorder", "backorder", "onbackorder":
		return true, true
	case "outofstock", "notinstock", "nostock", "soldout", "unavailable", "notavailable", "discontinued", "deny":
		return false, true
	}
	return false, false
}

// yesOrNo parses a trimmed yes or no in any spelling.
func yesOrNo(cell string) (yes, ok bool) {
	typed := plainNumber(strings.TrimPrefix(cell, "'"))
	if yes, ok := truth(typed); ok {
		return yes, true
	}
	word := fold(typed)
	if word == "1" { // folding has dropped a symbol, as in -1 or <1
		return false, false
	}
	return truth(word)
}

var smallNumber = regexp.MustCompile(`^([-−(]?)(\d)(?:[.,]0+)?(?:[Ee]\+00)?([-)]?)$`)

// plainNumber returns "1" for 1.0, and "-1" for −1 or (1), as spreadsheets may save them. Other text is unchanged.
func plainNumber(text string) string {
	isWord := text != "" && 'a' <= text[0] && text[0] <= 'z'
	if len(text) < 2 || isWord { // the common cases
		return text
	}
	switch m := smallNumber.FindStringSubmatch(text); {
	case m == nil:
		return text
	case m[1] != "" || m[3] != "":
		return "-" + m[2]
	default:
		return m[2]
	}
}

// truth parses a lowercase yes or no, or a mark for one. Spreadsheets translate TRUE and FALSE.
func truth(word string) (yes, ok bool) {
	switch word {
	case "1", "true", "yes", "y", "wahr", "vrai", "verdadero", "vero", "waar", "verdadeiro", "ja", "oui", "sí", "sì", "si", "sim",
		"+", "✓", "✔", "✔\ufe0f", "✅":
		return true, true
	case "0", "false", "no", "n", "falsch", "faux", "falso", "onwaar", "nein", "non", "nee", "não",
		"✗", "✘", "❌":
		return false, true
	}
	return false, false
}
