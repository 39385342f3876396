package strictjson

import (
	"encoding/json"
	"strings"
	"testing"
)

// The decoder either rejects a string or decodes it exactly as encoding/json does.
func FuzzString(f *testing.F) {
	for _, s := range []string{`"plain"`, `"\"\\\/\b\f\n\r\t"`, `"\u00e9\ud83d\ude00"`, `"\udc00"`, `"é😀"`, `"\x"`, `"`} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		d := &Decoder{data: data}
		got := d.Text()
		if d.End() != nil || d.FieldErrors != nil {
			return
		}
		var want string
		if err := json.Unmarshal(data, &want); err != nil || got != want {
			t.Errorf("parsing %q: got %q, want %q (%v)", data, got, want, err)
		}
	})
}

func TestControlCharacterIsNamed(t *testing.T) {
	for text, want := range map[string]string{`"01\u001d21"`: "U+001D", "\"it\u0092s\"": "U+0092", "\"a\nb\"": "U+000A", "\"\\n\t\"": "U+0009"} {
		d := &Decoder{data: []byte(text)}
		d.Text()
		if err := d.End(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want an error that names %s", text, err, want)
		}
	}
}
