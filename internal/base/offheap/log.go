package offheap

import (
	"encoding/binary"
	"iter"
)

// Log maps keys to byte strings of less than 4 GiB, and keeps its entries in insertion order.
//
// Returned values point into the log's memory, which the next Put, Compact or Clear may unmap. Copy a value to keep it
// longer.
type Log struct {
	records    block
	offsets    Table
	start, end int // offsets of the oldest live record and of the end of the last record
	live       int // bytes in live records
}

// record is the encoding of one entry: a liveness byte, the key, the value's length, and the value.
type record []byte

const headerSize = 1 + len(Key{}) + 4

// Overhead is the approximate number of bytes that a [Log] entry needs in addition to its value.
const Overhead = headerSize + cellSize*7/5

func (r record) live() bool    { return r[0] != 0 }
func (r record) key() Key      { return Key(r[1:]) }
func (r record) value() []byte { return r[headerSize:] }

func (l *Log) at(offset int) record {
	b := l.records.bytes[offset:]
	size := headerSize + int(binary.LittleEndian.Uint32(b[headerSize-4:]))
	return b[:size:size]
}

// Len returns the number of keys.
func (l *Log) Len() int { return l.offsets.Len() }

// Get returns the value of a key.
func (l *Log) Get(key Key) (value []byte, ok bool) {
	offset, ok := l.offsets.Get(key)
	if !ok {
		return nil, false
	}
	return l.at(int(offset)).value(), true
}

// Oldest returns the least recently put entry, or false if the log is empty.
func (l *Log) Oldest() (key Key, value []byte, ok bool) {
	for key, value := range l.All() {
		return key, value, true
	}
	return key, nil, false
}

// All returns an iterator over the entries, oldest first. Entries may be deleted during iteration.
func (l *Log) All() iter.Seq2[Key, []byte] {
	return func(yield func(Key, []byte) bool) {
		for offset := l.start; offset < l.end; {
			r := l.at(offset)
			offset += len(r)
			if r.live() && !yield(r.key(), r.value()) {
				return
			}
		}
	}
}

// Put stores a copy of value as the newest entry, replacing any existing entry for key.
func (l *Log) Put(key Key, value []byte) {
	l.Delete(key)
	if size := headerSize + len(value); l.end+size > len(l.records.bytes) {
		l.rewrite(size)
	}
	l.append(key, value)
}

// Delete removes key, if present. It moves no values; a later Put or Compact reclaims the space.
func (l *Log) Delete(key Key) {
	offset, ok := l.offsets.Get(key)
	if !ok {
		return
	}
	l.offsets.Delete(key)
	r := l.at(int(offset))
	r[0] = 0
	l.live -= len(r)
	for l.start < l.end && !l.at(l.start).live() {
		l.start += len(l.at(l.start))
	}
}

// Compact reclaims the space of deleted entries if it exceeds an eighth of the space of the live ones. It reports
// whether it did so.
func (l *Log) Compact() bool {
	if l.end-l.live <= l.live/8 {
		return false
	}
	l.rewrite(0)
	return true
}

// Clear empties the log and releases its memory.
func (l *Log) Clear() {
	l.records.free()
	l.offsets.Clear()
	*l = Log{}
}

// rewrite copies the live records to a new block, whose spare capacity is a quarter of their size plus more bytes.
func (l *Log) rewrite(more int) {
	old := *l
	*l = Log{records: allocate(l.live + l.live/4 + more), offsets: l.offsets}
	for key, value := range old.All() {
		l.append(key, value)
	}
	old.records.free()
}

func (l *Log) append(key Key, value []byte) {
	r := l.records.bytes[l.end:]
	r[0] = 1
	copy(r[1:], key[:])
	binary.LittleEndian.PutUint32(r[headerSize-4:], uint32(len(value)))
	size := headerSize + copy(r[headerSize:], value)
	l.offsets.Set(key, uint64(l.end))
	l.end += size
	l.live += size
}
