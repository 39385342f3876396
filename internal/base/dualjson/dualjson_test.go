package dualjson

import "testing"

type link struct {
	Start uint64 `json:"start,string,omitempty"`
	Zone  string `json:"zone_name,omitempty"`
}

func TestMarshal(t *testing.T) {
	for _, test := range []struct {
		value any
		want  string
	}{
		{link{7, "a"}, `{"start":"7","zone_name":"a","Start":7,"Zone":"a"}`},
		{link{}, `{"Start":0,"Zone":""}`},
		{struct{ Untagged int }{1}, `{"Untagged":1}`},
	} {
		if got, err := Marshal(test.value); string(got) != test.want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, test.want)
		}
	}
}

func TestUnmarshal(t *testing.T) {
	for text, want := range map[string]link{
		`{"start":"7","zone_name":"a"}`: {7, "a"},
		`{"Start":7,"Zone":"a"}`:        {7, "a"},
		`{"start":"7","Start":8}`:       {7, "kept"},
		`{"unknown":[]}`:                {1, "kept"},
		`null`:                          {1, "kept"},
	} {
		got := link{1, "kept"}
		if err := Unmarshal([]byte(text), &got); got != want || err != nil {
			t.Errorf("%s: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{`[]`, `{"Start":-1}`, `{"zone_name":1}`, `{`} {
		if err := Unmarshal([]byte(text), new(link)); err == nil {
			t.Errorf("%s was accepted", text)
		}
	}
}
