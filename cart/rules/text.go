package rules

import (
	"fmt"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// textKind says which characters that nobody sees a text may have.
type textKind int

const (
	identifier textKind = iota // is compared, so it has nothing that separates what looks the same, and is not blank
	oneLine                    // is read by people, and may say which way it runs
	prose                      // has line breaks and tabs, too
)

// flaw returns what is wrong with a text, as the rest of a sentence about it, or nothing.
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
		case unicode.IsControl(r) && (k != prose || !unicode.IsSpace(r)):
			return fmt.Sprintf("contains the control character %U", r)
		case k == identifier && r > unicode.MaxASCII && unicode.Is(unicode.Bidi_Control, r):
			return fmt.Sprintf("contains the text direction mark %U", r)
		}
	}
	return ""
}

// printableASCII reports whether a text has nothing that needs a closer look, as most have not.
func printableASCII(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}

// invisible reports whether a character is a space of any width, or only formats text.
func invisible(r rune) bool {
	return unicode.IsSpace(r) || r > unicode.MaxASCII && unicode.Is(unicode.Cf, r)
}

// Trim takes off what comes along with a text that is pasted: spaces of any width, and invisible characters.
func Trim(text string) string {
	text = strings.TrimSpace(text)
	if text == "" || text[0]|text[len(text)-1] < utf8.RuneSelf {
		return text
	}
	return strings.TrimFunc(text, invisible)
}

// CanonicalSKU returns what all spellings of a SKU have in common: nothing blank or invisible around it, not the ="…" of
// spreadsheets, and its accents composed (NFC). The case of letters counts.
func CanonicalSKU(sku string) string {
	sku = Trim(sku)
	if text, ok := strings.CutPrefix(sku, `="`); ok && strings.HasSuffix(text, `"`) {
		sku = Trim(text[:len(text)-1])
	}
	if printableASCII(sku) {
		return sku
	}
	return norm.NFC.String(sku)
}

// lineSKU is CanonicalSKU, unless that leaves nothing, or too much, of a SKU that a stored line may have.
func lineSKU(sku string) string {
	if canonical := CanonicalSKU(sku); canonical != "" && len(canonical) <= MaxSKU {
		return canonical
	}
	return sku
}

// isAddress reports whether a text is one e-mail address and nothing else. It is laxer than RFC 5322, as mail providers are:
// whether an address exists only a message to it can tell.
func isAddress(text string) bool {
	const joiners = "\u200c\u200d" // words of some scripts need them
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

// isImageURL reports whether an identifier is an absolute URL that a page may show an image from.
func isImageURL(text string) bool {
	// Parsing the usual ones would take a tenth of the time that a catalogue is read in.
	if rest, ok := strings.CutPrefix(text, "https://"); ok && !strings.Contains(rest, "%") {
		host, _, _ := strings.Cut(rest, "/")
		unusual := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') && r != '.' && r != '-' }
		if host != "" && !strings.ContainsFunc(host, unusual) {
			return true
		}
	}
	u, err := url.Parse(text)
	return err == nil && u.Host != "" && (u.Scheme == "https" || u.Scheme == "http")
}
