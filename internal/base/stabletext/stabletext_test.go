package stabletext

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

// The digests come from the standard library and package norm, under Go 1.26 for Unicode 15.0 and Go 1.27 for 17.0. If a later
// Go changes one, make an exception for the reclassified character; stored data depends on these results.
func TestResultsOutliveGoVersions(t *testing.T) {
	functions := map[string]func(Version, rune) string{
		"IsSpace":      func(v Version, r rune) string { return strconv.FormatBool(v.IsSpace(r)) },
		"IsInvisible":  func(v Version, r rune) string { return strconv.FormatBool(v.IsInvisible(r)) },
		"Quote":        func(v Version, r rune) string { return v.Quote(string(r)) },
		"ToUpper":      func(v Version, r rune) string { return v.ToUpper(string(r)) },
		"WithoutMarks": func(v Version, r rune) string { return v.WithoutMarks(string(r)) },
		"NFC": func(v Version, r rune) string {
			return v.NFC(strings.ReplaceAll("e\u0301_\u0323__\u0307", "_", string(r)))
		},
	}
	versions := map[int]Version{15: Unicode15, 17: Unicode17}

	for _, c := range []struct {
		function string
		version  int
		want     string
	}{
		{"IsSpace", 17, "1194905a662ac9f2"},
		{"IsInvisible", 17, "c86d1c19cdf8399e"},
		{"Quote", 15, "27b60fb5598d55ef"},
		{"Quote", 17, "817becffb18fb609"},
		{"ToUpper", 17, "31672075079ec929"},
		{"WithoutMarks", 17, "bd09c1a56bd966d0"},
		{"NFC", 15, "5ef8c1c70ec2c39a"},
		{"NFC", 17, "d44308dfe15fe7ac"},
	} {
		f, v := functions[c.function], versions[c.version]
		all := sha256.New()
		for r := range unicode.MaxRune + 1 {
			if plane := r >> 16; plane <= 3 || plane == 14 { // the others are empty, or for private use
				all.Write([]byte(f(v, r)))
			}
		}

		if got := hex.EncodeToString(all.Sum(nil)[:8]); got != c.want {
			t.Errorf("%s of Unicode %d has the digest %s, want %s", c.function, c.version, got, c.want)
		}
	}
}

func TestInvalidUTF8IsKept(t *testing.T) {
	const text = "e\u0301\xff\U0001fae9\xf0\x9f"
	if got, want := Unicode15.NFC(text), "é\xff\U0001fae9\xf0\x9f"; got != want {
		t.Errorf("NFC returned %+q, want %+q", got, want)
	}
	if got, want := Unicode15.Quote(text), "\"e\u0301"+`\xff\U0001fae9\xf0\x9f"`; got != want {
		t.Errorf("Quote returned %s, want %s", got, want)
	}
}
