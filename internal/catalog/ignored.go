package catalog

import (
	"regexp"
	"slices"
)

// These patterns match the words of a heading.
var (
	// decisive matches headings that may affect what a product costs, or whether it is for sale.
	decisive = regexp.MustCompile(`pric(e|ing)|discount|surcharge|promo|rebate|reduction|clearance|` +
		`visib|hidden|status|publi[sc]|draft|availab|sellable|sal(e)?able|purchasable|archiv|discontinued|deleted|` +
		`\b(sale|special|offer|(in)?active|enabled|disabled|online|live|hide|sold out|out of stock|variants)\b|` +
		`preis|rabatt|angebot|sichtbar|veröffentlicht|verfügbar|\b(in)?aktiv\b|prix|tarif\b|remise|publié|\bactif|statut|` +
		`precio|descuento|oferta|\bactivo|prezzo|sconto|offerta|prijs|korting|preço|desconto|disponib|цена|` +
		`publik|\b(actief|attivo|ativo|cena|pris|listed|unlisted|retired|withdrawn)\b|^(show|display|sell|selling|off)$|^(show|display|sell) (in|on)\b`)
	// informative matches headings that the other patterns would mistake, such as those of prices that no shopper pays.
	informative = regexp.MustCompile(`compare|strikethrough|wholesale|supplier|vendor|einkauf|publisher|publication|` +
		`\b(cost|msrp|rrp|uvp|purchase price|tax (status|code)|hs code|url|bar code|zip|postal|country|published at)\b`)
)

// warnOfIgnored warns about each unused column that may affect price or availability, except those already mentioned.
func (r *reader) warnOfIgnored(mentioned []int) {
	l := &r.layout
	for i, heading := range l.all {
		if l.folded[i] == "" || l.uses(i) || slices.Contains(mentioned, i) {
			continue
		}
		if l.system.harmless != nil && l.system.harmless.MatchString(l.folded[i]) {
			continue
		}
		if w := words(heading); decisive.MatchString(w) && !informative.MatchString(w) {
			r.note("the column %q is ignored, but may affect price or availability; assign it to a field with --products-columns, or add %s to that flag",
				shortened(heading), assignment("ignore", heading))
		}
	}
}
