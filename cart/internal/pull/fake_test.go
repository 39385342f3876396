package pull

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/internal/sched"
	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// contents is what a backup of a fakeStore holds.
type contents struct {
	carts     map[rules.ID]*crdt.State
	bookmarks map[string][]byte
	identity  uint64
	log       []logEntry
	trimmed   uint64 // the number of the last entry that was trimmed
}

// logEntry has a number that is never reused, not even after a rollback.
type logEntry struct {
	number uint64
	store.StoredVersion
}

func (c contents) clone() contents {
	c.carts, c.bookmarks, c.log = maps.Clone(c.carts), maps.Clone(c.bookmarks), slices.Clone(c.log)
	return c
}

// fakeStore is a region's database. Tests access its fields through locked.
type fakeStore struct {
	mu sync.Mutex
	contents
	sorted  []rules.ID // the keys of carts, if it has the right length
	numbers uint64
	server  int64
	rewinds int64

	down     bool
	rowTime  time.Duration // how long a statement takes per row; it fails after 2 s
	damaged  map[rules.ID]bool
	rejected map[rules.ID]bool

	statements, swaps, timeouts int
}

func newStore() *fakeStore {
	s := &fakeStore{damaged: make(map[rules.ID]bool), rejected: make(map[rules.ID]bool)}
	s.empty()
	return s
}

func (s *fakeStore) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *fakeStore) backup() (c contents) {
	s.locked(func() { c = s.clone() })
	return c
}

// failOver continues from a backup on another server.
func (s *fakeStore) failOver(c contents) {
	s.locked(func() { s.contents, s.sorted, s.server = c.clone(), nil, s.server+1 })
}

// restore continues from a backup on the same server. The nodes notice that.
func (s *fakeStore) restore(c contents) {
	s.locked(func() { s.contents, s.sorted, s.rewinds = c.clone(), nil, s.rewinds+1 })
}

// empty drops everything, without the nodes noticing.
func (s *fakeStore) empty() {
	s.locked(func() {
		s.numbers++
		s.contents, s.sorted = contents{carts: make(map[rules.ID]*crdt.State), bookmarks: make(map[string][]byte), identity: s.numbers}, nil
	})
}

func (s *fakeStore) trim() {
	s.locked(func() {
		if n := len(s.log); n > 0 {
			s.trimmed, s.log = s.log[n-1].number, nil
		}
	})
}

func (s *fakeStore) get(id rules.ID) (state *crdt.State) {
	s.locked(func() { state = s.carts[id] })
	return state
}

func (s *fakeStore) put(id rules.ID, state *crdt.State) { s.locked(func() { s.putLocked(id, state) }) }

func (s *fakeStore) putLocked(id rules.ID, state *crdt.State) {
	if old := s.carts[id]; old != nil && !s.damaged[id] {
		if covers(old, state) {
			return
		}
		state = crdt.Join(old, state)
	}
	delete(s.damaged, id)
	s.carts[id] = state
	s.numbers++
	s.log = append(s.log, logEntry{s.numbers, versionOf(id, state)})
}

func versionOf(id rules.ID, state *crdt.State) store.StoredVersion {
	return store.StoredVersion{ID: id, Version: store.VersionHash(id, state)}
}

func covers(a, b *crdt.State) bool { return a != nil && (a.Erased || !b.Erased && a.VV.Descends(b.VV)) }

// statement runs f as a statement that touches the given number of rows.
func (s *fakeStore) statement(rows int, f func()) error {
	var took time.Duration
	s.locked(func() { took = time.Millisecond + time.Duration(rows)*s.rowTime })
	time.Sleep(min(took, 2*time.Second))
	s.mu.Lock()
	defer s.mu.Unlock()
	s.statements++
	if took > 2*time.Second {
		s.timeouts++
	}
	if s.down || took > 2*time.Second {
		return store.ErrUnavailable
	}
	f()
	return nil
}

// numberLocked returns the number of the last entry that a position covers, and whether the log continues from there.
func (s *fakeStore) numberLocked(p store.LogPosition) (uint64, bool) {
	if len(p) != 16 || binary.BigEndian.Uint64(p) != s.identity {
		return 0, false
	}
	n := binary.BigEndian.Uint64(p[8:])
	return n, n >= s.trimmed
}

func (s *fakeStore) Changes(_ context.Context, after store.LogPosition, limit int) (page store.LogPage, err error) {
	err = s.statement(0, func() {
		n, ok := s.numberLocked(after)
		page.Gap = !ok
		for _, e := range s.log {
			page.More = len(page.Changes) == limit
			if page.More || page.Gap {
				break
			}
			if e.number > n {
				page.Changes, n = append(page.Changes, e.StoredVersion), e.number
			}
		}
		if !page.More {
			n = s.numbers
		}
		slices.Reverse(page.Changes) // a cart's last entry need not be its newest
		page.Next = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, s.identity), n)
	})
	return page, err
}

func (s *fakeStore) Versions(_ context.Context, after, last rules.ID, limit int) (all []store.StoredVersion, err error) {
	err = s.statement(limit, func() {
		if len(s.sorted) != len(s.carts) {
			s.sorted = slices.SortedFunc(maps.Keys(s.carts), compareIDs)
		}
		for _, id := range s.sorted {
			if len(all) < limit && compareIDs(id, after) > 0 && compareIDs(id, last) <= 0 {
				all = append(all, versionOf(id, s.carts[id]))
			}
		}
	})
	return all, err
}

func (s *fakeStore) VersionsOf(_ context.Context, ids []rules.ID) (all []store.StoredVersion, err error) {
	err = s.statement(len(ids), func() {
		for _, id := range ids {
			if state := s.carts[id]; state != nil {
				all = append(all, versionOf(id, state))
			}
		}
	})
	return all, err
}

func (s *fakeStore) States(_ context.Context, ids []rules.ID, maxBytes int) (all []*crdt.State, err error) {
	err = s.statement(len(ids), func() {
		for _, id := range ids {
			state := s.carts[id]
			if state == nil || s.damaged[id] {
				all = append(all, nil)
				continue
			}
			all = append(all, state)
			maxBytes -= len(crdt.AppendState(nil, state))
			if maxBytes <= 0 {
				break
			}
		}
	})
	return all, err
}

func (s *fakeStore) Bookmark(_ context.Context, name string) (b store.Bookmark, err error) {
	err = s.statement(0, func() { b = store.Bookmark{Name: name, Value: s.bookmarks[name], Server: s.server} })
	return b, err
}

func (s *fakeStore) SwapBookmark(_ context.Context, old store.Bookmark, value []byte) (next store.Bookmark, swapped bool, err error) {
	var rewinds int64
	s.locked(func() { rewinds = s.rewinds })
	err = s.statement(0, func() {
		s.swaps++
		// A restore cannot both begin and end during a statement.
		swapped = old.Server == s.server && rewinds == s.rewinds && slices.Equal(old.Value, s.bookmarks[old.Name])
		if swapped {
			s.bookmarks[old.Name], next = value, store.Bookmark{Name: old.Name, Value: value, Server: s.server}
		}
	})
	return next, swapped, err
}

var errRejected = errors.New("violates a constraint")

func (s *fakeStore) save(_ context.Context, changes []store.Change) (rejected map[rules.ID]error, err error) {
	rejected = make(map[rules.ID]error)
	err = s.statement(0, func() {
		for _, c := range changes {
			if s.rejected[c.ID] {
				rejected[c.ID] = errRejected
			} else {
				s.putLocked(c.ID, c.State)
			}
		}
	})
	return rejected, err
}

// progress returns the bookmark for the region "us".
func (s *fakeStore) progress() (p progress) {
	s.locked(func() { p = decodeProgress(s.bookmarks[bookmarkName("us")]) })
	return p
}

// remote is a remote region and the link to it. Its store's lock guards the fields.
type remote struct {
	*fakeStore
	losses      uint64
	unreachable bool
	roundTrip   time.Duration
	rate        int         // bytes per second; unlimited if 0
	lose        func() bool // reports whether to lose a response
	purged      func(*crdt.State) bool

	busyUntil              time.Time
	bytes, states, largest int
}

func newRemote() *remote {
	return &remote{
		fakeStore: newStore(),
		roundTrip: 20 * time.Millisecond,
		lose:      func() bool { return false },
		purged:    func(*crdt.State) bool { return false },
	}
}

func (r *remote) serve(request []byte) (response []byte, ok bool) {
	response, err := Server{r.fakeStore, r.purged, slog.New(slog.DiscardHandler)}.Answer(context.Background(), request)
	var arrival time.Time
	r.locked(func() {
		if r.busyUntil.Before(time.Now()) {
			r.busyUntil = time.Now()
		}
		if r.rate > 0 {
			r.busyUntil = r.busyUntil.Add(time.Duration(len(response)) * time.Second / time.Duration(r.rate))
		}
		arrival, ok = r.busyUntil.Add(r.roundTrip), err == nil && !r.unreachable && !r.lose()
		r.bytes, r.largest = r.bytes+len(response), max(r.largest, len(response))
		states, _ := decodeStates(response, maxStates)
		for _, state := range states {
			r.states += min(len(state), 1)
		}
	})
	time.Sleep(time.Until(arrival))
	return response, ok
}

// sent returns how many states the region has sent.
func (r *remote) sent() (states int) {
	r.locked(func() { states = r.states })
	return states
}

type report struct {
	losses  uint64
	slots   int
	current bool
}

// node is a Puller with a fake replicator.
type node struct {
	*Puller
	remotes map[string]*remote
	stop    func()

	mu                    sync.Mutex
	follower, indexesOnly bool
	reports               map[string]report
	log                   strings.Builder
}

func startNode(t *testing.T, local *fakeStore, remotes map[string]*remote) *node {
	n := newNode(t, local, remotes)
	n.o.Tasks.Go(n.Run)
	return n
}

func newNode(t *testing.T, local *fakeStore, remotes map[string]*remote) *node {
	n := &node{remotes: remotes, reports: make(map[string]report)}
	tasks, start := sched.NewGroup(sched.Runtime{}), time.Now()
	n.Puller = New(Options{
		Regions: n,
		Store:   local,
		Tasks:   tasks,
		Elapsed: func() int64 { return int64(time.Since(start) + time.Hour) },
		Wall:    time.Now,
		Logger:  slog.New(slog.NewTextHandler(n, nil)),
		Rewinds: func() (rewinds int64) {
			local.locked(func() { rewinds = local.rewinds })
			return rewinds
		},
		Decode: func(encoded []byte, _ crdt.VV) *crdt.State {
			state, err := crdt.DecodeState(encoded)
			if err != nil {
				t.Error(err)
			}
			return state
		},
		Save: local.save,
	})
	n.stop = sync.OnceFunc(tasks.Stop)
	t.Cleanup(n.stop)
	return n
}

func (n *node) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

func (n *node) Write(b []byte) (written int, err error) {
	n.locked(func() { written, err = n.log.Write(b) })
	return written, err
}

func (n *node) logged(text string) (times int) {
	n.locked(func() { times = strings.Count(n.log.String(), text) })
	return times
}

func (n *node) UsesLog() (uses bool) {
	n.locked(func() { uses = !n.indexesOnly })
	return uses
}

func (n *node) Coordinates() (coordinates bool) {
	n.locked(func() { coordinates = !n.follower })
	return coordinates
}

func (n *node) RemoteRegions() []string { return slices.Sorted(maps.Keys(n.remotes)) }

func (n *node) Losses(region string) (losses uint64, reachable bool) {
	r := n.remotes[region]
	r.locked(func() { losses, reachable = r.losses, !r.unreachable })
	return losses, reachable
}

func (n *node) QueryRegion(region string, request []byte, answer func([]byte, bool)) {
	n.o.Tasks.Go(func() { answer(n.remotes[region].serve(request)) })
}

func (n *node) Pulled(region string, losses uint64, slots int, current bool) {
	n.locked(func() { n.reports[region] = report{losses, slots, current} })
}

func (n *node) report(region string) (r report) {
	n.locked(func() { r = n.reports[region] })
	return r
}

// awaitCurrent waits until n reports that it has caught up with a region, and returns how long that took.
func (n *node) awaitCurrent(t *testing.T, region string) time.Duration {
	t.Helper()
	start := time.Now()
	for synctest.Sleep(2 * pollInterval); !n.report(region).current; synctest.Sleep(pollInterval) {
		if time.Since(start) > 30*time.Minute {
			t.Fatalf("not current with %s: %+v", region, n.Status())
		}
	}
	return time.Since(start)
}

// cartID spreads the ids over all slots.
func cartID(n int) (id rules.ID) {
	binary.BigEndian.PutUint64(id[:], uint64(n+1)*0x9e3779b97f4a7c15)
	return id
}

// edited returns state after events of the given replica that write about size bytes. state may be nil.
func edited(state *crdt.State, replica crdt.ReplicaID, size int) *crdt.State {
	if state == nil {
		state = new(crdt.State)
	}
	if state.Erased {
		return state
	}
	for i := 0; i == 0 || size > 0; i, size = i+1, size-4096 {
		key := fmt.Sprintf("%0*d", min(size, 4096), i)
		state, _ = state.Apply(crdt.Event{Replica: replica, At: 1}.Add(state, key, 1))
	}
	return state
}

// fill stores the carts from 0 to n-1.
func (s *fakeStore) fill(n, size int) {
	state := edited(nil, 1, size)
	for i := range n {
		s.put(cartID(i), state)
	}
}

func (s *fakeStore) edit(n int, replica crdt.ReplicaID) *crdt.State {
	state := edited(s.get(cartID(n)), replica, 0)
	s.put(cartID(n), state)
	return state
}

func assertCovers(t *testing.T, local *fakeStore, r *remote) {
	t.Helper()
	have := local.backup().carts
	for id, state := range r.backup().carts {
		if !covers(have[id], state) {
			t.Fatalf("cart %v is missing or behind", id)
		}
	}
}
