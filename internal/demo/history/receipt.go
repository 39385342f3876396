package history

import (
	"cmp"
	"slices"

	"cartd/cart/rules"
	"cartd/crdt"
)

// Receipt explains how concurrent changes in different regions were merged.
type Receipt struct {
	Events []string      `json:"events"` // ids of the events between two versions that all regions had
	Lines  []ReceiptLine `json:"lines"`  // lines with concurrent changes come first
	// LastSave is the region that wrote last. Its version would win if every write overwrote the whole cart.
	LastSave string `json:"last_save"`
}

// ReceiptLine explains the merge result for one line.
type ReceiptLine struct {
	LineItemID string `json:"line_item_id"`
	SKU        string `json:"sku"`
	Before     int64  `json:"before"`
	After      int64  `json:"after"`
	Reason     string `json:"reason"`
	LastSave   int64  `json:"last_save"` // the value that After would have if the last save won
}

// receipt returns the receipt for the most recent divergence between regions, or nil if there was none.
func (tl *timeline) receipt() *Receipt {
	from, to := tl.lastDivergence()
	if from == to {
		return nil
	}
	then := tl.until(to)
	steps := then.steps[from:]
	before := steps[0].before
	r := &Receipt{LastSave: steps[len(steps)-1].region}
	for _, s := range steps {
		r.Events = append(r.Events, s.id)
	}
	saved := lastSave(steps)
	var oneSided []ReceiptLine
	for l := range then.state.Ordered() {
		own := onLine(steps, l.Key)
		if len(own) == 0 {
			continue
		}
		id, sku := rules.LineOf(l.Key)
		line := ReceiptLine{
			LineItemID: id.String(), SKU: sku, Before: quantity(before, l.Key), After: then.state.Quantity(l),
			Reason: then.line(l).account(own),
		}
		line.LastSave = execute(line.Before, onLine(saved, l.Key))
		switch {
		case line.Before == 0 && line.After == 0 && line.LastSave == 0: // nothing to explain
		case contested(own):
			r.Lines = append(r.Lines, line)
		default:
			oneSided = append(oneSided, line)
		}
	}

	r.Lines = append(r.Lines, oneSided...)
	if len(r.Lines) == 0 {
		return nil
	}
	return r
}

// lastDivergence returns the bounds of the last contested run of steps. Runs are split at points where every later step
// follows every earlier one.
func (tl *timeline) lastDivergence() (from, to int) {
	for to = len(tl.steps); to > 0; to = from {
		from = to - 1
		for i := from; i >= from; i-- {
			s := tl.steps[i]
			if first := slices.IndexFunc(tl.steps[:from], func(t *step) bool { return t.request == s.request || !s.follows(t) }); first >= 0 {
				from = first
			}
		}
		if contested(tl.steps[from:to]) {
			return from, to
		}
	}
	return 0, 0
}

// follows reports whether the node that made s already had the earlier step t.
func (s *step) follows(t *step) bool { return s.request == t.request || s.request.saw.Has(t.dot) }

// contested reports whether the steps include concurrent quantity changes by shoppers in two regions.
func contested(steps []*step) bool {
	for i, s := range steps {
		if s.byShopper() && slices.ContainsFunc(steps[:i], func(t *step) bool { return t.byShopper() && t.region != s.region && !s.follows(t) }) {
			return true
		}
	}
	return false
}

func (s *step) byShopper() bool { return s.line != "" && s.kind != Update && s.cause == "" }

// until returns the timeline as it was after the first n steps. n must fall on a request boundary.
func (tl *timeline) until(n int) *timeline {
	if n == len(tl.steps) {
		return tl
	}
	then := &timeline{state: tl.steps[n].before, entries: tl.entries}
	for _, s := range tl.steps[:n] {
		was := *s
		was.live, was.counts = then.finalStatus(s)
		then.steps = append(then.steps, &was)
	}
	return then
}

// lastSave returns the steps that would survive if every write overwrote the whole cart: the last step, the latest step
// that it follows, and so on.
func lastSave(steps []*step) (left []*step) {
	for _, s := range slices.Backward(steps) {
		if len(left) == 0 || left[len(left)-1].follows(s) {
			left = append(left, s)
		}
	}
	slices.Reverse(left)
	return left
}

// execute applies the steps in order to a plain quantity, without CRDT semantics.
func execute(units int64, steps []*step) int64 {
	for _, s := range steps {
		switch {
		case s.kind == Set && s.cause != Login:
			units = s.n
		case s.removes():
			units = max(0, units-s.n)
		default:
			units = max(0, units+s.signed())
		}
	}
	return units
}

// onLine returns the steps that changed the quantity of the line with the given key.
func onLine(steps []*step, key string) []*step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return s.line != key || s.kind == Update })
}

func quantity(s *crdt.State, key string) int64 {
	return s.Quantity(cmp.Or(s.Line(key), new(crdt.Line)))
}
