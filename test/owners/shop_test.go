package owners

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/api"
	"cartd/api/client"
	"cartd/cart"
	"cartd/cart/checkout"
	"cartd/cart/checkout/postgres"
	fileledger "cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func TestMain(m *testing.M) {
	code := m.Run()
	if err := pgtest.Close(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// onBothLedgers runs a test with a shop on each ledger.
func onBothLedgers(t *testing.T, test func(*testing.T, *shop)) {
	t.Run("SQLite", func(t *testing.T) {
		test(t, openShop(t, must(fileledger.Open(t.Context(), t.TempDir(), sqlledger.Options{}))))
	})
	t.Run("PostgreSQL", func(t *testing.T) {
		test(t, openShop(t, must(postgres.OpenCommon(t.Context(), pgtest.New(t), postgres.Options{}))))
	})
}

// shop is a node that runs one history after another. Each has its own names.
type shop struct {
	t       *testing.T
	handler http.Handler
	service *cart.Service
	ledger  *sqlledger.Ledger
	skipped atomic.Int64 // nanoseconds
	runs    int
}

// indexedStore knows without a query that a cart is missing. Finding a customer's carts looks for one in every currency,
// which would take most of the tests' time.
type indexedStore struct {
	*sqlite.Store
	written sync.Map
}

func (s *indexedStore) Commit(ctx context.Context, changes []store.Change) error {
	for _, c := range changes {
		s.written.Store(c.ID, true)
	}
	return s.Store.Commit(ctx, changes)
}

func (s *indexedStore) Load(ctx context.Context, id rules.ID) (*crdt.State, error) {
	if _, ok := s.written.Load(id); !ok {
		return nil, rules.ErrNotFound
	}
	return s.Store.Load(ctx, id)
}

func openShop(t *testing.T, ledger *sqlledger.Ledger) *shop {
	s := &shop{t: t, ledger: ledger}
	began, key := time.Now(), &rules.CustomerKey{1}
	elapsed := func() time.Duration { return time.Since(began) + time.Duration(s.skipped.Load()) }
	s.service = cart.New(cart.Options{
		Store:       &indexedStore{Store: must(sqlite.Open(t.Context(), t.TempDir(), sqlite.Options{}))},
		Elapsed:     elapsed,
		Now:         func() time.Time { return began.Add(elapsed()) },
		CustomerKey: func() (*rules.CustomerKey, error) { return key, nil },
		GuestErased: func(ctx context.Context, id rules.ID) error {
			return ledger.EraseGuests(ctx, []rules.ID{id}, began.Add(elapsed()))
		},
	})
	t.Cleanup(func() {
		if err := errors.Join(s.service.Close(context.Background()), ledger.Close()); err != nil {
			t.Error(err)
		}
	})
	// The histories follow a guest's orders into the account of the customer who logs in.
	checkouts := checkout.New(checkout.Options{Carts: s.service, Ledger: ledger, Timeout: time.Minute, ShareGuestOrders: true})
	s.handler = api.New(api.Options{Service: s.service, Checkouts: checkouts, Dev: true, Timeout: time.Minute})
	return s
}

// send sends a request as a back end, a moment after the previous one. headers holds alternating names and values.
func (s *shop) send(method, path, body string, headers ...string) *httptest.ResponseRecorder {
	s.skipped.Add(int64(2 * time.Millisecond))
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, r)
	return w
}

// do is like send, and requires success.
func (s *shop) do(method, path, body string, headers ...string) *httptest.ResponseRecorder {
	s.t.Helper()
	w := s.send(method, path, body, headers...)
	if w.Code >= http.StatusBadRequest {
		s.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	return w
}

func decode[T any](w *httptest.ResponseRecorder) (value T) {
	if err := json.Unmarshal(w.Body.Bytes(), &value); err != nil {
		panic(err)
	}
	return value
}

// fill adds an engraved line and a plain one, each with a message.
func (s *shop) fill(cartID, currency, engraving, message string, headers ...string) {
	s.t.Helper()
	for _, line := range []string{`"sku":"RING","options":{"engraving":"` + engraving + `"}`, `"sku":"CARD"`} {
		body := `{` + line + `,"metadata":{"message":"` + message + `"},"unit_price":{"amount":100,"currency":"` + currency + `"}}`
		s.do("POST", "/v1/carts/"+cartID+"/line-items", body, headers...)
	}
}

// open opens a checkout, and returns its id.
func (s *shop) open(cartID string, headers ...string) string {
	s.t.Helper()
	seen := s.do("GET", "/v1/carts/"+cartID, "", headers...).Header().Get("Cart-Context")
	return decode[client.Checkout](s.do("POST", "/v1/carts/"+cartID+"/checkout", "", append(headers, "Cart-Context", seen)...)).ID
}

func (s *shop) checkout(id string) string {
	return s.send("GET", "/v1/checkouts/"+id, "").Body.String()
}

// state returns a cart, or nil if it is erased.
func (s *shop) state(id string) *rules.State {
	state, err := s.service.Inspect(s.t.Context(), must(rules.ParseID(id)), cart.Access{Trusted: true}, nil)
	if err != nil && !errors.Is(err, rules.ErrNotFound) && !errors.Is(err, &rules.Error{Reason: rules.CustomerErased}) {
		s.t.Fatal(err)
	}
	return state
}

// stored returns all that is stored for some carts, including their removed lines.
func (s *shop) stored(carts []string) string {
	var all []byte
	for _, id := range carts {
		if state := s.state(id); state != nil {
			all = crdt.AppendState(all, state)
		}
	}
	return string(all)
}

// settle does at once what the nodes of every release do in the background: a tombstone erases the carts that were merged into
// its cart, and its checkouts.
func (s *shop) settle(carts []string) {
	ctx := s.t.Context()
	for again := true; again; {
		again = false
		for _, id := range carts {
			if state := s.state(id); state != nil {
				into, closed := s.service.Moment().Closed(state)
				if closed && must(s.service.Erased(ctx, into)) {
					must(0, s.service.EraseGuest(ctx, must(rules.ParseID(id)), 0))
					again = true
				}
			}
		}
	}
	for _, text := range carts {
		if id := must(rules.ParseID(text)); must(s.service.Erased(ctx, id)) {
			must(0, s.ledger.Erase(ctx, "", []rules.ID{id}, s.service.Moment().Time))
		}
	}
}

// extend returns the histories that have one more step. It keeps those that are possible.
func extend[S any](histories [][]S, steps []S, possible func([]S) bool) (longer [][]S) {
	for _, h := range histories {
		for _, step := range steps {
			if next := append(h[:len(h):len(h)], step); possible(next) {
				longer = append(longer, next)
			}
		}
	}
	return longer
}

// enumerate returns the possible histories of each length from 1 on. limits has the most to return for each length; a seeded
// sample stands for more.
func enumerate[S any](t *testing.T, steps []S, possible func([]S) bool, limits ...int) (all [][]S) {
	random := testutil.Rand(t)
	level := [][]S{nil}
	for _, limit := range limits {
		level = extend(level, steps, possible)
		random.Shuffle(len(level), func(i, k int) { level[i], level[k] = level[k], level[i] })
		all = append(all, level[:min(limit, len(level))]...)
		level = level[:min(2000, len(level))]
	}
	return all
}
