package pull

import (
	"errors"
	"log/slog"
	"reflect"
	"testing"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

var (
	everything = versionsRequest{last: rules.LastID, limit: 2}
	twoCarts   = []store.StoredVersion{{ID: rules.ID{1}, Version: 1 << 63}, {ID: rules.ID{2}, Version: 2}}

	requests = []request{
		changesRequest{store.LogPosition("position"), maxRows},
		everything,
		statesRequest{maxStatesBytes, []cartVector{{rules.ID{1}, encodeVector(crdt.VV{{Replica: 1, Seq: 2}})}}},
	}
)

// Nodes of different releases exchange these bytes, and share the bookmarks.
func TestFormats(t *testing.T) {
	const zeros = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	const version = "\x02" + zeros + "\x00\x00\x00\x00\x00\x00\x00\x02"
	for want, got := range map[string][]byte{
		"\x01\x01\xc4\x01p\x05": changesRequest{[]byte("p"), 5}.encode(),
		"\x01\x02\xc4\x10\x01" + zeros + "\xc4\x10\x02" + zeros + "\x05": versionsRequest{rules.ID{1}, rules.ID{2}, 5}.encode(),
		"\x01\x03\x05\x91\x01" + zeros + "\xc4\x01v":                     statesRequest{5, []cartVector{{rules.ID{1}, []byte("v")}}}.encode(),
		"\x01\x01\xc4\x01p\xc3\xc2\x91" + version:                        encodeChanges(store.LogPage{Next: []byte("p"), More: true, Changes: twoCarts[1:]}),
		"\x01\x02\x91" + version:                                         encodeVersions(twoCarts[1:]),
		"\x01\x03\x92\xc4\x00\xc4\x01s":                                  encodeStates([][]byte{nil, []byte("s")}),
		"\x01\xc4\x01p\xc3\xc4\x10\x01" + zeros + "\x10":                 progress{[]byte("p"), true, rules.ID{1}, 16, slotSet{}}.encode(),
	} {
		if string(got) != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestRequestsRoundTrip(t *testing.T) {
	for _, q := range requests {
		if got, err := decodeRequest(q.encode()); err != nil || !reflect.DeepEqual(got, q) {
			t.Errorf("got %+v and %v, want %+v", got, err, q)
		}
	}
}

func TestInvalidRequests(t *testing.T) {
	server := Server{newStore(), func(*crdt.State) bool { return false }, slog.New(slog.DiscardHandler)}
	for name, b := range map[string][]byte{
		"empty":          nil,
		"later version":  append([]byte{messageVersion + 1}, everything.encode()[1:]...),
		"unknown kind":   header(9),
		"trailing bytes": append(everything.encode(), 0),
		"no rows":        changesRequest{}.encode(),
		"too many rows":  versionsRequest{limit: maxRows + 1}.encode(),
		"long position":  changesRequest{make([]byte, store.MaxLogPosition+1), 1}.encode(),
		"no carts":       statesRequest{maxBytes: 1}.encode(),
		"too many carts": statesRequest{1, make([]cartVector, maxStates+1)}.encode(),
		"too many bytes": statesRequest{maxStatesBytes + 1, make([]cartVector, 1)}.encode(),
		"bad vector":     statesRequest{1, []cartVector{{vector: []byte("v")}}}.encode(),
	} {
		if _, err := server.Answer(t.Context(), b); !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// Each of these would make the puller skip carts or loop forever.
func TestInvalidResponses(t *testing.T) {
	errorOf := func(_ any, err error) error { return err }
	for name, err := range map[string]error{
		"wrong kind":        errorOf(decodeStates(encodeVersions(nil), 1)),
		"no position":       errorOf(decodeChanges(encodeChanges(store.LogPage{}))),
		"too many versions": errorOf(decodeVersions(encodeVersions(twoCarts), versionsRequest{last: rules.LastID, limit: 1})),
		"unsorted":          errorOf(decodeVersions(encodeVersions([]store.StoredVersion{twoCarts[1], twoCarts[0]}), everything)),
		"before the range":  errorOf(decodeVersions(encodeVersions(twoCarts), versionsRequest{rules.ID{1}, rules.LastID, 2})),
		"after the range":   errorOf(decodeVersions(encodeVersions(twoCarts), versionsRequest{last: rules.ID{1}, limit: 2})),
		"no states":         errorOf(decodeStates(encodeStates(nil), 1)),
		"too many states":   errorOf(decodeStates(encodeStates(make([][]byte, 2)), 1)),
	} {
		if !errors.Is(err, ErrMalformed) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestUnreadableBookmarkMeansNoProgress(t *testing.T) {
	valid := progress{position: []byte("p"), compared: 5}.encode()
	for _, b := range [][]byte{
		valid[:len(valid)-1],
		append([]byte{bookmarkVersion + 1}, valid[1:]...),
		progress{position: []byte("p"), compared: 5000}.encode(),
	} {
		if p := decodeProgress(b); !reflect.DeepEqual(p, progress{}) {
			t.Errorf("%q decodes as %+v", b, p)
		}
	}
}

func FuzzDecode(f *testing.F) {
	for _, q := range requests {
		f.Add(q.encode())
	}
	f.Add(encodeChanges(store.LogPage{Next: []byte("p"), Changes: twoCarts}))
	f.Add(encodeVersions(twoCarts))
	f.Add(encodeStates([][]byte{nil, []byte("s")}))
	f.Add(progress{[]byte("p"), true, rules.ID{1}, 16, slotSet{}}.encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		roundTrip := func(got any, err error, want any) {
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%+v became %+v, %v", want, got, err)
			}
		}
		if q, err := decodeRequest(b); err == nil {
			again, err := decodeRequest(q.encode())
			roundTrip(again, err, q)
		}
		if page, err := decodeChanges(b); err == nil {
			again, err := decodeChanges(encodeChanges(page))
			roundTrip(again, err, page)
		}
		if versions, err := decodeVersions(b, everything); err == nil {
			again, err := decodeVersions(encodeVersions(versions), everything)
			roundTrip(again, err, versions)
		}
		if states, err := decodeStates(b, maxStates); err == nil {
			again, err := decodeStates(encodeStates(states), maxStates)
			roundTrip(again, err, states)
		}
		if p := decodeProgress(b); len(p.position) > 0 {
			roundTrip(decodeProgress(p.encode()), nil, p)
		}
	})
}
