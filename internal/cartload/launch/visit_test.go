package launch

import (
	"encoding/json"
	"testing"
)

func TestFormEdits(t *testing.T) {
	for details, want := range map[string]string{
		`{}`:                        `[{}]`,
		`{"email":"a@b.c"}`:         `[{"email":"a@b.c"}]`,
		`{"shipping_address":null}`: `[{"shipping_address":null}]`,
		`{"email":"a@b.c","shipping_address":{"country":"DE","name":"A","city":"B"}}`: `[` +
			`{"email":"a@b.c","shipping_address":{"country":"DE"}},` +
			`{"shipping_address":{"city":"B","country":"DE"}},` +
			`{"shipping_address":{"city":"B","country":"DE","name":"A"}}]`,
	} {
		got, err := json.Marshal(formEdits(details))
		if err != nil || string(got) != want {
			t.Errorf("%s: got %s and error %v, want %s", details, got, err, want)
		}
	}
}
