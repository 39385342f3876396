package offheap

import (
	"encoding/binary"
	"iter"
	"math/bits"

	"github.com/cespare/xxhash/v2"
)

// Table is a hash map from keys to uint64 values. It uses open addressing with linear probing.
type Table struct {
	cells block
	len   int
}

// cell is one position in the table: an occupancy byte, a key and a value.
type cell [cellSize]byte

const cellSize = 1 + len(Key{}) + 8

func (c *cell) taken() bool   { return c[0] != 0 }
func (c *cell) key() *Key     { return (*Key)(c[1:]) }
func (c *cell) value() uint64 { return binary.LittleEndian.Uint64(c[cellSize-8:]) }

func (c *cell) set(key Key, value uint64) {
	c[0], *c.key() = 1, key
	binary.LittleEndian.PutUint64(c[cellSize-8:], value)
}

// Len returns the number of keys.
func (t *Table) Len() int { return t.len }

// Get returns the value of key, or 0 and false if key is absent.
func (t *Table) Get(key Key) (value uint64, ok bool) {
	if t.len == 0 {
		return 0, false
	}
	c := t.cell(t.probe(&key))
	return c.value(), c.taken()
}

// Set sets the value of key.
func (t *Table) Set(key Key, value uint64) {
	if _, ok := t.Get(key); !ok {
		t.len++
		if t.len*5 > t.capacity()*4 {
			t.resize()
		}
	}
	t.cell(t.probe(&key)).set(key, value)
}

// Delete removes key, if present.
func (t *Table) Delete(key Key) {
	if _, ok := t.Get(key); !ok {
		return
	}
	// Move back the keys whose probe sequence crosses the hole, so that no tombstone is needed (Knuth, TAOCP 6.4,
	// Algorithm R).
	hole := t.probe(&key)
	for i := t.next(hole); t.cell(i).taken(); i = t.next(i) {
		if t.distance(t.home(t.cell(i).key()), i) >= t.distance(hole, i) {
			*t.cell(hole), hole = *t.cell(i), i
		}
	}
	*t.cell(hole) = cell{}
	t.len--
	if t.len*4 < t.capacity() {
		t.resize()
	}
}

// All returns an iterator over the keys and values. During iteration, values may be changed, but keys must not be added
// or deleted.
func (t *Table) All() iter.Seq2[Key, uint64] {
	return func(yield func(Key, uint64) bool) {
		for i := range t.capacity() {
			if c := t.cell(i); c.taken() && !yield(*c.key(), c.value()) {
				return
			}
		}
	}
}

// Clear empties the table and releases its memory.
func (t *Table) Clear() {
	t.cells.free()
	*t = Table{}
}

// resize rehashes the table to a load factor of two thirds. A lower factor would need fewer resizes but more physical
// memory, because every page of a table gets touched.
func (t *Table) resize() {
	old := *t
	t.cells = allocate((3*t.len + 1) / 2 * cellSize)
	for key, value := range old.All() {
		t.cell(t.probe(&key)).set(key, value)
	}
	old.Clear()
}

// probe returns the index of the cell that holds key, or of the free cell in which key would be inserted.
func (t *Table) probe(key *Key) int {
	i := t.home(key)
	for t.cell(i).taken() && *t.cell(i).key() != *key {
		i = t.next(i)
	}
	return i
}

func (t *Table) home(key *Key) int {
	i, _ := bits.Mul64(xxhash.Sum64(key[:]), uint64(t.capacity()))
	return int(i)
}

func (t *Table) capacity() int             { return len(t.cells.bytes) / cellSize }
func (t *Table) cell(i int) *cell          { return (*cell)(t.cells.bytes[i*cellSize:]) }
func (t *Table) next(i int) int            { return (i + 1) % t.capacity() }
func (t *Table) distance(from, to int) int { return (to - from + t.capacity()) % t.capacity() }
