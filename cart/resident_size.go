package cart

import (
	"cartd/cart/store"
	"cartd/crdt"
)

// Memory estimates in bytes. TestEstimatesOfMemory compares them with measurements.
const (
	sizeResident = 290 // including the shard's map entry
	sizeState    = 336
	sizeDot      = 16 // one entry of a version vector
	sizeLine     = 100
	sizeEntry    = 48
	sizeRegister = 84
	sizeMember   = 52
	sizeRecord   = 56
)

// measureLocked estimates the memory of r in bytes.
func (r *resident) measureLocked() int64 {
	size := sizeResident + sizeOfState(r.latest) + r.display.sizeLocked(r.latest)
	if r.rendering != nil {
		size += int64(r.rendering.Size())
	}
	return size
}

func sizeOfState(s *crdt.State) int64 {
	w := s.Weight()
	size := sizeState + sizeDot*len(s.VV) + sizeRecord*len(s.Operations) + sizeOfRegisters(s.Registers) +
		sizeLine*len(s.Lines) + sizeEntry*w.Entries + sizeRegister*w.Registers + w.Text
	for i := range s.Members {
		size += sizeMember + len(s.Members[i].Value)
	}
	return int64(size)
}

func sizeOfRegisters(registers crdt.Registers) int {
	return sizeRegister*len(registers) + registers.Text()
}

// resizeLocked updates r's size estimate and the total. The caller must hold r.mu.
func (m *memory) resizeLocked(r *resident) {
	size := r.measureLocked()
	m.used.Add(size - r.size)
	r.size = size
}

// sizeOfChange estimates how many bytes a store has to write for c.
func sizeOfChange(c *store.Change) int64 {
	if c.Delta != nil {
		return sizeOfState(&c.Delta.State)
	}
	return sizeOfState(c.State)
}
