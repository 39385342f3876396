package privacy

import "cartd/cart/rules"

// LineSet is a subset of one cart's lines, with a bit for each position in State.Lines. A cart can have thousands of
// checkouts with a thousand lines each, so their ids would not fit in memory.
type LineSet []byte

func (s LineSet) has(position int) bool {
	return position/8 < len(s) && s[position/8]&(1<<(position%8)) != 0
}

// LinePositions has the position of each of a cart's lines in State.Lines.
type LinePositions map[rules.LineID]int

// PositionsOf returns the positions of the lines of s, which may be nil.
func PositionsOf(s *rules.State) LinePositions {
	if s == nil {
		return nil
	}
	positions := make(LinePositions, len(s.Lines))
	for i, l := range s.Lines {
		id, _ := rules.LineOf(l.Key)
		positions[id] = i
	}
	return positions
}

// Set returns those of the lines that the cart has.
func (p LinePositions) Set(lines []rules.LineID) LineSet {
	set := make(LineSet, (len(p)+7)/8)
	for _, id := range lines {
		if i, ok := p[id]; ok {
			set[i/8] |= 1 << (i % 8)
		}
	}
	return set
}
