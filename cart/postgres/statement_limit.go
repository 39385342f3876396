package postgres

import "cartd/crdt"

// These limits keep a statement well within its timeout.
const (
	cartsPerStatement = 512
	bytesPerStatement = 4 << 20 // a statement always has at least one cart
)

// statementLimit bounds the size of one upsert statement. It is halved after a timeout, and grows again while
// statements are fast.
type statementLimit struct{ carts, bytes int }

var maxStatementLimit = statementLimit{cartsPerStatement, bytesPerStatement}

// fit returns how many carts from the start of next fit in one statement. The result is at least 1.
func (p statementLimit) fit(next []*cartChanges) int {
	n, size := 1, next[0].size()
	for ; n < min(len(next), p.carts); n++ {
		size += next[n].size()
		if size > p.bytes {
			break
		}
	}
	return n
}

// halfOf returns the limit to use after a statement with the given carts has timed out.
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

// size estimates how many bytes a commit writes for the cart.
func (p *cartChanges) size() (n int) {
	if p.state != nil {
		n = sizeOf(p.state)
	}
	for _, d := range p.deltas {
		n += sizeOf(&d.State)
	}
	return n
}

// sizeOf estimates the encoded size of a state in bytes.
func sizeOf(s *crdt.State) int {
	const perItem = 16 // dots, timestamps and lengths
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
