package rules

import (
	"cmp"
	"strconv"
	"strings"

	"cartd/crdt"
)

// Limits bound one cart. They bind commands; a merge that overshoots them drops nothing.
type Limits struct {
	Lines    int   // lines in a cart; see also linesEver
	Quantity int64 // units on a line
}

// DefaultLimits are the limits where none are configured.
var DefaultLimits = Limits{Lines: 1000, Quantity: 9999}

// Bounds on the parts of a cart. Lengths are in bytes of UTF-8.
const (
	MaxSKU           = 128
	MaxTitle         = 512
	MaxImageURL      = 2048
	MaxNote          = 2000
	MaxEmail         = 254
	MaxCode          = 64
	MaxCodes         = 50
	MaxOptions       = 16
	MaxOptionName    = 64
	MaxOptionValue   = 1024
	MaxLineKey       = crdt.MaxString // SKU, names and values of options, and two for each option
	MaxMetadata      = 20
	MaxMetadataName  = 64
	MaxMetadataValue = 512
	MaxPrice         = 100_000_000_000 // minor units
	MaxOperations    = 100             // commands in one request
	MaxOperationKey  = 255

	// What ever was in a cart takes memory: a removed line keeps its registers. So much of it is taken for each line that
	// the cart may have, and for leastLines where a shop allows fewer: its carts live as long as others, and would fill up.
	lifetimeLinesFactor = 4       // lines, removed ones included
	textPerLine         = 1 << 10 // of their texts and those of the cart
	minLineBudget       = 1000
	// customersLines is leastLines for a customer, who shops for years and cannot take a new cart.
	customerLineBudget = 5 * minLineBudget
	// maxEntries is how many increments and assignments may be live on a line. Each of them can
	// still be removed on its own by who saw no more than it, so they cannot be summed up; setting
	// the line's quantity replaces them. Each command for the line copies them.
	maxEntries = 2000
	// maxCartEntries is the same for all lines of a cart: clearing it cancels each, and what one delta
	// cancels has to be decoded again when the journal is replayed (crdt.MaxDots), also where several
	// replicas brought the cart to its limit at once.
	maxCartEntries = 100_000
	// maxMembers is up to how many members of the set of codes one that is entered again keeps earlier ones.
	maxMembers = 10 * MaxCodes
	// maxRecords is how many keys of requests a cart remembers of clients, and as many operations under keys that nodes drew.
	maxRecords = 5000
	// maxStepIDs is how many other ids of steps it remembers: each request looks at them all.
	maxStepIDs = 100_000
	// maxReplicas is how many residences may have written a cart: half of what can be decoded, so that a
	// merge of several replicas that are at their limit can be.
	maxReplicas = crdt.MaxReplicas / 2
	// maxMetadataWrites is how many entries one patch may write: a merge may have left more than MaxMetadata.
	maxMetadataWrites = 4 * MaxMetadata
	// maxDeletedNames bounds what a cart or a line remembers of deleted metadata, which has to stay so that older writes do not
	// come back. A name takes sizeOfStamp bytes more than it has.
	maxDeletedNames = 256 << 10
	sizeOfStamp     = 16
)

// linesEver returns how many lines may ever have been in a cart.
func (l Limits) maxLifetimeLines(s *State) int { return lifetimeLinesFactor * l.lineBudget(s) }

// text returns how many bytes the texts of a cart may take, those of removed lines included.
func (l Limits) maxText(s *State) int { return textPerLine * l.lineBudget(s) }

func (l Limits) lineBudget(s *State) int {
	if _, ok := CustomerOf(s); ok {
		return max(customerLineBudget, l.Lines)
	}
	return max(minLineBudget, l.Lines)
}

// checkStep refuses the step from before to the present state, by a command about the line of key, if it went too far.
func (e *edit) checkStep(before *State, c Command, key string) error {
	if len(e.state.VV) > max(maxReplicas, len(before.VV)) {
		return &Error{Reason: TooLarge, Detail: "the cart's history has more than " + strconv.Itoa(maxReplicas) + " writers (replicas), so it accepts no more changes; use a new cart"}
	}
	switch c.(type) {
	case Add, Set:
		return cmp.Or(e.checkForSale(before, c.target(), key), e.checkLine(before, key))
	case Decrement, Describe:
		return e.checkLine(before, key)
	case Update:
		return cmp.Or(checkMetadataOf(before.Registers, e.state.Registers), e.checkText(before))
	case PutCode:
		return e.checkCodes(before)
	}
	return nil
}

// checkLine refuses the step from before to the present state if it made the line of key outgrow a
// limit. A merge may have overshot one before: what takes off, or leaves as it is, is not refused.
func (e *edit) checkLine(before *State, key string) error {
	l := e.state.Line(key)
	if l == nil {
		return nil
	}
	was := before.Line(key)
	if was == nil {
		was = new(crdt.Line)
	}
	q, held := e.state.Quantity(l), before.Quantity(was)
	switch {
	case q > e.Limits.Quantity && q > held:
		return &Error{Reason: QuantityExceeded, Pointer: "/quantity", Detail: "the line would have " + strconv.FormatInt(q, 10) +
			" units; at most " + strconv.FormatInt(e.Limits.Quantity, 10) + " are allowed"}
	case len(l.Counter) > maxEntries && len(l.Counter) > len(was.Counter):
		return &Error{Reason: QuantityExceeded, Pointer: "/quantity", Detail: "the line has more than " + strconv.Itoa(maxEntries) +
			" separate quantity changes; set its quantity to consolidate them"}
	case len(l.Counter) > len(was.Counter) && e.state.Weight().Entries > maxCartEntries:
		return &Error{Reason: QuantityExceeded, Pointer: "/quantity", Detail: "the cart has more than " + strconv.Itoa(maxCartEntries) +
			" separate quantity changes; set the quantities of its lines to consolidate them"}
	case q > 0 && held == 0 && len(e.state.Lines) > e.Limits.Lines && countLines(e.state) > e.Limits.Lines:
		return &Error{Reason: TooManyLines, Detail: "the cart would have more than " + strconv.Itoa(e.Limits.Lines) + " lines"}
	case len(e.state.Lines) > e.Limits.maxLifetimeLines(e.state) && len(e.state.Lines) > len(before.Lines):
		return &Error{Reason: TooManyLines, Detail: "the cart would exceed its lifetime limit of " + strconv.Itoa(e.Limits.maxLifetimeLines(e.state)) +
			" different lines, including removed ones"}
	}
	if err := checkMetadataOf(was.Registers, l.Registers); err != nil {
		return err
	}
	return e.checkText(before)
}

// checkText refuses the step from before to the present state if it made the texts of the cart, those of
// removed lines included, outgrow their limit: they are in each answer, each snapshot and in memory.
func (e *edit) checkText(before *State) error {
	limit := e.Limits.maxText(e.state)
	if n := textOf(e.state); n > limit && n > textOf(before) {
		return &Error{Reason: TooLarge, Detail: "the cart's text, including that of removed lines, would total " + strconv.Itoa(n) + " bytes; at most " +
			strconv.Itoa(limit) + " are allowed"}
	}
	return nil
}

// textOf returns how many bytes the SKUs, options and registers of a cart have.
func textOf(s *State) int {
	n := s.Weight().Text
	for _, r := range s.Registers {
		if isClientRegister(r) {
			n += len(r.Name) + len(r.Value)
		}
	}
	return n
}

func (e *edit) checkCodes(before *State) error {
	if n := len(codesOf(nil, e.state)); n > MaxCodes && n > len(codesOf(nil, before)) {
		return invalid("", "the cart would have %d discount codes; at most %d are allowed", n, MaxCodes)
	}
	return nil
}

// checkMetadataOf refuses registers that have more metadata than is allowed and than they had before.
func checkMetadataOf(before, registers crdt.Registers) error {
	entries, deleted := measureMetadata(registers)
	if entries <= MaxMetadata && deleted <= maxDeletedNames {
		return nil
	}
	if had, _ := measureMetadata(before); entries > max(MaxMetadata, had) {
		return invalid("/metadata", "the metadata would have %d entries; at most %d are allowed", entries, MaxMetadata)
	}
	for name := range metadataOf(registers) {
		if deleted > maxDeletedNames && before.Find(prefixMetadata+name) == nil {
			return &Error{Reason: TooLarge, Pointer: "/metadata", Detail: "the names of deleted metadata entries total more than " +
				strconv.Itoa(maxDeletedNames) + " bytes; reuse one of them instead of a new name"}
		}
	}
	return nil
}

// weighMetadata returns how many entries of metadata there are, and the bytes that deleted ones take.
func measureMetadata(registers crdt.Registers) (entries, deleted int) {
	for i := range registers {
		switch r := &registers[i]; {
		case !strings.HasPrefix(r.Name, prefixMetadata):
		case r.Deleted:
			deleted += len(r.Name) + sizeOfStamp
		default:
			entries++
		}
	}
	return entries, deleted
}
