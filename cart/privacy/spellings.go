package privacy

import (
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"

	"cartd/cart/rules"
)

// Spellings lists the ways in which one email address may be stored. No two are the [SameSpelling], so each has its own
// hash, and a search looks up all of them. There are at most 24.
type Spellings []string

// domains converts domain names as browsers do in URLs.
var domains = idna.New(idna.MapForLookup(), idna.Transitional(false), idna.StrictDomainName(false), idna.CheckHyphens(false))

// SpellingsOf returns the spellings of an address that was searched for, beginning with the given one. Accents may be composed
// or decomposed, and the domain may be in Unicode or Punycode. A space may stand for a plus sign that a URL did not escape.
// A stored name or domain that mixes both forms is found only as it was written.
//
// Dots and plus tags are significant, because only the mail provider knows whether they are.
func SpellingsOf(email string) Spellings {
	email = rules.Trim(email)
	all := Spellings{email}
	local, givenDomain, found := strings.CutLast(email, "@")
	if !found {
		return all
	}
	domainForms := spellingsOfDomain(givenDomain)
	for _, name := range slices.Concat(normalForms(local), normalForms(strings.ReplaceAll(local, " ", "+"))) {
		for _, domain := range domainForms {
			if spelling := name + "@" + domain; !all.Has(spelling) {
				all = append(all, spelling)
			}
		}
	}
	return all
}

func spellingsOfDomain(domain string) []string {
	if isASCII(domain) && !strings.Contains(strings.ToLower(domain), "xn--") {
		return []string{domain}
	}
	ascii, err := domains.ToASCII(domain)
	if err != nil {
		return normalForms(domain)
	}
	unicode, err := domains.ToUnicode(ascii)
	if err != nil {
		return normalForms(domain)
	}
	return []string{domain, ascii, unicode, norm.NFD.String(unicode)}
}

// deviations replaces the characters in which the transitional rules of IDNA differ from today's (UTS #46).
var deviations = strings.NewReplacer("ß", "ss", "ς", "σ", "\u200c", "", "\u200d", "")

// TransitionalForm returns the address that Chromium's email fields submit instead of email, such as ada@strasse.example for
// ada@straße.example. That is another domain, so it may be another person's address. It reports false if there is no such form.
func TransitionalForm(email string) (string, bool) {
	local, givenDomain, found := strings.CutLast(rules.Trim(email), "@")
	if !found {
		return "", false
	}
	domain, err := domains.ToUnicode(givenDomain)
	if err != nil {
		return "", false
	}
	converted := deviations.Replace(domain)
	if converted == domain {
		return "", false
	}
	return local + "@" + converted, true
}

func normalForms(text string) []string {
	return slices.Compact([]string{text, norm.NFC.String(text), norm.NFD.String(text)})
}

func isASCII(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
}

// Has reports whether a stored address is one of the spellings.
func (s Spellings) Has(email string) bool {
	return slices.ContainsFunc(s, func(spelling string) bool { return SameSpelling(spelling, email) })
}
