package logpos

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartd/cart/store"
	"cartd/internal/testutil/property"
)

// server is a model of a database. Each commit has one entry, whose version is the commit's unique time.
type server struct {
	header  Header
	rows    []Commit // in commit order
	epoch   int64
	txid    int64 // the next one
	running []int64
	now     time.Time
}

func newServer() *server {
	return &server{header: Header{ID: 1}, epoch: 1, txid: 1, now: time.Unix(1e9, 0)}
}

func (s *server) begin() int64 {
	s.running = append(s.running, s.txid)
	s.txid++
	return s.txid - 1
}

func (s *server) abort(txid int64) {
	s.running = slices.DeleteFunc(s.running, func(r int64) bool { return r == txid })
}

func (s *server) commit(txid int64) Commit {
	s.abort(txid)
	s.now = s.now.Add(time.Microsecond)
	s.rows = append(s.rows, Commit{s.epoch, txid, s.now.UnixMicro()})
	return s.rows[len(s.rows)-1]
}

func (s *server) write() Commit { return s.commit(s.begin()) }

func (s *server) restart(epoch int64) { s.epoch, s.running = epoch, nil }

func (s *server) view() View {
	newest := make(map[int64]Commit)
	for _, c := range s.rows {
		if c.Txid > newest[c.Epoch].Txid {
			newest[c.Epoch] = c
		}
	}
	v := View{Epoch: s.epoch, Xmax: s.txid, Running: slices.Clone(s.running)}
	v.Header, _ = DecodeHeader(s.header.Encode())
	v.Newest = slices.SortedFunc(maps.Values(newest), v.compare)
	return v
}

func (s *server) read(after store.LogPosition, limit int) store.LogPage {
	var rows []Row
	for _, c := range s.rows {
		rows = append(rows, Row{c, []store.StoredVersion{{Version: uint64(c.Time)}}})
	}
	page, next := s.view().Read(DecodePosition(after), rows, func(c Commit) bool { return slices.Contains(s.rows, c) }, limit)
	page.Next = next.Encode()
	return page
}

func (s *server) trim(age time.Duration) {
	apply := func(h Header, deleted []Commit) {
		s.header = h
		s.rows = slices.DeleteFunc(s.rows, func(c Commit) bool { return slices.Contains(deleted, Commit{Epoch: c.Epoch, Txid: c.Txid}) })
	}
	aboveFloor := func(epoch int64) []Commit {
		rows := slices.DeleteFunc(slices.Clone(s.rows), func(c Commit) bool { return c.Epoch != epoch || c.Txid < s.header.Floor(epoch).Next })
		slices.SortFunc(rows, View{}.compare)
		return rows
	}
	v := s.view()
	for _, newest := range v.Newest {
		apply(v.Trim(newest.Epoch, aboveFloor(newest.Epoch), s.now, age))
		v.Header = s.header
	}
	if h, deleted, due := v.Retire(s.header.ID+1, func(c Commit) bool { return len(aboveFloor(c.Epoch)) == 1 }, s.now, age); due {
		apply(h, deleted)
	}
}

// wantPage reads a page that must have exactly the given commits, and returns the next position.
func (s *server) wantPage(t *testing.T, after store.LogPosition, want ...Commit) store.LogPosition {
	t.Helper()
	page := s.read(after, 1000)
	if page.Gap || page.Rewound || page.More ||
		!slices.EqualFunc(page.Changes, want, func(v store.StoredVersion, c Commit) bool { return v.Version == uint64(c.Time) }) {
		t.Fatalf("got %+v, want %v", page, want)
	}
	return page.Next
}

// TestAnyHistory checks that a reader gets every commit exactly once, unless it is told of a gap or the commit is lost,
// and that only a trim causes a gap.
func TestAnyHistory(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		s := newServer()
		at := s.read(nil, 1).Next
		unread, epochs := make(map[uint64]bool), []int64{s.epoch}
		var trimmed bool
		var durable int // the number of rows that every standby has
		var lastRead uint64
		var lastReadLost bool
		newEpoch := func(t *rapid.T) {
			s.restart(rapid.Int64().Filter(func(e int64) bool { return !slices.Contains(epochs, e) }).Draw(t, "epoch"))
			epochs = append(epochs, s.epoch)
		}
		anyRunning := func(t *rapid.T) int64 {
			if len(s.running) == 0 {
				t.Skip()
			}
			return rapid.SampledFrom(s.running).Draw(t, "txid")
		}
		read := func(limit int) (more bool) {
			page := s.read(at, limit)
			if page.Gap && !trimmed || !page.Gap && lastReadLost && !page.Rewound {
				t.Fatalf("got %+v; trimmed: %v, lost the last commit that was read: %v", page, trimmed, lastReadLost)
			}
			if page.Gap {
				clear(unread)
				lastRead = 0
			}
			for _, v := range page.Changes {
				if !unread[v.Version] {
					t.Fatalf("got %d again", v.Version)
				}
				delete(unread, v.Version)
				lastRead = v.Version
			}
			if !page.More && len(unread) > 0 {
				t.Fatalf("skipped %v", unread)
			}
			at, trimmed, lastReadLost = page.Next, false, false
			return page.More
		}
		t.Repeat(map[string]func(*rapid.T){
			"begin":   func(*rapid.T) { s.begin() },
			"abort":   func(t *rapid.T) { s.abort(anyRunning(t)) },
			"commit":  func(t *rapid.T) { unread[uint64(s.commit(anyRunning(t)).Time)] = true },
			"write":   func(*rapid.T) { unread[uint64(s.write().Time)] = true },
			"read":    func(t *rapid.T) { read(rapid.IntRange(1, 3).Draw(t, "limit")) },
			"restart": newEpoch,
			"trim": func(t *rapid.T) {
				s.trim(time.Duration(rapid.IntRange(0, 3).Draw(t, "age")) * time.Microsecond)
				trimmed, durable, lastRead = true, len(s.rows), 0
			},
			"failover": func(t *rapid.T) {
				kept := rapid.IntRange(durable, len(s.rows)).Draw(t, "kept")
				for _, c := range s.rows[kept:] {
					delete(unread, uint64(c.Time))
					lastReadLost = lastReadLost || uint64(c.Time) == lastRead
				}
				s.rows, s.txid = s.rows[:kept], 1
				newEpoch(t)
			},
		})
		for more := true; more; {
			more = read(2)
		}
	})
}

// TestLongTransaction checks that a transaction which outlasts the log's age neither causes a gap nor is skipped.
func TestLongTransaction(t *testing.T) {
	s := newServer()
	foreign, ours := s.begin(), s.begin()
	at := s.read(nil, 1).Next
	for range 3 * maxRecent {
		at = s.wantPage(t, at, s.write())
		s.trim(0)
	}
	if len(s.rows) != 1 {
		t.Errorf("%d rows are left, want 1", len(s.rows))
	}
	at = s.wantPage(t, at, s.write())
	s.abort(foreign)
	late := s.commit(ours)
	s.trim(0)
	s.wantPage(t, at, late)
}

// TestTooManyRunning checks that a position stays bounded, and repeats rows instead of skipping any.
func TestTooManyRunning(t *testing.T) {
	s := newServer()
	at := s.read(nil, 1).Next
	var last int64
	for range 20 * maxPending {
		last = s.begin()
	}
	first := s.write()
	at = s.wantPage(t, at, first)
	if len(at) > store.MaxLogPosition/4 {
		t.Errorf("the position has %d bytes", len(at))
	}
	late := s.commit(last)
	s.running = nil
	s.wantPage(t, s.wantPage(t, at, first, late))
}

// TestManyRestarts checks that ended epochs do not accumulate, and that only a reader which missed some gets a gap.
func TestManyRestarts(t *testing.T) {
	for name, between := range map[string]time.Duration{"over years": 24 * time.Hour, "crash loop": time.Second} {
		t.Run(name, func(t *testing.T) {
			s := newServer()
			start := s.read(nil, 1).Next
			at := start
			for epoch := range int64(maxEpochs + 20) {
				s.restart(math.MaxInt64 - epoch)
				at = s.wantPage(t, at, s.write())
				s.now = s.now.Add(between)
				s.trim(time.Hour)
			}
			s.wantPage(t, at)
			if n := len(s.view().epochs()); n > 20 {
				t.Errorf("%d epochs are left", n)
			}
			if page := s.read(start, 1); !page.Gap {
				t.Errorf("got %+v, want a gap", page)
			}
		})
	}
}

func TestGaps(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(s *server, at store.LogPosition) store.LogPosition
		rewound bool
	}{
		"another log":     {change: func(s *server, at store.LogPosition) store.LogPosition { s.header.ID++; return at }},
		"txids went back": {change: func(s *server, at store.LogPosition) store.LogPosition { s.rows, s.txid = nil, 1; return at }},
		"txids were reused": {rewound: true, change: func(s *server, at store.LogPosition) store.LogPosition {
			s.rows, s.txid = nil, 1
			s.write()
			s.write()
			return at
		}},
		"a later dump replaced an earlier one": {change: func(s *server, at store.LogPosition) store.LogPosition {
			later := slices.Clone(s.rows)
			s.rows = s.rows[:1]
			s.restart(2)
			at = s.read(at, 1).Next
			s.rows = later
			s.restart(3)
			return at
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := newServer()
			s.write()
			s.write()
			page := s.read(test.change(s, s.read(nil, 1).Next), 1)
			if !page.Gap || page.Rewound != test.rewound {
				t.Fatalf("got %+v", page)
			}
			s.wantPage(t, page.Next, s.write())
		})
	}
}

// TestWrongClock checks that a row from the future does not block trimming.
func TestWrongClock(t *testing.T) {
	s := newServer()
	s.now = s.now.AddDate(10, 0, 0)
	s.write()
	s.now = s.now.AddDate(-10, 0, 0)
	want := []Commit{s.write(), s.write()}
	s.trim(time.Hour)
	if !slices.Equal(s.rows, want) {
		t.Errorf("got %v, want %v", s.rows, want)
	}
}

// FuzzPosition checks that any input leads to a valid position, from which the log continues.
func FuzzPosition(f *testing.F) {
	setUp := func() *server {
		s := newServer()
		s.write()
		s.restart(-5)
		s.begin()
		s.write()
		s.write()
		s.trim(0)
		return s
	}
	valid := []byte(setUp().read(nil, 1).Next)
	f.Add(valid)
	f.Add(setUp().header.Encode())
	for i := range valid {
		f.Add(valid[:i])
		f.Add(slices.Concat(valid[:i], binary.AppendUvarint(nil, math.MaxInt64), valid[i+1:]))
		f.Add(slices.Concat(valid[:i], []byte{valid[i] + 1}, valid[i+1:]))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, ok := DecodeHeader(b); ok {
			if again, _ := DecodeHeader(h.Encode()); !reflect.DeepEqual(again, h) {
				t.Fatalf("got %+v, want %+v", again, h)
			}
		}
		s := setUp()
		next := s.read(b, 1000).Next
		if !bytes.Equal(DecodePosition(next).Encode(), next) {
			t.Fatalf("cannot decode %x", next)
		}
		s.wantPage(t, next, s.write())
	})
}

// TestTrimDoesNotHideALostCommit checks a commit that a failover lost, and whose txid is below the floor by the next read.
func TestTrimDoesNotHideALostCommit(t *testing.T) {
	s := newServer()
	at := s.read(nil, 1).Next
	late := s.begin()
	at = s.wantPage(t, at, s.write(), s.write(), s.commit(late))
	s.rows = s.rows[:2]
	s.restart(2)
	s.trim(0)
	page := s.read(at, 1)
	if !page.Rewound || page.Gap {
		t.Fatalf("got %+v, want a rewound log without a gap", page)
	}
	s.wantPage(t, page.Next, s.write())
}
