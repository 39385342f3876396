package replication

// fifo is a first-in, first-out queue with random access. Index 0 is the oldest element.
type fifo[T any] struct {
	items []T // elements before head have been removed
	head  int
}

func (f *fifo[T]) len() int { return len(f.items) - f.head }

func (f *fifo[T]) at(i int) *T { return &f.items[f.head+i] }

func (f *fifo[T]) push(v T) {
	if len(f.items) == cap(f.items) && f.head > len(f.items)/2 {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items, f.head = f.items[:n], 0
	}
	f.items = append(f.items, v)
}

// drop removes the n oldest elements.
func (f *fifo[T]) drop(n int) {
	clear(f.items[f.head : f.head+n])
	f.head += n
	if f.len() > 0 {
		return
	}
	f.items, f.head = f.items[:0], 0
	if cap(f.items) > 4096 {
		f.items = nil
	}
}

// truncate removes all but the n oldest elements.
func (f *fifo[T]) truncate(n int) {
	clear(f.items[f.head+n:])
	f.items = f.items[:f.head+n]
}

// keep removes the elements for which stay returns false.
func (f *fifo[T]) keep(stay func(*T) bool) {
	kept := f.head
	for i := f.head; i < len(f.items); i++ {
		if stay(&f.items[i]) {
			f.items[kept] = f.items[i]
			kept++
		}
	}
	f.truncate(kept - f.head)
}

// pop removes and returns the oldest element.
func (f *fifo[T]) pop() T {
	v := *f.at(0)
	f.drop(1)
	return v
}
