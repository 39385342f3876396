package history

import (
	"cmp"
	"slices"

	"cartd/cart"
	"cartd/crdt"
)

// Receipt tells what became of changes that regions made without knowing of each other's.
type Receipt struct {
	Events []string      `json:"events"` // from the last version that all had to the next
	Lines  []ReceiptLine `json:"lines"`  // first those that more than one side changed
	// LastSave is the region that wrote last: its cart would be kept if each write saved the whole cart over the one before.
	LastSave string `json:"last_save"`
}

// ReceiptLine is what became of one line.
type ReceiptLine struct {
	LineItemID string `json:"line_item_id"`
	SKU        string `json:"sku"`
	Before     int64  `json:"before"`
	After      int64  `json:"after"`
	Reason     string `json:"reason"`
	LastSave   int64  `json:"last_save"` // in place of After, if the last save won
}

// receipt returns that of the latest time that regions were apart, or nil.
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
		id, sku := cart.LineOf(l.Key)
		line := ReceiptLine{
			LineItemID: id.String(), SKU: sku, Before: quantity(before, l.Key), After: then.state.Quantity(l),
			Reason: then.line(l).account(own),
		}
		line.LastSave = execute(line.Before, onLine(saved, l.Key))
		if contested(own) {
			r.Lines = append(r.Lines, line)
		} else {
			oneSided = append(oneSided, line)
		}
	}
	r.Lines = append(r.Lines, oneSided...)
	return r
}

// lastDivergence returns the last run of steps that is contested. A run ends where all later steps follow all earlier ones.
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

// follows reports whether the node that made s had an earlier step by then.
func (s *step) follows(t *step) bool { return s.request == t.request || s.request.saw.Has(t.dot) }

// contested reports whether shoppers changed quantities in two regions that had not heard of each other's change.
func contested(steps []*step) bool {
	for i, s := range steps {
		if s.byShopper() && slices.ContainsFunc(steps[:i], func(t *step) bool { return t.byShopper() && t.region != s.region && !s.follows(t) }) {
			return true
		}
	}
	return false
}

func (s *step) byShopper() bool { return s.line != "" && s.kind != Update && s.cause == "" }

// until returns the story as it was after n steps, which end a request.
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

// lastSave returns the steps that would be left if each saved the whole cart: the last, the last that it followed, and so on.
func lastSave(steps []*step) (left []*step) {
	for _, s := range slices.Backward(steps) {
		if len(left) == 0 || left[len(left)-1].follows(s) {
			left = append(left, s)
		}
	}
	slices.Reverse(left)
	return left
}

// execute returns what steps make of a plain number, one after the other.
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

// onLine returns the steps that changed the quantity of a line.
func onLine(steps []*step, key string) []*step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *step) bool { return s.line != key || s.kind == Update })
}

func quantity(s *crdt.State, key string) int64 {
	return s.Quantity(cmp.Or(s.Line(key), new(crdt.Line)))
}
