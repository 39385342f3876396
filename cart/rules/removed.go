package rules

// RemovedLines returns what a cart remembers of the lines that were in it.
func RemovedLines(s *State) (removed []LineView) {
	for l := range s.Ordered() {
		if s.Quantity(l) == 0 {
			line := LineView{ID: lineIDOf(l.Key), line: l}
			line.SKU, line.options = splitKey(l.Key)
			removed = append(removed, line)
		}
	}
	return removed
}
