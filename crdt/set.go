package crdt

// Member records that the event Dot added Value to a [Set].
type Member struct {
	Dot   Dot
	Value string
}

func (m Member) dot() Dot { return m.Dot }

// Set is an add-wins observed-remove set (OR-set). It holds the live members, sorted by dot. A value is in the set
// while at least one member with that value counts; see [State.Counts]. A removal cancels only the members that it
// observed, so a concurrent addition survives.
//
// See Bieniusa et al., arXiv:1210.3368 (2012).
type Set []Member

// Has reports whether any member has the given value, including members that do not count because of an alias.
func (s Set) Has(value string) bool {
	for i := range s {
		if s[i].Value == value {
			return true
		}
	}
	return false
}
