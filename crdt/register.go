package crdt

import (
	"cmp"
	"slices"
	"sort"
	"strings"
)

// Stamp is the position of a register write in the total order of writes, which is by timestamp and then by dot.
type Stamp struct {
	At  Timestamp
	Dot Dot
}

// Compare orders stamps by timestamp, then by dot.
func (s Stamp) Compare(t Stamp) int {
	if c := cmp.Compare(s.At, t.At); c != 0 {
		return c
	}
	return s.Dot.Compare(t.Dot)
}

// Register is a named last-writer-wins register. A join keeps the write with the greater stamp. A deleted register
// stays in the state without a value, so that an older write cannot reappear.
//
// See Johnson and Thomas, RFC 677 (1975).
type Register struct {
	Name    string
	Value   string
	Deleted bool
	Stamp   Stamp
}

// Registers is a list of registers with unique names, sorted by name. Registers with the same name are joined with each
// other.
type Registers []Register

// Get returns the value of the named register. It returns false if the register was never written or is deleted.
func (r Registers) Get(name string) (string, bool) {
	if w := r.Find(name); w != nil {
		return w.Value, !w.Deleted
	}
	return "", false
}

// Find returns the latest write of the named register, which may be a deletion, or nil if there is none.
func (r Registers) Find(name string) *Register {
	for len(r) > 8 { // a linear scan is faster for short lists
		if half := len(r) / 2; name < r[half].Name {
			r = r[:half]
		} else {
			r = r[half:]
		}
	}
	for i := range r {
		if r[i].Name == name {
			return &r[i]
		}
	}
	return nil
}

// WithPrefix returns the registers whose names begin with prefix.
func (r Registers) WithPrefix(prefix string) Registers {
	r = r[sort.Search(len(r), func(i int) bool { return r[i].Name >= prefix }):]
	return r[:sort.Search(len(r), func(i int) bool { return !strings.HasPrefix(r[i].Name, prefix) })]
}

// Text returns the total length in bytes of the names and values.
func (r Registers) Text() (n int) {
	for i := range r {
		n += len(r[i].Name) + len(r[i].Value)
	}
	return n
}

// put adds w to the registers of a delta under construction, replacing any earlier write with the same name.
func (r Registers) put(w Register) Registers {
	i := 0
	for i < len(r) && r[i].Name < w.Name {
		i++
	}
	if i < len(r) && r[i].Name == w.Name {
		r[i] = w
		return r
	}
	if r == nil {
		r = make(Registers, 0, 2) // most events write more than one register
	}
	r = append(r, Register{})
	copy(r[i+1:], r[i:])
	r[i] = w
	return r
}

// join appends the join of a and b to z.
func (z Registers) join(a, b Registers) Registers {
	z = slices.Grow(z, max(len(a), len(b)))
	for len(a) > 0 && len(b) > 0 {
		switch c := strings.Compare(a[0].Name, b[0].Name); {
		case c < 0:
			z, a = append(z, a[0]), a[1:]
		case c > 0:
			z, b = append(z, b[0]), b[1:]
		default:
			later := &a[0]
			if b[0].Stamp.Compare(later.Stamp) > 0 {
				later = &b[0]
			}
			z = append(z, *later)
			a, b = a[1:], b[1:]
		}
	}
	return append(append(z, a...), b...)
}
