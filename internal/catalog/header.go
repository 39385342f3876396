package catalog

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// useLayout makes l the layout of the file, and reports whether its rows can be read. first is the first row of
// products, if it is known.
func (r *reader) useLayout(l layout, first []string) bool {
	r.layout = l
	r.bindByPosition(first)
	r.bindStockByPosition(first)
	l = r.layout
	r.typeColumns = l.typeColumns(&r.Columns)
	r.report.Columns = l.describe(&r.Options)
	all := shortened(strings.Join(l.all, ", "))
	switch {
	case l.unmatched != "":
		r.fault(none, "there is no column %q in %q; correct --products-columns", l.unmatched, all)
	case !r.checkTranslation(first):
	case !l.has(price) && l.has(netPrice):
		r.fault(none, `the column %q has net prices, as PrestaShop exports them, and cartd adds no tax; add a "price" column with the amount that `+
			"shoppers pay, including tax, or export a Google Merchant feed. To sell at net prices, use %s",
			l.headings[netPrice], r.Columns.flagWith(assignment("price", l.headings[netPrice])))
	case !l.usable(&r.Options):
		r.reportUnusable(all)
	case l.duplicate != "":
		r.fault(none, "the column %q appears twice, or another has the same meaning and currency; remove or rename one, or choose with --products-columns",
			shortened(l.duplicate))
	default:
		if !l.has(title) {
			r.warn(none, `there is no "title" column in %q, so products have no titles; add one, or use %s`,
				all, r.Columns.flagWith(r.proposal(title)))
		}
		if l.availableIsStock {
			r.note("the column %q has numbers other than 0 and 1, so it is read as stock; confirm that with %s, or use %s if they are not units",
				shortened(l.headings[stock]), r.Columns.flagWith(assignment("stock", l.headings[stock])), assignment("availability", l.headings[stock]))
		}
		if r.Stock && l.locations != nil {
			r.note("the stock is the sum of all locations; if only one ships online orders, choose it, as with %s",
				r.Columns.flagWith(assignment("stock", l.headings[stock])))
		}
		r.findSuspects(r.reviewStandIns())
		return true
	}
	return false
}

// reportUnusable reports that there is no column for SKUs or prices, and proposes a mapping.
func (r *reader) reportUnusable(all string) {
	l := &r.layout
	missing := price
	more := ""
	if !l.has(sku) && !(r.DeriveSKU && l.derivable) {
		missing = sku
		if l.derivable {
			more = orDerive
		}
	}
	if !l.has(price) {
		more += l.describePrices()
	}
	var assignments []string
	for _, f := range [...]field{sku, title, price, salePrice, status, currency} {
		required := f == missing || f == price
		mustBeNamed := required && !l.has(f)
		hasCandidate := l.needsColumn(f) && l.candidate(f) >= 0
		if mustBeNamed || hasCandidate {
			assignments = append(assignments, r.proposal(f))
		}
	}
	r.fault(none, "there is no %q column in %q; use English headings such as sku,title,price,currency, or name the columns after checking this guess: %s%s",
		fieldKeys[missing], all, r.Columns.flagWith(assignments...), more)
}

// needsColumn reports whether f has no column, or only a stand-in.
func (l *layout) needsColumn(f field) bool { return !l.has(f) || l.standsIn(f) }

// standsIn reports whether the column of f was chosen only because the file has no better known heading.
func (l *layout) standsIn(f field) bool {
	if !l.has(f) {
		return false
	}
	heading := l.folded[l.columns[f]]
	if f == sku {
		return heading == "id" && l.system != google
	}
	return f == price && heading == "unitprice"
}

// reviewStandIns checks whether id or unit price is used although another column looks more suitable, and returns those
// columns. A doubtful SKU is only a warning, because a shop may be selling under it.
func (r *reader) reviewStandIns() (mentioned []int) {
	l := &r.layout
	for _, f := range [...]field{sku, price} {
		if i := l.candidate(f); i >= 0 && l.standsIn(f) {
			text := fmt.Sprintf("the column %q is used as the %s, but %q looks more suitable; choose it with %s, or confirm the choice with %s",
				shortened(l.headings[f]), fieldKeys[f], shortened(l.all[i]), r.Columns.flagWith(r.proposal(f)), assignment(fieldKeys[f], l.headings[f]))
			rival := f == price && !secondary.MatchString(words(l.all[i]))
			r.suspects = append(r.suspects, suspect{i, f, text, rival && l.mayRejectFor(i), amountsUnder(words(l.all[i]))})
			mentioned = append(mentioned, i)
		}
	}
	return mentioned
}

// likely matches the words of headings that probably mean a field. Such a guess is proposed, but never applied.
var likely = [fields]*regexp.Regexp{
	sku: regexp.MustCompile(`sku|\b(ugs|ref|code)\b|r[eé]f[eé]ren[cz]|c[oó]digo|codice|артикул|` +
		`(product|produkt|item|article|artikel|art|part|model|style|stock|catalog|bestell) ?(code|num|no\b|nr\b)|\b(item|article) id\b`),
	title:     regexp.MustCompile(`title|tit[er][le]|t[ií]t[ou]lo|name|\b(nom|nombre|nome|naam|nazwa|product|item)\b|bezeichnung|имя|название`),
	price:     regexp.MustCompile(`price|preis|prix|precio|prezzo|prijs|preço|\bpris|cena|цена|tarif|\b(ttc|gross|brutto|amount|vk)\b`),
	salePrice: regexp.MustCompile(`(sale|special|offer|promo|discounted) ?price|angebotspreis|aktionspreis|sonderpreis|(prix|tarif|cena|preço) promo|oferta|offerta`),
	status:    regexp.MustCompile(`^(product )?(status|statut|état|estado|situação|stato|aktiv|actif|activo|attivo|actief)( 0 1)?$`),
	currency:  regexp.MustCompile(`currency|währung|devise|moneda|moeda|valuta`),
}

// candidate returns the unused column that probably means f, or -1. It is the first such column, or the only plausible price.
func (l *layout) candidate(f field) int {
	if f == price {
		return l.plausiblePrice()
	}
	if columns := l.candidates(f); columns != nil {
		return columns[0]
	}
	return -1
}

// candidates returns the unused columns whose headings may mean f.
func (l *layout) candidates(f field) (columns []int) {
	for i, heading := range l.all {
		w := words(heading)
		isSale := f == price && likely[salePrice].MatchString(w)
		if l.folded[i] != "" && !l.uses(i) && likely[f].MatchString(w) && !informative.MatchString(w) && !isSale {
			columns = append(columns, i)
		}
	}
	return columns
}

// proposal returns an assignment of the candidate for f, or of a placeholder.
func (r *reader) proposal(f field) string {
	if i := r.layout.candidate(f); i >= 0 {
		return assignment(fieldKeys[f], r.layout.all[i])
	}
	return assignment(fieldKeys[f], "HEADING")
}

// words returns the words of a heading such as "isOnSale" or "is_on_sale", in lowercase and separated by spaces.
// A number sign becomes "no".
func words(heading string) string {
	var b strings.Builder
	previous := ' '
	for _, c := range strings.ReplaceAll(shortened(heading), "#", " no ") {
		if unicode.IsUpper(c) && unicode.IsLower(previous) {
			b.WriteByte(' ')
		}
		previous = c
		if !unicode.IsLetter(c) && !unicode.IsDigit(c) {
			c = ' '
		}
		b.WriteRune(unicode.ToLower(c))
	}
	return strings.Join(strings.Fields(b.String()), " ")
}
