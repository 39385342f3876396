package node

import (
	"encoding/json"
	"testing"
)

func TestMayRecordAlone(t *testing.T) {
	for name, c := range map[string]struct {
		note, database string
		want           bool
	}{
		"a new store":                  {"", "d", true},
		"other settings":               {`{"region":"eu","alone":{"database":"d","ledger":"old"}}`, "d", true},
		"a restored dump":              {`{"region":"eu","alone":{"database":"old"}}`, "d", true},
		"a renamed region":             {`{"region":"local","alone":{"database":"d"}}`, "d", true},
		"a copy of another region":     {`{"region":"us","alone":{"database":"old"}}`, "d", false},
		"a copy without an identity":   {`{"region":"us","alone":{}}`, "", false},
		"it has met a region":          {`{"region":"eu","others":[{"region":"us"}]}`, "d", false},
		"it has forgotten all regions": {`{"region":"eu","others":[]}`, "d", false},
		"a damaged note":               {`{"region":"eu","alone":{}`, "d", false},
	} {
		var note []byte
		if c.note != "" {
			note = []byte(c.note)
		}
		if got := mayRecordAlone(note, "eu", aloneRecord{Database: c.database}); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// An empty list of other regions means that all were forgotten, and would let the region sell with any ledger.
func TestAloneNoteHasNoListOfRegions(t *testing.T) {
	encoded, err := json.Marshal(regionsNote{Region: "eu", Alone: &aloneRecord{Ledger: "l"}})
	if want := `{"region":"eu","others":null,"alone":{"ledger":"l"}}`; err != nil || string(encoded) != want {
		t.Errorf("got %s, %v, want %s", encoded, err, want)
	}
}
