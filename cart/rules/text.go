package rules

import (
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"cartd/internal/base/stabletext"
)

// textKind determines which invisible characters a text may contain.
type textKind int

const (
	identifier textKind = iota // compared for equality, so it must not be blank or contain control characters or direction marks
	oneLine                    // displayed to people; may contain direction marks
	prose                      // like oneLine, but may also contain line breaks and tabs
)

// violation returns why text is invalid, or "" if it is valid. The result is a predicate such as "must not be blank",
// to which the caller prepends a subject.
func (k textKind) violation(text string, limit int) string {
	switch {
	case k == identifier && strings.TrimSpace(text) == "":
		return "must not be blank"
	case len(text) > limit:
		return fmt.Sprintf("has %d bytes; at most %d are allowed", len(text), limit)
	case printableASCII(text):
		return ""
	case !utf8.ValidString(text):
		return "is not valid UTF-8"
	}
	for _, r := range text {
		switch {
		case k == prose && unicode.IsSpace(r): // includes tabs and line breaks
		case unicode.IsControl(r):
			return fmt.Sprintf("contains the control character %U", r)
		case k == identifier && r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r):
			return fmt.Sprintf("contains the text direction mark %U", r)
		}
	}
	return ""
}

// IdentifierViolation returns why text is not valid as an id or code of at most limit bytes, or "" if it is. The result
// is a predicate such as "must not be blank".
func IdentifierViolation(text string, limit int) string { return identifier.violation(text, limit) }

// LabelViolation is like [IdentifierViolation] for one line of displayed text, which may be empty.
func LabelViolation(text string, limit int) string { return oneLine.violation(text, limit) }

// ProseViolation is like [LabelViolation], but allows line breaks.
func ProseViolation(text string, limit int) string { return prose.violation(text, limit) }

// printableASCII reports whether text is all printable ASCII. Most texts are, and need no further checks.
func printableASCII(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

// invisible reports whether r is white space or a Unicode format character.
func invisible(r rune) bool { return stabletext.Unicode17.IsInvisible(r) }

// Trim removes leading and trailing white space and invisible characters, which pasted text often has.
func Trim(text string) string {
	isGraphicASCII := func(b byte) bool { return b > ' ' && b <= '~' }
	if text == "" || isGraphicASCII(text[0]) && isGraphicASCII(text[len(text)-1]) {
		return text
	}
	return strings.TrimFunc(text, invisible)
}

// CanonicalSKU returns the normalized form by which SKUs are compared. It trims white space and invisible characters,
// strips the ="…" wrapper of spreadsheets, and composes accents (NFC). It preserves case. The ledger counts sales by
// this form, so it must never change.
func CanonicalSKU(sku string) string {
	sku = Trim(sku)
	if text, ok := strings.CutPrefix(sku, `="`); ok && strings.HasSuffix(text, `"`) {
		sku = Trim(text[:len(text)-1])
	}
	if printableASCII(sku) {
		return sku
	}
	return stabletext.Unicode17.NFC(sku)
}

// lineSKU is like CanonicalSKU, but returns sku unchanged if the canonical form is empty or too long. A stored line may
// have such a SKU.
func lineSKU(sku string) string {
	if canonical := CanonicalSKU(sku); canonical != "" && len(canonical) <= MaxSKU {
		return canonical
	}
	return sku
}

// isAddress reports whether text has the form of exactly one email address. Like mail providers, it is more lenient
// than RFC 5322; only sending a message can prove that an address exists.
func isAddress(text string) bool {
	const joiners = "\u200c\u200d" // zero-width non-joiner and joiner, which some scripts need within words
	at := strings.LastIndexByte(text, '@')
	if at < 0 || strings.ContainsFunc(text, func(r rune) bool { return invisible(r) && !strings.ContainsRune(joiners, r) }) {
		return false
	}
	plainOrWithin := func(part, ends string) bool {
		if last := len(part) - 1; last > 1 && part[0] == ends[0] && part[last] == ends[1] {
			return !strings.ContainsAny(part[1:last], ends)
		}
		return part != "" && !strings.ContainsAny(part, `@,;:<>()[]"\`)
	}
	return plainOrWithin(text[:at], `""`) && plainOrWithin(text[at+1:], "[]")
}

// isImageURL reports whether text, a valid identifier, is an absolute http or https URL.
func isImageURL(text string) bool {
	// Fast path for typical URLs. Parsing them would account for a tenth of the time to load a catalog.
	if rest, ok := strings.CutPrefix(text, "https://"); ok && !strings.Contains(rest, "%") {
		host, _, _ := strings.Cut(rest, "/")
		unusual := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '.' && r != '-' }
		if host != "" && !strings.ContainsFunc(host, unusual) {
			return true
		}
	}
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	return u.Scheme == "https" || u.Scheme == "http"
}
