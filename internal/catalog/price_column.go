package catalog

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// This file guesses the price column of a file that has no known heading for it.

// These patterns match the words of price headings.
var (
	paidPrice = regexp.MustCompile(`\b(final|sell|selling|calculated|now|current|vente|venta|vendita|venda|vk)\b|verkauf|verkoop`)
	listPrice = regexp.MustCompile(`\b(list|regular|base|normal|recommended|suggested|min|minimum|max|maximum)\b|listenpreis|empfohlen`)
	taxed     = regexp.MustCompile(`\b(incl?|inkl|included|including|gross|ttc)\b|brutto`)
	untaxed   = regexp.MustCompile(`\b(excl?|exkl|excluded|excluding|net|ht)\b|netto`)
	inCents   = regexp.MustCompile(`\b(cents?|centimes|centavos|pence|minor)\b|^unit amount$`)

	// unpaidPrice matches former prices, costs, prices for comparison, and columns that only describe a price.
	unpaidPrice = regexp.MustCompile(`\b(old|was|previous|former|before|original|alter|ancien|anterior|buy|buying|purchase|achat|trade|shipping|delivery)\b|` +
		`grundpreis|\b(per|pro|je|au|por|al|za) (kg|kilo|l|liter|litre|litro|100)\b| kg$|` +
		`discount|weight|gewicht|margin|currency|\b(tax|vat) amount$|\b(type|group|band|category|updated|modified|notes?|id)$`)
)

// plausiblePrice returns the only unused column that may have the price that shoppers pay, or -1.
func (l *layout) plausiblePrice() int {
	columns := l.candidates(price)
	matching := func(pattern *regexp.Regexp) func(int) bool {
		return func(i int) bool { return pattern.MatchString(words(l.all[i])) }
	}
	prefer := func(preferred func(int) bool) {
		if slices.ContainsFunc(columns, preferred) {
			columns = slices.DeleteFunc(columns, func(i int) bool { return !preferred(i) })
		}
	}

	columns = slices.DeleteFunc(columns, matching(unpaidPrice))
	if l.minorUnits {
		prefer(matching(inCents))
	} else {
		columns = slices.DeleteFunc(columns, matching(inCents))
	}

	if slices.ContainsFunc(columns, matching(taxed)) {
		columns = slices.DeleteFunc(columns, matching(untaxed))
	}
	prefer(func(i int) bool { return matching(paidPrice)(i) && !matching(listPrice)(i) && !matching(untaxed)(i) })

	if len(columns) != 1 {
		return -1
	}
	return columns[0]
}

// describePrices ends the message about a missing price column. It lists the candidates if none is proposed.
func (l *layout) describePrices() string {
	var text string
	columns := l.candidates(price)
	if i := l.plausiblePrice(); i >= 0 {
		columns = []int{i}
	} else if columns != nil {
		text = "; for HEADING, choose the price that shoppers pay: " + l.listWithSamples(columns)
	}

	find := func(pattern *regexp.Regexp) (heading string, found bool) {
		n := slices.IndexFunc(columns, func(i int) bool { return pattern.MatchString(words(l.all[i])) })
		if n < 0 {
			return "", false
		}
		return shortened(l.all[columns[n]]), true
	}
	if heading, found := find(untaxed); found {
		text += fmt.Sprintf("; note that %q seems to have net prices, and cartd adds no tax", heading)
	}
	if heading, found := find(inCents); found && !l.minorUnits {
		text += fmt.Sprintf("; %q seems to have minor units, so it needs --catalog instead of --products, and --minor-units in a check", heading)
	}
	return text
}

// listWithSamples names columns, each with one of its values.
func (l *layout) listWithSamples(columns []int) string {
	const maxListed = 10

	var names []string
	for _, i := range columns[:min(len(columns), maxListed)] {
		name := fmt.Sprintf("%q", shortened(l.all[i]))
		if i < len(l.samples) && l.samples[i] != "" {
			name += fmt.Sprintf(" (such as %q)", shortened(l.samples[i]))
		}
		names = append(names, name)
	}
	if len(columns) > maxListed {
		names = append(names, fmt.Sprintf("and %d more", len(columns)-maxListed))
	}
	return strings.Join(names, ", ")
}
