package fakecart

import (
	"time"
)

// Fault describes what goes wrong with one request. The zero value is no fault.
type Fault struct {
	Delay time.Duration // delays this request
	Stall time.Duration // delays this request and all others that arrive within that time

	Drop         bool // closes the connection without executing the request
	Reject       bool // responds with 503 without executing the request
	DropResponse bool // executes the request, then closes the connection
	NotDurable   bool // executes the request, then responds with 503
	Late         bool // closes the connection, and executes a write 20 writes later unless it was retried meanwhile
}

// Every plants f in every k-th request.
func Every(k int64, f Fault) func(int64) Fault {
	return func(n int64) Fault {
		if n%k != 0 {
			return Fault{}
		}
		return f
	}
}

// Between plants f in the requests numbered first to last, inclusive.
func Between(first, last int64, f Fault) func(int64) Fault {
	return func(n int64) Fault {
		if n < first || n > last {
			return Fault{}
		}
		return f
	}
}

// Damage is a way to corrupt a write after acknowledging it with a correct response.
type Damage int

// The kinds of damage.
const (
	Intact  Damage = iota
	Lost           // an add or a set is not stored
	Doubled        // an add is applied twice
	Undone         // a removal is not stored
)

// stored returns the operations that the server stores in place of o.
func (d Damage) stored(o operation) []operation {
	switch removes := o.Type == "remove" || o.Type == "clear"; {
	case d == Lost && !removes, d == Undone && removes:
		return nil
	case d == Doubled:
		return []operation{o, o}
	}
	return []operation{o}
}
