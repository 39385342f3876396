// Package dualjson encodes a struct's fields under two JSON names: the name in the field's tag, and its Go name. It serves
// exported types that were released both with and without tags.
//
// All fields of the struct must be exported, and none embedded. To avoid recursion, call the functions with a type that has the
// same fields and no JSON methods.
package dualjson

import (
	"encoding/json"
	"fmt"
	"reflect"
)

// Marshal encodes the struct v by its tags, followed by each tagged field as it would be encoded without the tag.
func Marshal(v any) ([]byte, error) {
	out, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	out = out[:len(out)-1] // reopens the object
	for field, value := range reflect.ValueOf(v).Fields() {
		if field.Tag.Get("json") == "" {
			continue
		}
		encoded, err := json.Marshal(value.Interface())
		if err != nil {
			return nil, err
		}
		if len(out) > 1 {
			out = append(out, ',')
		}
		out = fmt.Appendf(out, "%q:%s", field.Name, encoded)
	}
	return append(out, '}'), nil
}

// Unmarshal decodes either name of each field into the struct that v points to. If both are present, the tag's name wins.
func Unmarshal(data []byte, v any) error {
	var members map[string]json.RawMessage
	if err := json.Unmarshal(data, &members); err != nil {
		return err
	}
	// Go names are removed first. Otherwise encoding/json, which ignores case, would apply the options of `json:"start,string"` to "Start".
	for field, value := range reflect.ValueOf(v).Elem().Fields() {
		if encoded, ok := members[field.Name]; ok {
			if err := json.Unmarshal(encoded, value.Addr().Interface()); err != nil {
				return fmt.Errorf("field %s: %w", field.Name, err)
			}
			delete(members, field.Name)
		}
	}
	tagged, err := json.Marshal(members)
	if err != nil {
		return err
	}
	return json.Unmarshal(tagged, v)
}
