package offheap

import (
	"bytes"
	"slices"
	"testing"

	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

func TestLogIsAnOrderedMap(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var log Log
		defer log.Clear()
		var order []Key
		values := map[Key][]byte{}
		forget := func(key Key) {
			if i := slices.Index(order, key); i >= 0 {
				order = slices.Delete(order, i, i+1)
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				times := rapid.IntRange(0, 40).Draw(t, "times")
				for _, key := range runs.Draw(t, "run") {
					forget(key)
					order, values[key] = append(order, key), bytes.Repeat(key[:], times)
					log.Put(key, values[key])
				}
			},
			"delete": func(t *rapid.T) {
				for _, key := range runs.Draw(t, "run") {
					forget(key)
					log.Delete(key)
					if _, ok := log.Get(key); ok {
						t.Fatalf("%x is present after Delete", key)
					}
				}
			},
			"delete while iterating": func(*rapid.T) {
				for key := range log.All() {
					log.Delete(key)
				}
				order = nil
			},
			"compact": func(t *rapid.T) {
				log.Compact()
				needed := 0
				for _, key := range order {
					needed += headerSize + len(values[key])
				}
				if log.end > needed*9/8 || len(log.records.bytes) > needed*3/2 {
					t.Fatalf("%d bytes are needed, %d used and %d reserved", needed, log.end, len(log.records.bytes))
				}
			},
			"": func(t *rapid.T) {
				var keys []Key
				for key, value := range log.All() {
					if got, _ := log.Get(key); !bytes.Equal(value, values[key]) || !bytes.Equal(got, value) {
						t.Fatalf("%x has the wrong value", key)
					}
					keys = append(keys, key)
				}
				oldest, _, ok := log.Oldest()
				if !slices.Equal(keys, order) || log.Len() != len(order) || ok != (len(order) > 0) || ok && oldest != order[0] {
					t.Fatalf("%x, the oldest %x; want %x", keys, oldest, order)
				}
			},
		})
	})
}
