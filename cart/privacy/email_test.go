package privacy

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"
	"unicode"
)

func TestHashEmail(t *testing.T) {
	sum := sha256.Sum256([]byte("ADA@SHOP.EXAMPLE"))
	if got := HashEmail("ada@shop.example"); got != EmailHash(sum[:]) {
		t.Errorf("got %x, which does not match the stored hashes", got)
	}
	emails := []string{"zoë@shop.example", " ZOË@Shop.example\n", "zoe@shop.example", "οδός@shop.example", "ΟΔΌΣ@shop.example"}
	emails = append(emails, "\u0390@shop.example", "\u1fd3@shop.example") // equal except for case since Unicode 15.1
	for _, a := range emails {
		for _, b := range emails {
			if equal := HashEmail(a) == HashEmail(b); equal != SameSpelling(a, b) {
				t.Errorf("the hashes of %q and %q disagree with SameSpelling", a, b)
			}
		}
	}
}

func TestHashesOutliveUnicodeVersions(t *testing.T) {
	const released = "b99bd618e334b2998d72e265f6aab381158f4e25c09069abc1b776e68d03816e" // computed by 0.10.0 with Go 1.26

	all := sha256.New()
	for r := range unicode.MaxRune + 1 {
		hash := HashEmail(string(r))
		all.Write(hash[:])
	}

	if got := hex.EncodeToString(all.Sum(nil)); got != released {
		t.Errorf("with Unicode %s, the hashes of all code points have the digest %s, want %s", unicode.Version, got, released)
	}
}

func TestSpellings(t *testing.T) {
	people := [][]string{
		{"ada@müller.example", "ADA@MÜLLER.example", "ada@mu\u0308ller.example", "ada@xn--mller-kva.example", "ada@XN--MLLER-KVA.example"},
		{"zoë@müller.example", "zoe\u0308@müller.example", "ZOË@xn--mller-kva.example", "zoe\u0308@mu\u0308ller.example"},
		{"ada@straße.example", "ada@xn--strae-oqa.example"},
		{"ada@strasse.example"},
		{"ada@muller.example"},
		{"ada@xn--muller-.example"}, // malformed, although it decodes to the previous domain
		{"a.da@muller.example"},
		{"ada+shop@muller.example"},
		{"zoe@müller.example"},
		{"ada"},
		{"ada@"},
	}
	for i, person := range people {
		for _, asked := range person {
			for k, other := range people {
				for _, stored := range other {
					if got := SpellingsOf(asked).Has(stored); got != (i == k) {
						t.Errorf("a search for %q finds %q: %t", asked, stored, got)
					}
				}
			}
		}
	}
	if s := SpellingsOf("ada shop@muller.example"); len(s) != 2 || !s.Has("ada+shop@muller.example") {
		t.Errorf("an unescaped plus gives %q", s)
	}
}

func TestTransitionalForm(t *testing.T) {
	for email, want := range map[string]string{
		" ada@Straße.example":       "ada@strasse.example",
		"ada@xn--strae-oqa.example": "ada@strasse.example",
		"weiß@größe.example":        "weiß@grösse.example",
		"ada@οδός.example":          "ada@οδόσ.example",
		"ada@نامه\u200cای.example":  "ada@نامهای.example",
		"weiß@shop.example":         "",
		"ada@müller.example":        "",
		"ada@strasse.example":       "",
		"straße":                    "",
	} {
		got, ok := TransitionalForm(email)
		if got != want || ok != (want != "") {
			t.Errorf("%q: got %q, %t, want %q", email, got, ok, want)
		}
	}
}
