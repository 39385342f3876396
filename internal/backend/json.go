package backend

import (
	"bytes"
	"encoding/json"
	"errors"
	"iter"
	"maps"
	"reflect"
	"slices"
	"strings"

	"cartd/cart/rules"
)

// Errors name a faulty field by its JSON pointer. They never quote the body, which may contain personal data.

// decodeBody decodes the JSON object in a response's body into v.
func decodeBody(body []byte, v any) *Error {
	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff"))) // PHP and .NET programs often send a byte order mark
	switch {
	case len(body) == 0:
		return invalidf("the response is empty; it must be a JSON object")
	case body[0] == '<':
		return invalidf("the response is HTML or XML, not JSON; check the URL, and exempt it from any login or bot check")
	case body[0] != '{':
		return invalidf("the response is not a JSON object")
	}
	return decodeAt("", body, v)
}

// decodeAt decodes data, which is at the given JSON pointer of a response, into v.
func decodeAt(pointer string, data []byte, v any) *Error {
	err := json.Unmarshal(data, v)
	if err == nil {
		return nil
	}
	wrong, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return invalidf("the response is not valid JSON: %v", err)
	}
	if wrong.Field != "" {
		pointer += "/" + strings.ReplaceAll(wrong.Field, ".", "/")
	}
	want := "an object"
	switch wrong.Type.Kind() {
	case reflect.Int64:
		want = "a 64-bit integer, without quotes or a decimal point (amounts are in minor units: 1400 for 14.00)"
	case reflect.Float64:
		want = "a number"
	case reflect.String:
		want = "a string"
	case reflect.Bool:
		want = "true or false"
	}
	return invalidf("%s must be %s; found %.40s", pointer, want, wrong.Value)
}

// hasFields reports whether a body that decodeBody has accepted is more than an empty object.
func hasFields(body []byte) bool { return bytes.ContainsRune(body, '"') }

// detailOf returns the message of a validation error without its reason, which means nothing to the shop.
func detailOf(err error) string {
	if e, ok := errors.AsType[*rules.Error](err); ok {
		return e.Detail
	}
	return err.Error()
}

func isNull(raw json.RawMessage) bool { return raw == nil || string(raw) == "null" }

// elements iterates over a JSON array, which must be valid JSON, or over nothing if it is absent or null. It decodes one
// element at a time, because a megabyte of tiny elements would take many megabytes as a slice.
func elements(pointer string, array json.RawMessage) (iter.Seq2[int, json.RawMessage], *Error) {
	if isNull(array) {
		array = json.RawMessage("[]")
	}
	if array[0] != '[' {
		return nil, invalidf("%s must be an array", pointer)
	}
	return func(yield func(int, json.RawMessage) bool) {
		d := json.NewDecoder(bytes.NewReader(array))
		_, err := d.Token()
		for i := 0; err == nil && d.More(); i++ {
			var element json.RawMessage
			if err = d.Decode(&element); err == nil && !yield(i, element) {
				return
			}
		}
	}, nil
}

// maxPairs is the maximum size in bytes of an object of strings. Valid options and metadata are smaller, even if every
// character is escaped.
const maxPairs = 128 << 10

// decodePairs decodes an object of strings, sorted by name. It accepts [], which is how PHP encodes an empty object.
func decodePairs(pointer string, object json.RawMessage) ([]rules.Pair, *Error) {
	if isNull(object) {
		return nil, nil
	}
	if object[0] == '[' && string(bytes.TrimSpace(object[1:])) == "]" {
		return nil, nil
	}
	if len(object) > maxPairs {
		return nil, invalidf("%s is larger than %d KiB", pointer, maxPairs>>10)
	}
	var values map[string]string
	if json.Unmarshal(object, &values) != nil {
		return nil, invalidf("%s must be an object whose values are strings", pointer)
	}
	var pairs []rules.Pair
	for _, name := range slices.Sorted(maps.Keys(values)) {
		pairs = append(pairs, rules.Pair{Name: name, Value: values[name]})
	}
	return pairs, nil
}

// checkCurrency returns an error if the object at pointer names a currency other than the request's. The contract has no
// such field, but ignoring it would charge an amount in the wrong currency.
func checkCurrency(pointer string, named *string, requested string) *Error {
	if named == nil || strings.EqualFold(*named, requested) {
		return nil
	}
	return invalidf("%s/currency is %.10q, but the request is in %s", pointer, *named, requested)
}
