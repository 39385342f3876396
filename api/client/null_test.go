package client

import (
	"encoding/json"
	"maps"
	"testing"
)

func TestNull(t *testing.T) {
	for want, patch := range map[string]any{
		`{}`: CartPatch{Metadata: MetadataPatch{}},
		`{"email":null,"metadata":null,"note":null}`: CartPatch{Email: Null, Note: Null, Metadata: NullMetadata},
		`{"email":"a@b.example","note":""}`:          &CartPatch{Email: new("a@b.example"), Note: new("")},
		`{"metadata":{"a":null,"b":null,"c":""}}`:    CartPatch{Metadata: MetadataPatch{"a": nil, "b": Null, "c": new("")}},
		`{"metadata":null,"quantity":0}`:             LineItemPatch{Quantity: new(0), Metadata: maps.Clone(NullMetadata)},
		`{"quantity_delta":-1}`:                      LineItemPatch{QuantityDelta: new(-1)},
	} {
		if got, err := json.Marshal(patch); err != nil || string(got) != want {
			t.Errorf("got %s (error %v), want %s", got, err, want)
		}
	}
}
