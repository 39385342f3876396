package crdt_test

import (
	"errors"
	"fmt"
	"log"

	"cartd/crdt"
)

// apply returns s with d applied.
func apply(s *crdt.State, d *crdt.Delta) *crdt.State {
	next, err := s.Apply(d)
	if err != nil {
		log.Fatal(err)
	}
	return next
}

// Two replicas change one line concurrently. The removal cancels only the units that it observed, so the concurrent add survives.
func Example() {
	shared := new(crdt.State)
	shared = apply(shared, crdt.Event{Replica: 1, At: 1}.Add(shared, "tea", 2))

	remove := crdt.Event{Replica: 1, At: 2}.Remove(shared, "tea")
	add := crdt.Event{Replica: 2, At: 2}.Add(shared, "tea", 1)
	phone, laptop := apply(shared, remove), apply(shared, add)
	fmt.Println("before:", phone.Quantity(phone.Line("tea")), laptop.Quantity(laptop.Line("tea")))

	// The replicas exchange their deltas.
	phone, laptop = apply(phone, add), apply(laptop, remove)
	fmt.Println("after:", phone.Quantity(phone.Line("tea")), laptop.Quantity(laptop.Line("tea")))

	// Output:
	// before: 0 3
	// after: 1 1
}

// A delta does not apply if an earlier one was lost. Joining the author's full state repairs the gap.
func ExampleJoin() {
	author := new(crdt.State)
	lost := crdt.Event{Replica: 1, At: 1}.Add(author, "tea", 2)
	author = apply(author, lost)
	delivered := crdt.Event{Replica: 1, At: 2}.Add(author, "tea", 3)
	author = apply(author, delivered)

	receiver := new(crdt.State)
	_, err := receiver.Apply(delivered)
	fmt.Println("gap:", errors.Is(err, crdt.ErrGap))

	receiver = crdt.Join(receiver, author)
	fmt.Println("quantity:", receiver.Quantity(receiver.Line("tea")))

	// Output:
	// gap: true
	// quantity: 5
}

// A retry that reaches another replica counts once, because both events have the same operation id.
func ExampleOperation() {
	id, empty := crdt.OperationID{42}, new(crdt.State)
	first := apply(empty, crdt.Event{Replica: 1, At: 1, Operation: id}.Add(empty, "tea", 2))
	retry := apply(empty, crdt.Event{Replica: 2, At: 2, Operation: id}.Add(empty, "tea", 2))

	joined := crdt.Join(first, retry)
	fmt.Println(joined.Quantity(joined.Line("tea")))

	// Output: 2
}
