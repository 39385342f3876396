package rules

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartd/crdt"
	"cartd/internal/testutil"
)

// The total text of a cart is limited, and a change that shrinks it is accepted.
func TestTextLimit(t *testing.T) {
	c := create(t, shop{Limits: Limits{Lines: 10, Quantity: 9}})
	value := strings.Repeat("v", MaxMetadataValue)
	fill := func(sku string) Command {
		var p MetadataPatch
		for i := range MaxMetadata {
			p.Edits = append(p.Edits, MetadataEdit{fmt.Sprint(i), &value})
		}
		return Add{Line: bySKU(sku), Quantity: 1, Details: Details{Metadata: p}}
	}
	full := 0
	for ; ; full++ {
		if _, err := c.try(Request{Steps: stepsOf([]Command{fill(fmt.Sprint(full)), remove(fmt.Sprint(full))})}); err != nil {
			wantReason(t, err, TooLarge)
			break
		}
	}
	if n, limit := textOf(c.read()), minLineBudget*textPerLine; n > limit || n < limit-MaxMetadata*(MaxMetadataValue+10) {
		t.Errorf("got %d bytes of text, want just under the limit", n)
	}
	note := strings.Repeat("n", MaxNote)
	p := &note
	for range 20 { // the note may fit once, and later writes only replace it
		if _, err := c.try(Request{Steps: stepsOf([]Command{Update{Note: &p}})}); err != nil {
			wantReason(t, err, TooLarge)
		}
	}
	c.do(Add{Line: bySKU("0"), Quantity: 1, Details: Details{Metadata: MetadataPatch{DropAll: true}}})
	c.do(Update{Note: &p})
}

// Deleting an absent metadata entry writes no register.
func TestDeletionOfAbsentMetadata(t *testing.T) {
	c := create(t, shop{}, addN("A", 1))
	ghost := MetadataPatch{Edits: []MetadataEdit{{Name: "ghost"}}}
	c.do(Update{Metadata: ghost}, Describe{Line: bySKU("A"), Details: Details{Metadata: ghost}})
	s := c.read()
	if len(s.Registers) != 2 || len(s.Line("A").Registers) != 0 {
		t.Errorf("got cart registers %v and line registers %v, want no deletions", s.Registers, s.Line("A").Registers)
	}
}

// A cart accepts at most maxCartEntries entries. The delta that clears such a cart can still be decoded.
func TestEntriesOfACart(t *testing.T) {
	now := newClock()
	s := shop{Now: now.Now, Limits: Limits{Lines: 20, Quantity: 1 << 20}}
	c := clientOf(t, s, nil)
	a := author{t, 1, now.Now()}
	state := a.create(Token{})
	const lines = 10
	d := &crdt.Delta{Base: state.VV}
	d.VV = crdt.VV{{Replica: 1, Seq: 1 + maxCartEntries - 1}}
	d.Lifetime.Updated = state.Lifetime.Updated + 1
	for seq, line := uint64(2), 0; line < lines; line++ {
		l := &crdt.Line{Key: fmt.Sprintf("L%02d", line), First: d.Lifetime.Updated}
		for ; seq <= uint64(line+1)*maxCartEntries/lines; seq++ {
			l.Counter = append(l.Counter, crdt.Entry{Dot: crdt.Dot{Replica: 1, Seq: seq}, N: 1})
		}
		d.Lines = append(d.Lines, l)
	}
	state, err := state.Apply(d)
	if err != nil {
		t.Fatal(err)
	}
	c.state = state

	c.do(addN("one more", 1))
	c.wantRejected(QuantityExceeded, addN("another", 1))
	c.wantRejected(QuantityExceeded, addN("L00", 1))
	c.do(setN("L01", 5))
	c.do(addN("another", 1))

	cleared := crdt.Event{Replica: 2, At: c.read().Lifetime.Updated + 1}.Clear(c.read())
	again, err := crdt.DecodeDelta(crdt.AppendDelta(nil, cleared))
	if err != nil || len(again.Cancelled) != c.read().Weight().Entries {
		t.Errorf("%v", err)
	}
	c.do(Clear{})
	c.want("")
}

// A cart that maxReplicas replicas have written rejects writes from a new replica.
func TestReplicasOfACart(t *testing.T) {
	now := newClock()
	s := shop{Now: now.Now}
	c := clientOf(t, s, nil)
	state := *author{t, 1, now.Now()}.create(Token{})
	for r := crdt.ReplicaID(2); len(state.VV) < maxReplicas; r++ {
		state.VV = append(state.VV, crdt.Dot{Replica: r, Seq: 1})
	}
	c.state = &state
	c.wantRejected(TooLarge, addN("A", 1))
}

func TestLimits(t *testing.T) {
	small := shop{Limits: Limits{Lines: 2, Quantity: 10}}
	t.Run("quantity", func(t *testing.T) {
		c := create(t, small, addN("A", 9))
		c.do(addN("A", 1))
		if e := c.rejection(QuantityExceeded, addN("A", 1)); e.Pointer != "/quantity" {
			t.Errorf("got pointer %q, want /quantity", e.Pointer)
		}
		c.do(setN("A", 10))
		c.wantRejected(QuantityExceeded, addN("A", 1))
		c.do(decrement("A", 1), addN("A", 1))
		c.want("A=10")
	})
	t.Run("lines", func(t *testing.T) {
		c := create(t, small, addN("A", 1), addN("B", 1))
		c.wantRejected(TooManyLines, addN("C", 1))
		c.wantRejected(TooManyLines, setN("C", 1))
		c.do(addN("A", 1))
		c.do(remove("B"), addN("C", 1))
		c.wantRejected(TooManyLines, addN("B", 1))
		c.want("A=2 C=1")
	})
	t.Run("lifetime lines", func(t *testing.T) { // a low line limit does not lower the lifetime limit
		testutil.SkipUnlessLong(t)
		c := create(t, small)
		for i := range lifetimeLinesFactor * minLineBudget / (MaxOperations / 2) {
			var steps []Command
			for k := range MaxOperations / 2 {
				sku := fmt.Sprint("L", i, "-", k)
				steps = append(steps, addN(sku, 1), remove(sku))
			}
			c.do(steps...)
		}
		c.wantRejected(TooManyLines, addN("new", 1))
		c.wantRejected(TooManyLines, Describe{Line: bySKU("new"), Details: Details{Title: new("x")}})
		c.do(addN("L0-0", 1))
		c.want("L0-0=1")
	})
	t.Run("lifetime text", func(t *testing.T) { // a low line limit does not lower the text limit
		testutil.SkipUnlessLong(t)
		c := create(t, small)
		url := "https://shop.example/" + strings.Repeat("x", 2000)
		for i := range 400 {
			sku := fmt.Sprint("L", i)
			c.do(Add{bySKU(sku), 1, Details{ImageURL: &url}}, remove(sku))
		}
	})
	t.Run("metadata", func(t *testing.T) {
		testutil.SkipUnlessLong(t)
		c := create(t, shop{}, addN("A", 1))
		edits := func(from, to int, value *string) (p MetadataPatch) {
			for i := from; i < to; i++ {
				p.Edits = append(p.Edits, MetadataEdit{fmt.Sprint("k", i), value})
			}
			return p
		}
		for _, write := range []func(MetadataPatch) Command{
			func(p MetadataPatch) Command { return Update{Metadata: p} },
			func(p MetadataPatch) Command { return Describe{byID("A"), Details{Metadata: p}} },
		} {
			c.do(write(edits(0, 20, new("v"))))
			if e := c.rejection(Invalid, write(edits(20, 21, new("v")))); e.Pointer != "/metadata" {
				t.Errorf("got pointer %q, want /metadata", e.Pointer)
			}
			c.do(write(edits(0, 20, new("w"))))
			names := 0
			var err error
			for err == nil {
				names += 20
				_, err = c.try(Request{Steps: stepsOf([]Command{write(MetadataPatch{DropAll: true, Edits: edits(names, names+20, new("v")).Edits})})})
			}
			wantReason(t, err, TooLarge)
			if names < 10_000 || names > 12_000 {
				t.Errorf("got the limit after %d names, want 10,000 to 12,000", names)
			}
			c.do(write(MetadataPatch{DropAll: true, Edits: edits(0, 20, new("v")).Edits}))
		}
	})
	t.Run("codes", func(t *testing.T) {
		c := create(t, shop{})
		for i := range MaxCodes {
			c.do(PutCode{fmt.Sprint("C", i)})
		}
		c.wantRejected(Invalid, PutCode{"D"})
		c.do(PutCode{"C0"})
		c.do(RemoveCode{"C1"}, PutCode{"D"})
	})
	t.Run("currency", func(t *testing.T) {
		c := create(t, shop{})
		if e := c.rejection(WrongCurrency, Add{bySKU("A"), 1, Details{UnitPrice: &Money{1, "USD"}}}); e.Pointer != "/unit_price/currency" {
			t.Errorf("got pointer %q, want /unit_price/currency", e.Pointer)
		}
		if err := DefaultLimits.CheckNewCart("EURO", nil); errorWithReason(t, err, Invalid).Pointer != "/currency" {
			t.Error(err)
		}
	})
	t.Run("operations", func(t *testing.T) {
		c := create(t, shop{})
		c.wantRejected(Invalid, slices.Repeat([]Command{addN("A", 1)}, 101)...)
		c.do(slices.Repeat([]Command{addN("A", 1)}, 100)...)
		c.want("A=100")
	})
}

func TestEntriesOfALine(t *testing.T) {
	now := newClock()
	s := shop{Now: now.Now, Limits: Limits{Lines: 1, Quantity: 1 << 20}}
	c := clientOf(t, s, nil)
	a := author{t, 1, now.Now()}
	c.state = a.addOnes(a.create(Token{}), maxEntries-1)

	c.do(addN("A", 1))
	c.want(fmt.Sprint("A=", maxEntries))
	c.wantRejected(QuantityExceeded, addN("A", 1))
	c.wantRejected(QuantityExceeded, decrement("A", 1))
	c.do(setN("A", 10000))
	c.do(addN("A", 1))
	c.want("A=10001")
	if n := len(c.read().Line("A").Counter); n != 2 {
		t.Errorf("got %d entries, want 2", n)
	}
}

// Content that a merge took over a limit can still be reduced, changed or kept.
func TestLimitsAfterAMerge(t *testing.T) {
	now := newClock()
	a, b := author{t, 1, now.Now()}, author{t, 2, now.Now()}
	token := NewToken()
	base := a.create(token)
	var left, right []Command
	var leftMeta, rightMeta MetadataPatch
	for i := range 15 {
		left = append(left, addN(fmt.Sprint("L", i), 8), PutCode{fmt.Sprint("L", i)})
		right = append(right, addN(fmt.Sprint("R", i), 8), PutCode{fmt.Sprint("R", i)})
		leftMeta.Edits = append(leftMeta.Edits, MetadataEdit{fmt.Sprint("l", i), new("v")})
		rightMeta.Edits = append(rightMeta.Edits, MetadataEdit{fmt.Sprint("r", i), new("v")})
	}
	for i := range 20 {
		left = append(left, PutCode{fmt.Sprint("LL", i)})
		right = append(right, PutCode{fmt.Sprint("RR", i)})
	}
	left = append(left, addN("X", 8), Update{Metadata: leftMeta}, Describe{bySKU("X"), Details{Metadata: leftMeta}})
	right = append(right, addN("X", 8), Update{Metadata: rightMeta}, Describe{bySKU("X"), Details{Metadata: rightMeta}})
	joined := crdt.Join(a.apply(base, left...), b.apply(base, right...))

	c := clientOf(t, shop{Now: now.Now, Limits: Limits{Lines: 5, Quantity: 10}}, nil)
	c.state = joined
	var v View
	v.Read(c.id, c.read(), c.shop.Limits)
	if len(v.Lines) != 31 || len(v.Warnings) != 5 {
		t.Fatalf("got %d lines and warnings %q, want 31 lines and 5 warnings", len(v.Lines), v.Warnings)
	}
	c.wantRejected(QuantityExceeded, addN("X", 1))
	c.wantRejected(TooManyLines, addN("new", 1))
	c.wantRejected(Invalid, PutCode{"new"})
	c.wantRejected(Invalid, Update{Metadata: MetadataPatch{Edits: []MetadataEdit{{"new", new("v")}}}})
	c.wantRejected(Invalid, Describe{bySKU("X"), Details{Metadata: MetadataPatch{Edits: []MetadataEdit{{"new", new("v")}}}}})

	c.do(decrement("X", 1))
	c.do(addN("L1", 1), setN("R1", 9))
	c.do(PutCode{"L1"}, RemoveCode{"L2"})
	c.do(Update{Note: new(new("x")), Metadata: MetadataPatch{Edits: []MetadataEdit{{"l1", nil}, {"l2", new("w")}}}})
	c.do(Describe{bySKU("X"), Details{Metadata: MetadataPatch{Edits: []MetadataEdit{{"l1", nil}, {"l2", new("w")}}}}})
	c.do(setN("X", 3), addN("X", 1))
	if got := quantityOf(c.read(), "X"); got != 4 {
		t.Errorf("got %d units of X, want 4", got)
	}
}
