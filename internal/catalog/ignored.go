package catalog

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These patterns match the words of a heading.
var (
	// decisive matches headings that may affect what a product costs, or whether it is for sale.
	decisive = regexp.MustCompile(`pric(e|ing)|discount|surcharge|promo|rebate|reduction|clearance|` +
		`visib|hidden|status|publi[sc]|draft|availab|sellable|sal(e)?able|purchase?able|archiv|discontinued|deleted|` +
		`\b(sale|special|offer|(in)?active|enabled|disabled|online|live|hide|sold out|(out of|not in|no) stock|variants)\b|` +
		`preis|rabatt|angebot|sichtbar|veröffentlicht|verfügbar|\b(in)?aktiv\b|prix|tarif\b|remise|publié|\bactif|statut|` +
		`precio|descuento|oferta|\bactivo|prezzo|sconto|offerta|prijs|korting|preço|desconto|disponib|цена|` +
		`publik|\b(actief|attivo|ativo|cena|pris|listed|unlisted|retired|withdrawn)\b|^(show|display|sell|selling|off)$|^(show|display|sell) (in|on)\b`)
	// informative matches headings that the other patterns would mistake, such as those of prices that no shopper pays.
	informative = regexp.MustCompile(`compare|strikethrough|wholesale|supplier|vendor|einkauf|publisher|publication|competitor|ingredient|` +
		`\b(cost|msrp|rrp|uvp|purchase price|tax (status|code)|hs code|url|bar code|zip|postal|country|published at)\b|` +
		`\b(ek|d achat|coste?|costo|compra|acquisto|zakupu|custo|recomendado|consigliato)\b|inkoop|adviesprijs|conseillé|` +
		`\b(vat|photo|image|translation) status\b|^(date|year|first) published$|^last sale\b`)
	// secondary matches headings that say nothing about what shoppers pay, if the file has another column for the price.
	secondary = regexp.MustCompile(`\b(old|was|previous|original|regular|list|net|buy|buying|trade|unit|shipping|delivery) price\b|` +
		`\bprice (per|excl?|excluding|net|ht)\b|netto|grundpreis|listenpreis|` +
		`^(preis|prix|precio|prezzo|prijs|preço|cena) (ht|(sin|senza|sem) iva|(pro|je|au|por|al|per|za) (kg|kilo|l|liter|litre|litro|100))\b|` +
		`^price (unit|group|band|category)$|\b(updated|modified|notes?|id)$|^special (features|instructions|care)\b|` +
		`^(available|verfügbare|beschikbare) ` + optionWords + `|^` + optionWords + ` (available|disponib)`)
	// priceChange matches the headings of amounts that change a price.
	priceChange = regexp.MustCompile(`discount|surcharge|promo|rebate|reduction|clearance|\b(sale|special|offer)\b|rabatt|angebot|aktion|oferta|offerta`)
)

// optionWords are the headings of a product's colors and sizes.
const optionWords = `(colou?rs|sizes|farben|größen|couleurs|tailles|colores|tallas|colori|taglie|kleuren|maten)`

// guess is a field that a heading probably means. Like those of likely, it is proposed but never applied.
type guess struct {
	field   field
	pattern *regexp.Regexp // matches the words of the heading
}

// quantityGuesses lists the guesses about stock and limits, the most specific first.
var quantityGuesses = []guess{
	{backorders, regexp.MustCompile(`\bback ?order(s|able)?\b`)},
	{managed, regexp.MustCompile(`\b(track|manage) (stock|inventory|quantity|qty)\b`)},
	{available, regexp.MustCompile(`\b(stock|inventory) status\b|\bavailability$|^(is |currently )?available$|^(verfügbar(keit)?|lieferbar)$`)},
	{quantityStep, regexp.MustCompile(`\b(qty|quantity|order) (step|increment|multiple)s?\b|\b(step|increment) (qty|quantity)\b|\bmultiples of\b`)},
	{minQuantity, regexp.MustCompile(`\bmoq\b|^min(imum)?$|\bmin(imum|imal)?\b.*\b(qty|quantity|order|purchase|units)\b|` +
		`\b(qty|quantity|order) min(imum)?\b|mindest\w*menge`)},
	{salesLimit, regexp.MustCompile(`\b(total|overall|lifetime) limit\b|\blimit (in )?total\b|\bmax(imum)? (sales|sold)\b`)},
	{maxQuantity, regexp.MustCompile(`^max(imum)?$|\bmax(imum)?\b.*\b(qty|quantity|order|purchase|units)\b|\b(qty|quantity|order) max(imum)?\b|` +
		`\b(max(imum)?|limit) per\b|\b(order|purchase|cart|customer|qty|quantity) limit\b|(höchst|maximal)\w*menge`)},
	{salesLimit, regexp.MustCompile(`limit(s|ed|e)?\b|límite|\b(edition size|sales cap|quota|allocation|kontingent)\b`)},
	{stock, regexp.MustCompile(`\b(in)?stocks?(level|count)?\b|inventory|qty|quantit|\bon ?hand\b|^(units|remaining)$|` +
		`\b(left|remaining)$|\b(units|items|pieces|pcs|number) (left|remaining|available)\b|\bavailable (units|items|pieces|pcs)\b|` +
		`bestand\b|\b(lager|(lager)?menge|anzahl)\b|cantidad|existencias|inventario|giacenza|voorraad|estoque|` + //nolint:misspell // Spanish
		`^(quantidade|aantal|ilość|数量)$`)},
}

// These patterns match the words of headings that quantityGuesses would mistake.
var (
	// otherQuantity matches reorder levels, identifiers, pack sizes, and the properties of stock or of a product.
	otherQuantity = regexp.MustCompile(`\b(low|alert|threshold|notify|reorder|safety|sold (qty|quantity)|(qty|quantity) sold)\b|` +
		`\b(min|max)(imum)? stock\b|meldebestand|mindestbestand|\b(stock|inventory) (item )?(code|no|nr|number|id|keeping)\b|` +
		`\b(pack|package|box|case|carton|pallet|per (unit|bag|set|roll)|on order)\b|download|` +
		`karton|\b(packung|colis|caja|paquete|confezione|doos|caixa)\b|^(net|serving) (qty|quantity)$|\bnotes?$|` +
		`\b(minutes|hours|days|weeks|months|years|life) (left|remaining)$|` +
		`\b(location|bin|photo|image|url|text|label|email|date|time|updated|value|price|cost|weight|age|speed|load|temperature|warranty)\b`)
	// negatedStock matches a heading under which "yes" means sold out.
	negatedStock = regexp.MustCompile(`\b(out of|not in|no) stock\b|^sold$`)
)

const (
	saleWords  = `(sales?|special|offer|promo|promotion|discount|deal|campaign|valid|effective|angebot|aktion|gültig)`
	dateWords  = `(date|time|at|on|price)`
	startWords = `(from|starts?|begins?|ab|von)`
	endWords   = `(to|until|till|thru|through|ends?|expires?|expiry|expiration|bis)`
)

// dateGuesses lists the guesses about the dates of a sale.
var dateGuesses = []guess{
	{saleFrom, dateHeading(startWords)},
	{saleUntil, dateHeading(endWords)},
	{salePeriod, regexp.MustCompile(`\b` + saleWords + ` (period|dates)$|^validity$`)},
}

// dateHeading matches a heading that has one of the boundary words, and is either about a sale or about nothing else.
// So "Valid until" and "End date" match, but "New from date" does not.
func dateHeading(boundary string) *regexp.Regexp {
	const before, after = `(` + dateWords + ` )*`, `( ` + dateWords + `)*`
	return regexp.MustCompile(`\b` + saleWords + `\b.* ` + boundary + `\b|\b` + boundary + ` (of )?` + saleWords + `\b|^` + before + boundary + after + `$`)
}

// guessField returns the field for stock, limits or a sale's dates that the words of a heading probably mean, or none.
func (l *layout) guessField(words string) field {
	subject, isLeft := strings.CutSuffix(words, "left")
	isSide := isLeft && slices.Contains(l.folded, fold(subject)+"right")
	if !isSide && !otherQuantity.MatchString(words) {
		if negatedStock.MatchString(words) {
			return soldOut
		}
		if f := firstGuess(quantityGuesses, words); f != none {
			return f
		}
	}
	f := firstGuess(dateGuesses, words)
	if f == none || !l.mayHaveSales() {
		return none
	}
	return f
}

func (l *layout) mayHaveSales() bool {
	return slices.ContainsFunc([]field{salePrice, discount, discountPercent}, l.has) || l.candidate(salePrice) >= 0
}

func firstGuess(guesses []guess, words string) field {
	for _, g := range guesses {
		if g.pattern.MatchString(words) {
			return g.field
		}
	}
	return none
}

// suspect is an ignored column that may affect price, availability, stock or limits. It is reported once it has a value.
type suspect struct {
	column  int
	field   field // what it may be, or none
	text    string
	rejects bool // it is a fault instead of a warning
	holds   amounts
}

// findSuspects adds the unused columns that the mapping has not settled to r.suspects, except those already mentioned.
func (r *reader) findSuspects(mentioned []int) {
	l := &r.layout
	for i, heading := range l.all {
		if l.folded[i] == "" || l.uses(i) || slices.Contains(mentioned, i) || l.system.isHarmless(l.folded[i]) {
			continue
		}

		w := words(heading)
		f := l.guessField(w)
		if f == none { // a remark, as in "Stock (Location A)", does not make it another quantity
			subject, _, _ := strings.Cut(heading, "(")
			f = l.guessField(words(subject))
		}

		switch {
		case f == none && r.mayDecide(w):
			text := fmt.Sprintf("the column %q is ignored, but may affect price or availability; "+
				"assign it to a field with --products-columns, or add %s to that flag", shortened(heading), assignment("ignore", heading))
			r.suspects = append(r.suspects, suspect{i, none, text, l.mayRejectFor(i), amountsUnder(w)})
		case f != none && r.applies(f) && !r.Columns.has(f):
			text := fmt.Sprintf("the column %q is ignored, but may be the %s; %s, or else add %s to --products-columns",
				shortened(heading), fieldKeys[f], r.howToApply(f, heading), assignment("ignore", heading))
			// Beside a column that is clearly the stock, another one is a part of it. But "Quantity" may be the size of a pack.
			partOfStock := f == stock && l.has(stock) && !among(l.folded[l.columns[stock]], "quantity qty")
			r.suspects = append(r.suspects, suspect{i, f, text, !partOfStock && l.mayRejectFor(i), stockAmounts(f, w)})
		}
	}
}

// mayDecide reports whether the words of a heading suggest a price or a status that the mapping has not settled.
func (r *reader) mayDecide(words string) bool {
	if informative.MatchString(words) || secondary.MatchString(words) {
		return false
	}
	isPrice := likely[price].MatchString(words) && !priceChange.MatchString(words)
	if isPrice && r.Columns.has(price) {
		return false
	}
	return decisive.MatchString(words) || likely[status].MatchString(words)
}

// exportHeading matches the headings of Shopify's markets and of the listings of WooCommerce and Magento, which remain in
// an export that has lost too many columns to be recognized.
var exportHeading = regexp.MustCompile(`^Price / |^Visibility in catalog$|\(product\.metafields\.|^Google Shopping / |^use_config_`)

// mayRejectFor reports whether a suspected column is the shop's own. The columns that a shop system writes are never a fault.
func (l *layout) mayRejectFor(column int) bool {
	return l.system.name == table.name && !exportHeading.MatchString(l.all[column])
}

// checkSuspects reports the suspects that have their first value in the current row.
func (r *reader) checkSuspects() {
	r.suspects = slices.DeleteFunc(r.suspects, func(s suspect) bool {
		switch {
		case !r.hasValue(s):
			return false
		case s.rejects:
			r.fault(none, "%s", s.text)
		default:
			r.note("%s", s.text)
		}
		return true
	})
}

// howToApply names the flag that makes a heading the column of f.
func (r *reader) howToApply(f field, heading string) string {
	flag := r.Columns.flagWith(assignment(fieldKeys[f], heading))
	if r.layout.has(f) {
		return fmt.Sprintf("to apply it instead of %q, use %s", shortened(r.layout.headings[f]), flag)
	}
	return "to apply it, use " + flag
}
