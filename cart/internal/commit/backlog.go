package commit

// Backlog summarizes a set of carts that wait to be saved.
type Backlog struct {
	Carts int
	Since int64 // when the oldest began to wait, in elapsed nanoseconds; meaningless if Carts is 0
}

// Add returns the summary of both sets.
func (b Backlog) Add(other Backlog) Backlog {
	otherIsOlder := other.Carts > 0 && other.Since < b.Since
	if b.Carts == 0 || otherIsOlder {
		b.Since = other.Since
	}
	b.Carts += other.Carts
	return b
}
