package postgres

import "cartd/crdt"

// What a statement can write well within its timeout.
const (
	cartsPerStatement = 512
	bytesPerStatement = 4 << 20 // with at least one cart
)

// portion is how much of a commit a statement gets: half of what took too long, then more again.
type statementLimit struct{ carts, bytes int }

var maxStatementLimit = statementLimit{cartsPerStatement, bytesPerStatement}

// of returns how many of the next carts a statement gets.
func (p statementLimit) fit(next []*cartChanges) int {
	n, size := 1, next[0].size()
	for ; n < min(len(next), p.carts); n++ {
		if size += next[n].size(); size > p.bytes {
			break
		}
	}
	return n
}

// halfOf returns the portion after a statement with some carts took too long.
func halfOf(some []*cartChanges) statementLimit {
	size := 0
	for _, p := range some {
		size += p.size()
	}
	return statementLimit{max(1, len(some)/2), size / 2}
}

func (p statementLimit) doubled() statementLimit {
	return statementLimit{min(2*p.carts, cartsPerStatement), min(2*p.bytes+1, bytesPerStatement)}
}

// size returns about how many bytes are written of a cart.
func (p *cartChanges) size() (n int) {
	if p.state != nil {
		n = sizeOf(p.state)
	}
	for _, d := range p.deltas {
		n += sizeOf(&d.State)
	}
	return n
}

// sizeOf returns about how long the encoding of a state is.
func sizeOf(s *crdt.State) int {
	const perItem = 16 // dots, times and lengths
	w := s.Weight()
	n := w.Text + perItem*(1+len(s.VV)+len(s.Lines)+w.Entries+w.Registers+len(s.Members)+len(s.Registers)+2*len(s.Operations))
	for i := range s.Members {
		n += len(s.Members[i].Value)
	}
	for i := range s.Registers {
		n += len(s.Registers[i].Name) + len(s.Registers[i].Value)
	}
	return n
}
