package api

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// Parsing any input terminates with commands or a client error, and every accepted input is valid JSON for
// encoding/json too.
func FuzzBodies(f *testing.F) {
	for _, body := range []string{
		`{"sku":"TEE-RED","quantity":2,"options":{"size":"M"},"unit_price":{"amount":2500,"currency":"EUR"},"title":"Red \u00e9\ud83d\ude00","metadata":{"a":"b"}}`,
		`{"currency":"EUR","line_items":[{"sku":"A"},{"sku":"B","quantity":3}]}`,
		`{"note":"two\nlines","email":null,"metadata":{"a":null,"b":"c"}}`,
		`{"operations":[7,{"type":[{}],"sku":null,"quantity":-1},{"unit_price":true}]}`,
		`{"shipping_address":{"city":"Köln","country":"DE"},"billing_address":null}`, `{"unit_price":null,"adjustable":true}`,
		`{"expected_total":{"amount":1,"currency":"EUR"},"adjustments":[{"type":"tax","included":false}],"private_metadata":{}}`,
		`{"quantity_delta":-3,"metadata":null}`,
		`{"billing_address":{"line1":"a\r\nb\u2028","line2":"\n","country":"ic"}}`, `{"sku":"A","hold_price":true}`,
		`{"operations":[{"type":"set","sku":"A","quantity":0},{"type":"clear","operation_id":"0b6f8a52-6f5c-4f0e-9d7a-9f0f3a1c2b3d"}]}`,
		`{"sku":"\ud800"}`, `{"a":-0.0e+10}`, `[[[[`, `"`, `{"sku":"` + "\xc2\x85" + `"}`,
	} {
		f.Add([]byte(body))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		for name, read := range map[string]func(*parser) []rules.Step{
			"lineItem":  func(p *parser) []rules.Step { return []rules.Step{{Command: p.lineItem(true)}} },
			"newCart":   func(p *parser) []rules.Step { _, steps := p.newCart(true); return steps },
			"cartPatch": func(p *parser) []rules.Step { return []rules.Step{{Command: p.cartPatch()}} },
			"linePatch": func(p *parser) []rules.Step { return p.linePatch(rules.LineRef{}, rules.DefaultLimits.Quantity, true) },
			"opening": func(p *parser) []rules.Step {
				p.opening(new(checkout.OpenRequest), true)
				return nil
			},
			"operations": func(p *parser) []rules.Step { return stepsOf(p.operations(true)) },
		} {
			p := new(parser)
			p.reset(bytes.Clone(data))
			err := p.finish(read(p), rules.DefaultLimits)
			if err == nil && !json.Valid(data) && (name != "opening" || len(data) > 0) {
				t.Errorf("%s accepted invalid JSON %q", name, data)
			}
			if err != nil && problemOf(err).kind == internalError {
				t.Errorf("%s: %v", name, err)
			}
		}
	})
}

// encoding/json decodes the output of appendString to the original string.
func FuzzAppendString(f *testing.F) {
	f.Add("plain")
	f.Add("\"\\\n\t\x00\x7f\u0085\u2028é😀<>&")
	f.Fuzz(func(t *testing.T, s string) {
		s = strings.ToValidUTF8(s, "?")
		var got string
		if err := json.Unmarshal(appendString(nil, s), &got); err != nil || got != s {
			t.Errorf("%q was decoded as %q (%v)", s, got, err)
		}
	})
}

func TestTime(t *testing.T) {
	at := time.Date(2026, 11, 23, 9, 5, 7, 8e6, time.UTC)
	if got := string(appendTime(nil, at)); got != `"2026-11-23T09:05:07.008Z"` {
		t.Error(got)
	}
}
