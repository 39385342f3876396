package offheap

import (
	"encoding/binary"
	"iter"
)

// Log maps keys to byte strings of less than 4 GiB, and keeps them in the order in which they were put.
//
// The strings that it hands out are its own memory, which the next Put, Compact or Clear may unmap: copy what is needed for longer.
type Log struct {
	records    block
	offsets    Table
	start, end int // of the oldest record that is live, and of the last record
	live       int // bytes
}

// record is a byte that tells whether it is live, a key, the length of the value, and the value.
type record []byte

const headerSize = 1 + len(Key{}) + 4

// Overhead is about how many bytes an entry takes beside its value.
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

// Oldest returns the entry that was put first.
func (l *Log) Oldest() (key Key, value []byte, ok bool) {
	for key, value := range l.All() {
		return key, value, true
	}
	return key, nil, false
}

// All yields the entries, oldest first. Meanwhile they may be deleted.
func (l *Log) All() iter.Seq2[Key, []byte] {
	return func(yield func(Key, []byte) bool) {
		for offset := l.start; offset < l.end; {
			r := l.at(offset)
			if offset += len(r); r.live() && !yield(r.key(), r.value()) {
				return
			}
		}
	}
}

// Put makes a copy of value the newest entry, in place of any that the key had.
func (l *Log) Put(key Key, value []byte) {
	l.Delete(key)
	if size := headerSize + len(value); l.end+size > len(l.records.bytes) {
		l.rewrite(size)
	}
	l.append(key, value)
}

// Delete removes a key, if it is there. It moves no value: the room is won back by a later Put or Compact.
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

// Compact gives back the room of deleted entries if they take an eighth of what the others do, and reports whether it did.
func (l *Log) Compact() bool {
	if l.end-l.live <= l.live/8 {
		return false
	}
	l.rewrite(0)
	return true
}

// Clear empties the log and gives its memory back.
func (l *Log) Clear() {
	l.records.free()
	l.offsets.Clear()
	*l = Log{}
}

// rewrite moves the live records to a block with room for some bytes more, and for a quarter of themselves.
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
