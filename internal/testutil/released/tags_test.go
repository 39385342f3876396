package released

import (
	"fmt"
	"go/types"
	"reflect"
	"strings"
	"testing"
)

// changedTags lists the fields of a release's package whose JSON tags differ in the current package. The compiler cannot see
// this break. An untagged field may gain a tag only if its type has JSON methods, which must keep the Go name working.
// Missing types and fields are left to the compiler.
func changedTags(before, after *types.Package) (changes []string) {
	for _, name := range before.Scope().Names() {
		old, isType := before.Scope().Lookup(name).(*types.TypeName)
		current := after.Scope().Lookup(name)
		if !isType || !old.Exported() || current == nil {
			continue
		}
		tags := jsonTags(current.Type())
		for field, was := range jsonTags(old.Type()) {
			if now, exists := tags[field]; exists && now != was && (was != "" || !hasJSONMethods(current.Type())) {
				changes = append(changes, fmt.Sprintf("the JSON tag of %s.%s.%s was %q and is %q", before.Path(), name, field, was, now))
			}
		}
	}
	return changes
}

// jsonTags returns the tags of a struct's exported fields, including those of the unexported structs that it embeds.
func jsonTags(t types.Type) map[string]string {
	if p, ok := t.(*types.Pointer); ok {
		t = p.Elem()
	}
	s, ok := t.Underlying().(*types.Struct)
	if !ok {
		return nil
	}
	tags := make(map[string]string)
	for i := range s.NumFields() {
		switch f := s.Field(i); {
		case f.Exported():
			tags[f.Name()] = reflect.StructTag(s.Tag(i)).Get("json")
		case f.Embedded():
			for name, tag := range jsonTags(f.Type()) {
				if _, shadowed := tags[name]; !shadowed {
					tags[name] = tag
				}
			}
		}
	}
	return tags
}

func hasJSONMethods(t types.Type) bool {
	return types.NewMethodSet(t).Lookup(nil, "MarshalJSON") != nil &&
		types.NewMethodSet(types.NewPointer(t)).Lookup(nil, "UnmarshalJSON") != nil
}

func TestChangedTags(t *testing.T) {
	const (
		source = `package shop
type owner struct{ Email string "json:\"email\"" }
type Cart struct{ owner; Units int "json:\"units,omitempty\""; Note string }
`
		writes = "\nfunc (Cart) MarshalJSON() ([]byte, error) { return nil, nil }"
		reads  = "\nfunc (*Cart) UnmarshalJSON([]byte) error { return nil }"
		tagged = `Note string "json:\"note\"" }`
	)
	before, err := typeCheck(source, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		from, to string
		changes  int
	}{
		{"Note string", `Note string; Lines int "json:\"lines\""`, 0},
		{"Note string", `Note string "yaml:\"note\""`, 0},
		{"Note string }", tagged + writes + reads, 0},

		{"Note string }", tagged, 1},
		{"Note string }", tagged + writes, 1},
		{"units,", "count,", 1},
		{",omitempty", "", 1},
		{"email", "mail", 1},
		{"json:", "yaml:", 2},
		{`"json:\"units,omitempty\""; Note string }`, "; Note string }" + writes + reads, 1},
		{"type Cart struct{ owner;", "type Cart = Basket; type Basket struct{ Email string;", 1},
	} {
		after, err := typeCheck(strings.ReplaceAll(source, test.from, test.to), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := changedTags(before, after); len(got) != test.changes {
			t.Errorf("%q became %q: got %q, want %d changes", test.from, test.to, got, test.changes)
		}
	}
}
