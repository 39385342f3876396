// Package stabletext has the text functions whose results are stored, or compared between nodes.
//
// The standard library and golang.org/x/text follow the Unicode version of the Go toolchain, so their results for new
// characters change with an upgrade of Go. These functions treat a character that a [Version] lacks as that version did.
// Unicode's stability policies keep the normalization and the case pairs of the other characters. The tests compare
// each code point with recorded results, in case a later version reclassifies one.
package stabletext

import (
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
	"golang.org/x/text/unicode/rangetable"
)

// Version is a version of Unicode.
type Version struct{ assigned *unicode.RangeTable }

// These versions are part of stored formats, so they must never change.
var (
	Unicode15 = Version{rangetable.Assigned("15.0.0")} // Go 1.26, and releases up to 0.10.0
	Unicode17 = Version{rangetable.Assigned("17.0.0")} // Go 1.27
)

func (v Version) lacks(r rune) bool { return r > unicode.MaxLatin1 && !unicode.Is(v.assigned, r) }

// IsSpace is like [unicode.IsSpace].
func (v Version) IsSpace(r rune) bool { return unicode.IsSpace(r) && !v.lacks(r) }

// IsInvisible reports whether r is white space or a format character.
func (v Version) IsInvisible(r rune) bool {
	if r <= unicode.MaxASCII {
		return unicode.IsSpace(r)
	}
	return unicode.In(r, unicode.White_Space, unicode.Cf) && !v.lacks(r)
}

// NFC returns text in Normalization Form C.
func (v Version) NFC(text string) string {
	// An unassigned character neither composes nor changes its place, so the text on each side is normalized separately.
	var done strings.Builder
	for {
		start := strings.IndexFunc(text, v.lacks)
		if start < 0 {
			return done.String() + norm.NFC.String(text)
		}

		_, size := utf8.DecodeRuneInString(text[start:])
		done.WriteString(norm.NFC.String(text[:start]))
		done.WriteString(text[start : start+size])
		text = text[start+size:]
	}
}

// ToUpper is like [strings.ToUpper].
func (v Version) ToUpper(text string) string {
	return strings.Map(func(r rune) rune {
		upper := unicode.ToUpper(r)
		if v.lacks(r) || v.lacks(upper) {
			return r
		}
		return upper
	}, text)
}

// WithoutMarks returns text without accents and other nonspacing marks, in Normalization Form C.
func (v Version) WithoutMarks(text string) string {
	var bare strings.Builder
	for _, r := range text {
		if v.lacks(r) {
			bare.WriteRune(r)
			continue
		}
		for _, part := range norm.NFD.String(string(r)) {
			if !unicode.Is(unicode.Mn, part) {
				bare.WriteRune(part)
			}
		}
	}
	return v.NFC(bare.String())
}

// Quote is like [strconv.Quote] and the verb %q.
func (v Version) Quote(text string) string {
	var quoted strings.Builder
	for _, r := range strconv.Quote(text) {
		if v.lacks(r) {
			quoted.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		} else {
			quoted.WriteRune(r)
		}
	}
	return quoted.String()
}

// FoldCase returns the lowest code point among the cases that r has in Unicode 15.0.
func FoldCase(r rune) rune {
	pairedLater := r == '\u1fd3' || r == '\u1fe3' || r == '\ufb06' // old characters that Unicode 15.1 gave a simple folding
	if pairedLater || Unicode15.lacks(r) {
		return r
	}

	lowest := r
	for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
		if !Unicode15.lacks(other) {
			lowest = min(lowest, other)
		}
	}
	return lowest
}
