package catalog

import (
	"regexp"
	"strings"
)

// saysYes reports whether field f of the current row is explicitly true.
func (r *reader) saysYes(f field) bool {
	yes, ok := r.readFlag(f, "so it does not count as yes")
	return ok && yes
}

// saysNo reports whether field f of the current row is explicitly false.
func (r *reader) saysNo(f field) bool {
	yes, ok := r.readFlag(f, "so it does not count as no")
	return ok && !yes
}

// maySayYes is like saysYes, but is also true for an unknown value.
func (r *reader) maySayYes(f field) bool {
	yes, ok := r.readFlag(f, "so it counts as yes")
	return yes || !ok && r.cell(f) != ""
}

// maySayNo is like saysNo, but is also true for an unknown value.
func (r *reader) maySayNo(f field) bool {
	yes, _ := r.readFlag(f, "so it counts as no")
	return !yes && r.cell(f) != ""
}

// readFlag returns the truth value in field f of the current row, if it has one. It warns about any other value, and
// names its effect.
func (r *reader) readFlag(f field, effect string) (yes, ok bool) {
	yes, ok = r.flagIn(f)
	if !ok && r.cell(f) != "" {
		r.tallyValue(f, r.cell(f), "unknown value, "+effect+"; use yes or no, or rename the column")
	}
	return yes, ok
}

// flagIn is like readFlag without the warning.
func (r *reader) flagIn(f field) (yes, ok bool) {
	cell := r.cell(f)
	if cell == "" {
		return false, false
	}

	if isX := cell == "x" || cell == "X"; isX && !r.reinterprets(f, xCell) {
		return true, true
	}
	return r.parseFlag(f, cell)
}

// parseFlag parses a yes or no in field f, including the values that have a meaning only in that field.
func (r *reader) parseFlag(f field, cell string) (yes, ok bool) {
	if yes, ok := yesOrNo(cell); ok {
		return yes, true
	}
	if cell == "t" || cell == "f" { // as PostgreSQL writes them
		return cell == "t", true
	}

	switch f {
	case managed: // "no stock" must not turn off the stock
		return false, false
	case archived:
		return false, isDash(cell)
	case available:
		if isDash(cell) && r.reinterprets(f, dashCell) {
			return false, true
		}
	case onSale:
		if word := fold(cell); among(word, "active enabled sale onsale") {
			return true, true
		}
	case backorders:
		if among(fold(cell), "continue notify allow allowed") {
			return true, true
		}
		if plainNumber(strings.TrimPrefix(cell, "'")) == "2" {
			// Magento allows backorders with a notice, and PrestaShop applies its default. Elsewhere, it may count orders.
			fromMagento := r.layout.system == magento || r.layout.folded[r.layout.columns[f]] == "allowbackorders"
			return fromMagento, fromMagento || r.layout.system == prestaShop
		}
	}
	return availabilityOf(cell)
}

// flagOf parses a trimmed yes or no, or a word for availability.
func flagOf(cell string) (yes, ok bool) {
	if yes, ok := yesOrNo(cell); ok {
		return yes, true
	}
	return availabilityOf(cell)
}

// yesOrNo parses a trimmed yes or no in any spelling.
func yesOrNo(cell string) (yes, ok bool) {
	typed := plainNumber(strings.TrimPrefix(cell, "'"))
	if yes, ok := truth(typed); ok {
		return yes, true
	}
	word := fold(typed)
	if word == "0" || word == "1" { // folding has dropped a symbol, as in -1 or >0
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
	case "1", "true", "yes", "y", "wahr", "vrai", "verdadero", "vero", "waar", "verdadeiro", "ja", "j", "oui", "sí", "sì", "si", "sim",
		"on", "tak", "prawda", "はい", "あり", "○", "〇", "◯", "+", "✓", "✔", "✔\ufe0f", "✅":
		return true, true
	case "0", "false", "no", "n", "falsch", "faux", "falso", "onwaar", "nein", "non", "nee", "não",
		"off", "nie", "fałsz", "いいえ", "なし", "×", "✗", "✘", "❌":
		return false, true
	}
	return false, false
}
