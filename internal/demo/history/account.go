package history

import (
	"fmt"
	"slices"
	"strings"
)

// account returns the receipt text for a line: one sentence per step, with its effect and whether it still counts.
func (n *line) account(steps []*step) string {
	actions := condense(steps)
	var sentences []string
	for i, s := range actions {
		text := describe(s, s.n)
		if slices.ContainsFunc(actions[:i], func(t *step) bool { return concurrent(s, t) }) {
			text += " meanwhile"
		}
		sentences = append(sentences, strings.ToUpper(text[:1])+text[1:]+n.fate(s, actions)+".")
	}
	if winner := n.last(func(s *step) bool { return s.kind == Set && s.counts }); winner != nil {
		for _, s := range actions {
			if n.superseded(s) && s.n != winner.n {
				sentences = append(sentences, fmt.Sprintf("The %d was replaced by the %d, which came later.", s.n, winner.n))
			}
		}
	}
	if sum := n.addition(actions); sum != "" {
		sentences = append(sentences, sum)
	}
	return strings.Join(sentences, " ")
}

// condense merges a region's consecutive adds, or consecutive decrements, into one step if they had the same outcome.
func condense(steps []*step) (actions []*step) {
	last := make(map[string]*step)
	for _, s := range steps {
		d := last[s.region]
		summable := s.kind == Add || s.kind == Decrement
		alike := d != nil && d.kind == s.kind && d.cause == s.cause && d.live == s.live && d.counts == s.counts
		if summable && alike {
			d.n += s.n
			continue
		}
		action := *s
		actions, last[s.region] = append(actions, &action), &action
	}
	return actions
}

// fate returns a clause for a step that is a duplicate or that survived a concurrent removal. For other steps it
// returns "".
func (n *line) fate(s *step, actions []*step) string {
	if s.live && !n.state.Counts(s.dot) {
		return ", a request that came twice and does not count twice"
	}
	i := slices.IndexFunc(actions, func(t *step) bool { return t.removes() && concurrent(s, t) })
	if i < 0 || !s.adds() || s.kind == Decrement {
		return ""
	}
	outcome := "it stays"
	if n.sum < s.n { // a decrement has offset some of these units
		outcome = "that counts"
	} else if s.n > 1 {
		outcome = "they stay"
	}
	if actions[i].cause == Sale {
		return ", which was no part of the order, so " + outcome
	}
	return fmt.Sprintf(", which %s had not seen, so %s", actions[i].place, outcome)
}

// addition returns a sentence with the line's sum, or "" if fewer than two actions contribute to it.
func (n *line) addition(actions []*step) string {
	var terms []int64
	earlier := n.sum
	for _, s := range actions {
		if s.adds() {
			terms, earlier = append(terms, s.signed()), earlier-s.signed()
		}
	}
	if len(terms) < 2 {
		return ""
	}
	if earlier != 0 {
		terms = slices.Insert(terms, 0, earlier)
	}
	parts := []string{strings.TrimPrefix(signed(terms[0]), "+")}
	for _, term := range terms[1:] {
		parts = append(parts, spaced.Replace(signed(term)))
	}
	if n.sum < 0 {
		return fmt.Sprintf("Together, %s leaves none.", strings.Join(parts, " "))
	}
	return fmt.Sprintf("Together, %s = %d.", strings.Join(parts, " "), n.sum)
}

var spaced = strings.NewReplacer("+", "+ ", "−", "− ")
