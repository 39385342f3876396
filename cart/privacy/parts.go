package privacy

import (
	"slices"
	"strings"

	"cartd/cart/rules"
	"cartd/crdt"
)

// The registers of a cart that [rules.View] reads. A view is too expensive to build for every saved cart.
const (
	emailRegister  = "e"
	mergedRegister = "g"
	metadataPrefix = "m."
)

func isMetadata(r crdt.Register) bool { return !r.Deleted && strings.HasPrefix(r.Name, metadataPrefix) }

// isDetail reports whether a cart's register holds a postal address, its shipping option, its note or metadata.
func isDetail(r crdt.Register) bool {
	named := !r.Deleted && slices.Contains([]string{"sa", "ba", "so", "n"}, r.Name)
	return named || isMetadata(r)
}

// isLineDetail reports whether a line's register holds metadata, or its title or image, which a back end can personalize.
func isLineDetail(r crdt.Register) bool {
	named := !r.Deleted && slices.Contains([]string{"t", "i"}, r.Name)
	return named || isMetadata(r)
}

func filter[S ~[]E, E any](all S, keep func(E) bool) S {
	return slices.DeleteFunc(slices.Clone(all), func(e E) bool { return !keep(e) })
}

// selectLines returns a copy of s in which each line is replaced by the result of choose, or omitted if that is nil. The copy
// must not be stored.
func selectLines(s *rules.State, choose func(*crdt.Line) *crdt.Line) *rules.State {
	partial := &rules.State{VV: s.VV, Members: s.Members, Registers: s.Registers, Operations: s.Operations, Lifetime: s.Lifetime}
	for _, l := range s.Lines {
		if chosen := choose(l); chosen != nil {
			partial.Lines = append(partial.Lines, chosen)
		}
	}
	return crdt.Join(new(rules.State), partial) // derives the order of the lines
}

// Contents returns the part of a customer's cart that [rules.Editor.ErasePart] must remove to leave it empty and open.
func Contents(s *rules.State) *rules.State {
	isContent := func(r crdt.Register) bool { return isDetail(r) || r.Name == emailRegister || r.Name == mergedRegister }
	return &rules.State{Lines: s.Lines, Members: s.Members, Registers: filter(s.Registers, isContent)}
}
