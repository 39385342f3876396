package rules

// RemovedLines returns the lines that are no longer in the cart, with the details that the cart still stores for them.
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
