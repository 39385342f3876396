package rules

import (
	"encoding/json"
	"errors"
	"testing"
)

type storedIDs struct {
	Cart ID
	Line LineID
}

func TestIDsInJSON(t *testing.T) {
	const (
		arrays = `{"Cart":[1,2,0,0,0,0,0,0,0,0,0,0,0,0,0,255],"Line":[3,0,0,0,0,0,0,0,0,0,0,0,0,0,0,4]}`
		texts  = `{"Cart":"AQIAAAAAAAAAAAAAAAAA_w","Line":"AwAAAAAAAAAAAAAAAAAABA"}`
	)
	want := storedIDs{Cart: ID{1, 2, 15: 255}, Line: LineID{3, 15: 4}}

	if got, err := json.Marshal(want); err != nil || string(got) != arrays {
		t.Errorf("Marshal = %s, %v; want %s, which 0.11.0 reads", got, err, arrays)
	}

	for _, stored := range []string{arrays, texts} {
		var got storedIDs
		if err := json.Unmarshal([]byte(stored), &got); err != nil || got != want {
			t.Errorf("Unmarshal(%s) = %v, %v; want %v", stored, got, err, want)
		}
	}
}

func TestInvalidIDsInJSON(t *testing.T) {
	original := NewID()
	id := original

	if err := json.Unmarshal([]byte(`null`), &id); err != nil {
		t.Errorf("null: %v", err)
	}
	if err := json.Unmarshal([]byte(`"short"`), &id); !errors.Is(err, ErrMalformedID) {
		t.Errorf("a short text: got error %v, want ErrMalformedID", err)
	}
	if err := json.Unmarshal([]byte(`7`), &id); err == nil {
		t.Error("a number was accepted")
	}

	if id != original {
		t.Errorf("the id changed from %v to %v", original, id)
	}
}
