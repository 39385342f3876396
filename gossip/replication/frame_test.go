package replication

import (
	"bytes"
	"encoding/binary"
	"errors"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"cartd/internal/base/pack"
	"cartd/internal/base/slots"
	"cartd/internal/testutil/property"

	"pgregory.net/rapid"
)

// decodeFrame decodes the header and items of a frame.
func decodeFrame(b []byte) (h header, items []item, err error) {
	r := newReader(b)
	r.header(&h)
	for r.Err() == nil && len(r.Rest()) > 0 {
		var it item
		r.item(&it)
		if r.Err() == nil {
			items = append(items, it)
		}
	}
	return h, items, r.Err()
}

func encodeFrame(h header, items []item) []byte {
	b := appendHeader(nil, &h)
	for i := range items {
		b = appendItem(b, &items[i])
	}
	return b
}

var someSlots = slotSet{0: 1, 63: 1 << 63}

// oneOfEach returns at least one item of each kind.
func oneOfEach() []item {
	id := cartID(1)
	return []item{
		{kind: kindDelta, id: id, body: []byte("delta")},
		{kind: kindState, id: id, body: bytes.Repeat([]byte("state"), 100)},
		{kind: kindWatermark, id: id, body: []byte{}},
		{kind: kindPart, id: id, n: maxPiece + 5, m: maxPiece, body: []byte("parts")},
		{kind: kindFetch, id: id, n: 1 << 40},
		{kind: kindFetched, id: id, n: 300, m: 1, body: []byte("payload")},
		{kind: kindFetched, id: id, n: 300, body: []byte{}},
		{kind: kindRoot, n: 1, m: 1<<64 - 1, body: encodeSlots(&allSlots, &slotSet{}, &slotSet{})},
		{kind: kindEqual, n: 127},
		{kind: kindLater, n: 128},
		{kind: kindRoot, n: 1, m: 2, body: encodeSlots(&someSlots, &slotSet{1: 1}, &slotSet{1: 1, 2: 5})},
		{kind: kindDigests, n: 1, body: encodeDigests(new([Slots]uint64), &allSlots, &slotSet{})},
		{kind: kindDigests, n: 1, body: encodeDigests(new([Slots]uint64), &someSlots, &slotSet{1: 1})},
		{kind: kindListing, id: slots.First(7), n: 1, m: 1, body: encodeListing([]Version{{slots.First(7), 1}, {successor(slots.First(7)), 2}})},
		{kind: kindListing, id: slots.First(7), n: 1, m: listingMore | listingPushOnly, body: encodeListing([]Version{{slots.First(7), 1}})},
		{kind: kindListed, id: id, n: 1, m: listedMore | listedFailed},
		{kind: kindVector, id: id, body: []byte("vector")},
		{kind: kindPull, id: id},
		{kind: kindFinish, n: 1, m: 1},
		{kind: kindFinished, n: 1},
		someRoster.item(),
		(&advert{region: "us"}).item(),
		(&advert{region: "us", bulletin: bulletin{true, []Announcement{{Topic: "key", Value: "\xff", Node: "a", Nodes: 2}}}}).item(),
		someEnvelope.wrap(),
		(&envelope{to: 1, process: 9, from: 2, origin: 3, item: item{kind: kindRoot, n: 1, m: 2, body: encodeSlots(&allSlots, &slotSet{}, &slotSet{})}}).wrap(),
		{kind: kindReceipt, n: 1, m: 1},
		{kind: kindCongestion, n: 7},
		{kind: kindUnsavedRoot, n: 1, m: 2, body: encodeSlots(&someSlots, &slotSet{1: 1}, &slotSet{})},
		{kind: kindQuery, n: 1, body: []byte("request")},
		{kind: kindAnswer, n: 1, m: 1, body: []byte("response")},
		{kind: kindLoad, id: [16]byte{1}, n: 1},
		{kind: kindClaim, body: allSlots.append(nil)},
	}
}

var (
	someRoster = advert{region: "us", losses: 7, roster: roster{3, []rosterSite{
		{hash: 1 << 60, zone: "a", start: 1 << 63}, {hash: 5}, {zone: "b", start: 6},
	}}}
	someEnvelope = envelope{
		to: 1 << 63, from: 1 << 62, origin: 1<<64 - 1, receipt: 300, durable: true,
		item: item{kind: kindDelta, id: cartID(1), body: []byte("delta")},
	}
)

func testFrame() (header, []item) {
	return header{
		seq: 1 << 20, ack: 7, acked: 1 << 33, clock: 1_700_000_000_000, echo: 5,
		rejections: []rejection{{seq: 6, index: 0, needsState: true}, {seq: 6, index: maxItems - 1}, {seq: 7, index: 3}},
		draining:   true, uptime: 1 << 40, clockStepped: true,
	}, oneOfEach()
}

func TestFrameRoundTrip(t *testing.T) {
	h, items := testFrame()
	kindsSeen := map[kind]bool{}
	for _, it := range items {
		kindsSeen[it.kind] = true
	}
	if len(kindsSeen) != int(kinds)-1 {
		t.Errorf("%d of %d kinds are tested", len(kindsSeen), kinds-1)
	}
	gotH, got, err := decodeFrame(encodeFrame(h, items))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(gotH, h) {
		t.Errorf("got %+v, want %+v", gotH, h)
	}
	for i := range items {
		if got[i].body == nil { // this kind has no body
			got[i].body = items[i].body
		}
		if !reflect.DeepEqual(got[i], items[i]) {
			t.Errorf("got %+v, want %+v", got[i], items[i])
		}
	}
}

func TestSizeOfAFrameOfOneDelta(t *testing.T) {
	delta := item{kind: kindDelta, id: cartID(1), body: make([]byte, 41)}
	if n := len(delta.encode()); n != 1+2+16+2+41 {
		t.Errorf("41-byte delta: got %d encoded bytes, want 62", n)
	}
	if n := len(encodeFrame(header{seq: 100, ack: 100, acked: 100}, nil)); n != 7 {
		t.Errorf("header: got %d bytes, want 7", n)
	}
	for _, it := range oneOfEach() {
		if n := len(it.encode()); n > itemOverhead+len(it.body) {
			t.Errorf("kind %d has %d bytes of overhead, more than itemOverhead", it.kind, n-len(it.body))
		}
	}
}

func TestTruncatedFrame(t *testing.T) {
	h, items := testFrame()
	for i := range items {
		frame := encodeFrame(h, items[i:i+1])
		for n := range frame {
			if n > 200 && n%97 != 0 {
				continue // sample the offsets within a long body
			}
			if _, _, err := decodeFrame(frame[:n]); !errors.Is(err, ErrMalformed) {
				t.Fatalf("kind %d, %d of %d bytes: got %v, want ErrMalformed", items[i].kind, n, len(frame), err)
			}
		}
	}
}

func TestMalformedFrames(t *testing.T) {
	id := cartID(1)
	ordered := encodeListing([]Version{{slots.First(7), 1}, {successor(slots.First(7)), 2}})
	many := make([]rejection, maxRejections+1)
	for i := range many {
		many[i] = rejection{seq: uint64(i + 1)}
	}
	tests := []struct {
		name  string
		h     header
		items []item
	}{
		{"items without a number", header{}, []item{{kind: kindPull, id: id}}},
		{"a number without items", header{seq: 1}, nil},
		{"duplicate rejection", header{ack: 1, rejections: []rejection{{seq: 1}, {seq: 1}}}, nil},
		{"rejections out of order", header{ack: 2, rejections: []rejection{{seq: 2}, {seq: 1}}}, nil},
		{"rejection in an unacknowledged frame", header{ack: 1, rejections: []rejection{{seq: 2}}}, nil},
		{"rejection in frame 0", header{ack: 1, rejections: []rejection{{seq: 0}}}, nil},
		{"rejection index too large", header{ack: 1, rejections: []rejection{{seq: 1, index: maxItems}}}, nil},
		{"too many rejections", header{ack: 1 << 20, rejections: many}, nil},
		{"empty part", header{seq: 1}, []item{{kind: kindPart, n: maxPiece + 1}}},
		{"part of an item too small to split", header{seq: 1}, []item{{kind: kindPart, n: 2, body: []byte("x")}}},
		{"part of an oversized item", header{seq: 1}, []item{{kind: kindPart, n: maxItem + 1, body: []byte("x")}}},
		{"a part beyond the end", header{seq: 1}, []item{{kind: kindPart, n: maxPiece + 1, m: maxPiece + 1, body: []byte("x")}}},
		{"part offset overflows", header{seq: 1}, []item{{kind: kindPart, n: maxPiece + 1, m: 1<<64 - 1, body: []byte("x")}}},
		{"not-found response with a payload", header{seq: 1}, []item{{kind: kindFetched, body: []byte("x")}}},
		{"no sets of slots", header{seq: 1}, []item{{kind: kindRoot}}},
		{"too few sets of slots", header{seq: 1}, []item{{kind: kindRoot, body: (&slotSet{}).append(someSlots.append(nil))}}},
		{"more than three sets of slots", header{seq: 1}, []item{{kind: kindRoot, body: (&slotSet{}).append(encodeSlots(&someSlots, &slotSet{}, &slotSet{}))}}},
		{"three sets without a slot", header{seq: 1}, []item{{kind: kindRoot, body: encodeSlots(&slotSet{}, &slotSet{}, &slotSet{})}}},
		{"more slots than there are", header{seq: 1}, []item{{kind: kindRoot, body: pack.AppendUint(nil, Slots+1)}}},
		{"a slot beyond the last one", header{seq: 1}, []item{{kind: kindRoot, body: []byte{1, 0x10, 0, 0, 0}}}},
		{"slots out of order", header{seq: 1}, []item{{kind: kindRoot, body: []byte{2, 0, 2, 0, 1, 0, 0}}}},
		{"a slot twice", header{seq: 1}, []item{{kind: kindRoot, body: []byte{2, 0, 2, 0, 2, 0, 0}}}},
		{"fewer slots than the count", header{seq: 1}, []item{{kind: kindRoot, body: append(pack.AppendUint(nil, bitmapThreshold), make([]byte, slotsSize+2)...)}}},
		{"a slot in both sets", header{seq: 1}, []item{{kind: kindRoot, body: encodeSlots(&someSlots, &slotSet{0: 3}, &slotSet{})}}},
		{"a slot both shared and unindexed", header{seq: 1}, []item{{kind: kindRoot, body: encodeSlots(&someSlots, &slotSet{}, &slotSet{0: 3})}}},
		{"digests of one set of slots", header{seq: 1}, []item{{kind: kindDigests, body: someSlots.append(nil)}}},
		{"too few digests", header{seq: 1}, []item{{kind: kindDigests, body: (&slotSet{}).append(someSlots.append(nil))}}},
		{"too many digests", header{seq: 1}, []item{{kind: kindDigests, body: append(encodeDigests(new([Slots]uint64), &someSlots, &slotSet{}), make([]byte, digestSize)...)}}},
		{"truncated listing entry", header{seq: 1}, []item{{kind: kindListing, id: slots.First(7), body: ordered[:listingSize+1]}}},
		{"listed twice", header{seq: 1}, []item{{kind: kindListing, id: slots.First(7), body: append(ordered[:listingSize:listingSize], ordered...)}}},
		{"listed id before the start", header{seq: 1}, []item{{kind: kindListing, id: successor(slots.First(7)), body: ordered}}},
		{"listed id in another slot", header{seq: 1}, []item{{kind: kindListing, id: slots.First(6), body: ordered}}},
		{"an unknown flag of a listing", header{seq: 1}, []item{{kind: kindListing, id: slots.First(7), m: 8}}},
		{"empty listing with listingMore", header{seq: 1}, []item{{kind: kindListing, id: slots.First(7), m: 1}}},
		{"unknown flag in a listing response", header{seq: 1}, []item{{kind: kindListed, m: 4}}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if h, items, err := decodeFrame(encodeFrame(test.h, test.items)); !errors.Is(err, ErrMalformed) {
				t.Errorf("got %v, want ErrMalformed; decoded %+v %+v", err, h, items)
			}
		})
	}
}

// The decoder must not allocate memory for a declared length that exceeds the input.
func TestAnnouncedLengths(t *testing.T) {
	header := appendHeader(nil, &header{seq: 1})
	id := cartID(1)
	delta := append(pack.AppendBytes([]byte{byte(kindDelta)}, id[:]), 0xc6) // MessagePack bin 32
	tests := map[string][]byte{
		"a body of 4 GiB":                append(bytes.Clone(header), binary.BigEndian.AppendUint32(bytes.Clone(delta), 1<<32-1)...),
		"a body of 16 MiB":               append(bytes.Clone(header), binary.BigEndian.AppendUint32(bytes.Clone(delta), 16<<20)...),
		"4 billion rejections":           {1, 1, 0, 0, 0, 0xdd, 0xff, 0xff, 0xff, 0xff},
		"a body shorter than its length": append(bytes.Clone(header), append(bytes.Clone(delta), 0, 0, 0, 2, 'x')...),
	}
	for name, frame := range tests {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, _, err := decodeFrame(frame)
		runtime.ReadMemStats(&after)
		if !errors.Is(err, ErrMalformed) || strings.Contains(err.Error(), "kind") {
			t.Errorf("%s: %v", name, err)
		}
		if allocated := after.TotalAlloc - before.TotalAlloc; allocated > 1<<20 {
			t.Errorf("%s: %d bytes allocated", name, allocated)
		}
	}
}

func TestParts(t *testing.T) {
	whole := item{kind: kindState, id: cartID(1), body: make([]byte, 3*maxPiece)}
	encoded := whole.encode()
	var pieces []item
	parts(whole.id, encoded, func(part []byte, last bool) {
		if len(part) > maxPiece+itemOverhead {
			t.Errorf("part is too large: %d bytes", len(part))
		}
		r := newReader(part)
		var it item
		r.item(&it)
		if r.Err() != nil {
			t.Fatal(r.Err())
		}
		pieces = append(pieces, it)
		expect(t, "last", last, len(pieces) == 4)
	})
	tests := []struct {
		name  string
		order []int
		whole bool
	}{
		{"in order", []int{0, 1, 2, 3}, true},
		{"restarted", []int{0, 1, 0, 1, 2, 3}, true},
		{"one is missing", []int{0, 1, 3}, false},
		{"the first is missing", []int{1, 2, 3}, false},
		{"one is duplicated", []int{0, 1, 1, 2, 3}, false},
		{"the last is duplicated", []int{0, 1, 2, 3, 3}, false},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			var a assembly
			for i, n := range test.order {
				got, last, complete := a.add(&pieces[n])
				expect(t, "last", last, n == 3)
				if i < len(test.order)-1 {
					continue
				}
				expect(t, "whole", complete, test.whole)
				if complete && !bytes.Equal(got, encoded) {
					t.Error("reassembled item differs from the original")
				}
			}
		})
	}
}

func FuzzFrame(f *testing.F) {
	h, items := testFrame()
	items = slices.DeleteFunc(items, func(it item) bool { return len(it.body) > 1000 }) // large seeds are slow to minimize
	f.Add(encodeFrame(h, items))
	f.Add(encodeFrame(header{ack: 3}, nil))
	for i := range items {
		f.Add(encodeFrame(header{seq: 1}, items[i:i+1]))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		h, items, err := decodeFrame(b)
		size := 0
		for _, it := range items {
			size += len(it.body)
		}
		if size > len(b) {
			t.Fatalf("%d bytes of bodies in %d bytes", size, len(b))
		}
		if n := cap(h.rejections); n > len(b)+8 {
			t.Fatalf("allocated %d rejections for %d bytes of input", n, len(b))
		}
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		again := encodeFrame(h, items)
		if len(again) > len(b) {
			t.Fatalf("%d bytes became %d", len(b), len(again))
		}
		h2, items2, err := decodeFrame(again)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(encodeFrame(h2, items2), again) || len(items2) != len(items) {
			t.Fatalf("%x became %x", again, encodeFrame(h2, items2))
		}
	})
}

// Envelopes and adverts survive encoding and decoding unchanged.
func TestEnvelopesRoundTrip(t *testing.T) {
	it := someEnvelope.wrap()
	if x, err := decodeEnvelope(&it); err != nil || !reflect.DeepEqual(x, someEnvelope) {
		t.Errorf("got %+v, %v, want %+v", x, err, someEnvelope)
	}
	it = someRoster.item()
	if w, err := decodeAdvert(&it); err != nil || !reflect.DeepEqual(w, someRoster) {
		t.Errorf("got %+v, %v, want %+v", w, err, someRoster)
	}
	delta := item{kind: kindDelta, id: cartID(1), body: make([]byte, 64)}
	x := envelope{to: 1 << 63, from: 1 << 62, origin: 1 << 61, item: delta}
	if more := len(x.encode()) - len(delta.encode()); more > 42 {
		t.Errorf("envelope adds %d bytes to a change, want at most 42", more)
	}
}

func FuzzEnvelope(f *testing.F) {
	for _, it := range oneOfEach() {
		if it.kind == kindEnvelope {
			f.Add(it.id[:], it.n, it.m, it.body)
		}
	}
	f.Fuzz(func(t *testing.T, id []byte, n, m uint64, b []byte) {
		it := item{kind: kindEnvelope, n: n, m: m, body: b}
		copy(it.id[:], id)
		x, err := decodeEnvelope(&it)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		again := x.wrap()
		if y, err := decodeEnvelope(&again); err != nil || len(again.body) > len(b) || !bytes.Equal(y.encode(), x.encode()) {
			t.Fatalf("%+v became %+v, %v", x, y, err)
		}
	})
}

func FuzzRegion(f *testing.F) {
	for _, it := range oneOfEach() {
		if it.kind == kindAdvert {
			f.Add(it.m, it.body)
		}
	}
	f.Fuzz(func(t *testing.T, m uint64, b []byte) {
		w, err := decodeAdvert(&item{kind: kindAdvert, m: m, body: b})
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatal(err)
			}
			return
		}
		if n := cap(w.roster.sites); n > len(b)/minRosterSite || n > maxSites {
			t.Fatalf("allocated %d sites for %d bytes of input", n, len(b))
		}
		again := w.item()
		if v, err := decodeAdvert(&again); err != nil || len(again.body) > len(b) || !reflect.DeepEqual(v, w) {
			t.Fatalf("%+v became %+v, %v", w, v, err)
		}
	})
}

// No frame from a remote bridge makes the Core panic.
func FuzzReceiveFromRemoteBridge(f *testing.F) {
	h := header{seq: 1}
	for _, it := range oneOfEach() {
		f.Add(encodeFrame(h, []item{it}))
	}
	for _, inner := range oneOfEach() {
		if inner.kind.relayable() && len(inner.body) < 1000 {
			x := envelope{to: regionHash("eu"), process: 1, from: regionHash("us"), origin: 2, receipt: 1, item: inner}
			f.Add(encodeFrame(h, []item{(&advert{region: "us", roster: roster{1, []rosterSite{{hash: 5, start: 2}}}}).item(), x.wrap()}))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		s := newTestCluster(t, 0)
		a, peer := s.add(memberIn("eu", 1)), s.add(memberIn("us", 2))
		a.SetBridges(true, []Member{peer.self})
		if err := a.Up(peer.self, MaxWire); err != nil {
			t.Fatal(err)
		}
		a.carts.tolerant = true
		if err := a.Receive(peer.start, b); err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		for range 1000 {
			if !a.work() && !a.write() {
				break
			}
		}
	})
}

// No frame from a peer makes the Core panic.
func FuzzReceive(f *testing.F) {
	h, items := testFrame()
	h.seq, h.ack, h.rejections = 1, 0, nil
	items = slices.DeleteFunc(items, func(it item) bool { return len(it.body) > 1000 })
	f.Add(encodeFrame(h, items))
	f.Fuzz(func(t *testing.T, b []byte) {
		s := newTestCluster(t, 2)
		a, peer := s.nodes[0], s.nodes[1]
		if err := a.Up(peer.o.Self, MaxWire); err != nil {
			t.Fatal(err)
		}
		a.carts.tolerant = true
		if err := a.Receive(peer.start, b); err != nil && !errors.Is(err, ErrMalformed) {
			t.Fatal(err)
		}
		for range 1000 { // run the jobs and build responses, which are never delivered
			if !a.work() && !a.write() {
				break
			}
		}
	})
}

// The frames that an outbox builds are within the limits that the decoder enforces.
func TestFramesAreWithinBounds(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		o := outbox{limit: defaultMaxOutbox}
		sizes := rapid.SliceOfN(rapid.SampledFrom([]int{0, 40, 1 << 10, 60 << 10, 190 << 10, 600 << 10}), 1, 40).Draw(r, "sizes")
		n := 0
		for i, size := range sizes {
			it := item{kind: kindDelta, id: cartID(i), body: make([]byte, size)}
			if encoded := it.encode(); len(encoded) > maxPiece {
				o.pushParts(entry{encoded: encoded}, o.due)
				n += 1 + len(encoded)/maxPiece
			} else {
				o.push(entry{encoded: encoded}, o.due)
				n++
			}
		}
		h := header{ack: 1 << 63, rejections: make([]rejection, maxRejections)}
		for i := range h.rejections {
			h.rejections[i] = rejection{seq: 1<<62 + uint64(i), index: i}
		}
		for o.waiting() > 0 {
			h.seq = o.seq + 1
			frame := o.fill(appendHeader(nil, &h), o.due)
			if len(frame) > MaxFrame {
				r.Fatalf("frame of %d bytes exceeds MaxFrame", len(frame))
			}
			_, items, err := decodeFrame(frame)
			if err != nil || len(items) == 0 {
				r.Fatalf("%d items: %v", len(items), err)
			}
			n -= len(items)
			if !o.canSend() && o.sentBytes < o.window() && o.waiting() > 0 {
				r.Fatal("queued items cannot be sent although the window is open")
			}
		}
		if n != 0 {
			r.Fatalf("%d items are missing", n)
		}
	})
}
