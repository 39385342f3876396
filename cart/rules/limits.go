package rules

import (
	"cmp"
	"strconv"
	"strings"

	"cartd/crdt"
)

// Limits bounds the size of one cart. The limits apply to commands only: joining concurrent writes or a guest cart may
// exceed them, and then drops nothing.
type Limits struct {
	Lines    int   // maximum lines in a cart; see also lifetimeLinesFactor
	Quantity int64 // maximum units on a line
}

// DefaultLimits applies if no limits are configured.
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
	MaxLineKey       = crdt.MaxString // total of the SKU, option names and values, and 2 bytes per option
	MaxMetadata      = 20
	MaxMetadataName  = 64
	MaxMetadataValue = 512
	MaxPrice         = 100_000_000_000 // in minor units
	MaxOperations    = 100             // commands in one request
	MaxOperationKey  = 255

	// A removed line keeps its registers, so everything that was ever in a cart takes memory. These two budgets apply
	// per line that the cart may have, counting at least minLineBudget lines. Carts in a shop with a lower line limit
	// live just as long, and would otherwise fill up.
	lifetimeLinesFactor = 4       // lines, including removed ones
	textPerLine         = 1 << 10 // bytes of line text and cart text
	minLineBudget       = 1000
	// customerLineBudget replaces minLineBudget for a customer, who cannot switch to a new cart. Removed lines
	// are dropped before it is used up; see dropLines.
	customerLineBudget = 5 * minLineBudget
	// maxEntries is the maximum number of live entries on a line. Entries cannot be summed into one, because a client
	// that has seen only some of them can still remove just those. Setting the line's quantity replaces them. Every
	// command for the line copies them.
	maxEntries = 2000
	// maxCartEntries is the maximum number of live entries in a cart. Clearing the cart cancels all of them in one
	// delta, which must be decodable when the journal is replayed (see crdt.MaxDots), even if several replicas reached
	// this limit concurrently.
	maxCartEntries = 100_000
	// maxMembers is the number of stored additions of discount codes (OR-set members) from which entering a code again
	// replaces all of its earlier additions. Below that, each replica's first addition is kept.
	maxMembers = 10 * MaxCodes
	// maxRecords is the maximum number of client idempotency keys that a cart records. Operations under node-generated
	// keys have a separate quota of the same size.
	maxRecords = 5000
	// maxStepIDs is the maximum number of operation ids of kindStep and kindTwin that a cart records, in addition to
	// those under maxRecords. Every request scans all of them.
	maxStepIDs = 100_000
	// maxReplicas is the maximum number of replicas that may write to a cart. It is half of the decoder's limit, so
	// that a join of states that are at this limit can still be decoded.
	maxReplicas = crdt.MaxReplicas / 2
	// maxMetadataWrites is the maximum number of entries that one patch may write. It exceeds MaxMetadata because a
	// merge may have left more entries than that.
	maxMetadataWrites = 4 * MaxMetadata
	// maxDeletedNames bounds the bytes that a cart or a line spends on deleted metadata entries. These must be kept so
	// that older writes do not reappear. Each costs the length of its name plus sizeOfStamp.
	maxDeletedNames = 256 << 10
	sizeOfStamp     = 16
)

// maxLifetimeLines returns the maximum number of lines that a cart may have had, including removed ones.
func (l Limits) maxLifetimeLines(s *State) int { return lifetimeLinesFactor * l.lineBudget(s) }

// maxText returns the maximum bytes of text in a cart, including the text of removed lines.
func (l Limits) maxText(s *State) int { return textPerLine * l.lineBudget(s) }

func (l Limits) lineBudget(s *State) int {
	if _, ok := CustomerOf(s); ok {
		return max(customerLineBudget, l.Lines)
	}
	return max(minLineBudget, l.Lines)
}

// checkStep returns an error if command c, which changed the state from before to e.state, exceeded a limit. key
// identifies the line that c affects.
func (e *edit) checkStep(before *State, c Command, key string) error {
	if len(e.state.VV) > len(before.VV) && e.state.VV.Exceeds(maxReplicas) {
		return &Error{
			Reason: TooLarge,
			Detail: "the cart's history has more than " + strconv.Itoa(maxReplicas) +
				" writers (replicas), so it accepts no more changes; use a new cart",
		}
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

// checkLine returns an error if the change from before to e.state made the line with the given key grow beyond a limit.
// A merge may already have exceeded the limit, so changes that do not increase the value are accepted.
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
	appears := q > 0 && held == 0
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
	case appears && len(e.state.Lines) > e.Limits.Lines && countLines(e.state) > e.Limits.Lines:
		return &Error{Reason: TooManyLines, Detail: "the cart would have more than " + strconv.Itoa(e.Limits.Lines) + " lines"}
	case len(e.state.Lines) > e.Limits.maxLifetimeLines(e.state) && len(e.state.Lines) > len(before.Lines):
		return &Error{
			Reason: TooManyLines,
			Detail: "the cart would exceed its lifetime limit of " + strconv.Itoa(e.Limits.maxLifetimeLines(e.state)) +
				" different lines, including removed ones",
		}
	}
	if err := checkMetadataOf(was.Registers, l.Registers); err != nil {
		return err
	}
	return e.checkText(before)
}

// checkText returns an error if the change from before to e.state made the cart's text, including that of removed
// lines, grow beyond its limit. The limit exists because text takes space in responses, snapshots and memory.
func (e *edit) checkText(before *State) error {
	limit := e.Limits.maxText(e.state)
	if n := textOf(e.state); n > limit && n > textOf(before) {
		return &Error{
			Reason: TooLarge,
			Detail: "the cart's text, including that of removed lines, would total " + strconv.Itoa(n) + " bytes; at most " +
				strconv.Itoa(limit) + " are allowed",
		}
	}
	return nil
}

// textOf returns the total bytes of a cart's SKUs, options, line registers and client-written cart registers.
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

// checkMetadataOf returns an error if the metadata in registers has more than MaxMetadata entries and more than before
// had, or if it uses a new name although its deleted entries exceed maxDeletedNames.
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

// exceedsMetadata reports whether a cart's or a line's registers have more than MaxMetadata entries.
func exceedsMetadata(registers crdt.Registers) bool {
	if len(registers) <= MaxMetadata {
		return false
	}
	entries, _ := measureMetadata(registers.WithPrefix(prefixMetadata))
	return entries > MaxMetadata
}

// measureMetadata returns the number of live metadata entries, and the bytes taken by deleted ones.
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
