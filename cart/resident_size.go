package cart

import (
	"cartd/cart/store"
	"cartd/crdt"
)

// Estimates of memory, in bytes. TestEstimatesOfMemory compares them with what is measured.
const (
	sizeResident = 290 // and its place in the shard
	sizeState    = 336
	sizeDot      = 16 // of the version vector
	sizeLine     = 100
	sizeEntry    = 48
	sizeRegister = 84
	sizeMember   = 52
	sizeRecord   = 56
)

// measure estimates the memory of the residence. r.mu is locked.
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

// resized accounts for what a residence now takes. r.mu is locked.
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
