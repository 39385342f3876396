package offheap

import (
	"encoding/binary"
	"maps"
	"testing"

	"pgregory.net/rapid"

	"cartd/internal/testutil"
	"cartd/internal/testutil/property"
)

func TestMain(m *testing.M) {
	testutil.LimitChecks(testutil.UnderRace(10, 100)) // the race build only adds checks of unsafe pointers here
	m.Run()
}

func keyOf(n int) (key Key) {
	binary.BigEndian.PutUint32(key[4:], uint32(n))
	return key
}

// runs generates consecutive keys, enough to move a container between the heap and mapped memory.
var runs = rapid.Custom(func(t *rapid.T) (keys []Key) {
	first := rapid.IntRange(0, 300).Draw(t, "first")
	for i := range rapid.IntRange(1, 300).Draw(t, "keys") {
		keys = append(keys, keyOf(first+i))
	}
	return keys
})

func TestTableIsAMap(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		var table Table
		defer table.Clear()
		model := map[Key]uint64{}
		t.Repeat(map[string]func(*rapid.T){
			"set": func(t *rapid.T) {
				value := rapid.Uint64().Draw(t, "value")
				for _, key := range runs.Draw(t, "run") {
					table.Set(key, value)
					model[key] = value
				}
			},
			"delete": func(t *rapid.T) {
				for _, key := range runs.Draw(t, "run") {
					table.Delete(key)
					delete(model, key)
				}
			},
			"set while iterating": func(*rapid.T) {
				for key, value := range table.All() {
					table.Set(key, value+1)
				}
				for key := range model {
					model[key]++
				}
			},
			"": func(t *rapid.T) {
				if !maps.Equal(maps.Collect(table.All()), model) || table.Len() != len(model) || table.capacity() > 4*len(model) {
					t.Fatalf("%d keys in %d cells differ from the model's %d", table.Len(), table.capacity(), len(model))
				}
				for n := range 600 {
					want, there := model[keyOf(n)]
					if got, ok := table.Get(keyOf(n)); got != want || ok != there {
						t.Fatalf("key %d: %d, %v; want %d, %v", n, got, ok, want, there)
					}
				}
			},
		})
	})
}

func TestGrowingTableIsTwoThirdsFull(t *testing.T) {
	var table Table
	defer table.Clear()
	for n := range 100_000 {
		table.Set(keyOf(n), 0)
		if table.capacity() > table.Len()*3/2+1 {
			t.Fatalf("%d cells for %d keys", table.capacity(), table.Len())
		}
	}
}
