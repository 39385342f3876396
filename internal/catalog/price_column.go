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
	paidPrice = regexp.MustCompile(`\b(incl?|inkl|included|including|gross|ttc|final|sell|selling|calculated|now|current|vente|venta|vendita|venda)\b|` +
		`brutto|verkauf|verkoop`)
	untaxed = regexp.MustCompile(`\b(excl?|exkl|excluded|excluding|net|ht)\b|netto`)
	inCents = regexp.MustCompile(`\b(cents?|centimes|centavos|pence|minor)\b|^unit amount$`)

	// unpaidPrice matches former prices, costs, prices for comparison, and columns that only describe a price.
	unpaidPrice = regexp.MustCompile(`\b(old|was|previous|former|before|original|alter|ancien|anterior|buy|buying|purchase|trade|shipping|delivery)\b|` +
		`grundpreis|\b(per|pro|je|au|por|al|za) (kg|kilo|l|liter|litre|litro|100)\b|` +
		`discount|weight|gewicht|margin|currency|\b(tax|vat) amount$|\b(type|group|band|category|updated|modified|notes?|id)$`)
)

// plausiblePrice returns the only unused column that may have the price that shoppers pay, or -1. A heading that says so
// rules out those that do not.
func (l *layout) plausiblePrice() int {
	var plausible, paid []int
	for _, i := range l.candidates(price) {
		w := words(l.all[i])
		cents := inCents.MatchString(w)
		if unpaidPrice.MatchString(w) || cents && !l.minorUnits {
			continue
		}

		plausible = append(plausible, i)
		if (cents || paidPrice.MatchString(w)) && !untaxed.MatchString(w) {
			paid = append(paid, i)
		}
	}

	if paid != nil {
		plausible = paid
	}
	if len(plausible) != 1 {
		return -1
	}
	return plausible[0]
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
