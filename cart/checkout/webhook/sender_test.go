package webhook

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"cartd/cart/checkout"
	"cartd/cart/checkout/ledgertest"
	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
)

// world combines a ledger and a webhook receiver inside a synctest bubble. It serves as the receiver's net.Listener and
// as the senders' Outbox.
type world struct {
	ledgertest.Shop
	ledger     *sqlledger.Ledger
	ledgerDown atomic.Bool // makes Settle fail
	conns      chan net.Conn
	dials      atomic.Int64
	poll       time.Duration
	now        func() time.Time // the senders' clock, or nil
	logger     *slog.Logger     // writes to log
	log        strings.Builder

	mu    sync.Mutex
	tries map[string][]time.Time // attempt times by event id
}

var testSecrets = []string{secretOf(24), secretOf(64)}

func inWorld(t *testing.T, respond func(w http.ResponseWriter, r *http.Request, try int), test func(*world)) {
	synctest.Test(t, func(t *testing.T) {
		l, err := sqlite.Open(t.Context(), t.TempDir(), sqlledger.Options{Webhooks: true})
		if err != nil {
			t.Fatal(err)
		}
		w := &world{
			Shop: ledgertest.Shop{TB: t, Ledger: l}, ledger: l,
			conns: make(chan net.Conn), poll: pollEvery, tries: make(map[string][]time.Time),
		}
		w.logger = slog.New(slog.NewTextHandler(&w.log, nil))
		server := http.Server{Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) { respond(out, r, w.receive(r)) })}
		go func() { w.Equal("result of Serve", server.Serve(w), http.ErrServerClosed) }()
		t.Cleanup(func() { w.Check(errors.Join(server.Close(), l.Close())) })
		test(w)
	})
}

func (w *world) Accept() (net.Conn, error) {
	if c, ok := <-w.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (w *world) Close() error { close(w.conns); return nil }

func (*world) Addr() net.Addr { return new(net.TCPAddr) }

func (w *world) Lease(ctx context.Context, now, until time.Time, limit, maxAbandoned int) ([]sqlledger.Event, error) {
	return w.ledger.Lease(ctx, now, until, limit, maxAbandoned)
}

func (w *world) Settle(ctx context.Context, outcomes []sqlledger.Outcome) error {
	if w.ledgerDown.Load() {
		return errors.New("away")
	}
	return w.ledger.Settle(ctx, outcomes)
}

// receive verifies a request with the Standard Webhooks reference library, and returns the attempt number for its
// event.
func (w *world) receive(r *http.Request) int {
	body, err := io.ReadAll(r.Body)
	w.Check(err)
	for _, secret := range testSecrets {
		verifier, err := standard.NewWebhook(secret)
		w.Check(err)
		w.Check(verifier.Verify(body, r.Header))
	}
	var message struct {
		Type      string
		Data      any
		Timestamp time.Time
	}
	w.Check(json.Unmarshal(body, &message))
	id := r.Header.Get("Webhook-Id")
	if message.Type != string(sqlledger.Abandoned) {
		w.Equal("id", id, fmt.Sprint(strings.Replace(message.Type, ".", "_", 1), "_", message.Data))
	}
	w.Equal("request", r.Method+" "+r.URL.Path, "POST /token")
	w.mu.Lock()
	defer w.mu.Unlock()
	w.tries[id] = append(w.tries[id], time.Now())
	return len(w.tries[id])
}

// start starts a sender that connects to the receiver through in-memory pipes.
func (w *world) start() (s *Sender, stop func()) {
	secrets, err := ParseSecrets(strings.Join(testSecrets, "\n"))
	w.Check(err)
	s = NewSender(Options{
		URL: "http://localhost/token", Secrets: func() Secrets { return secrets }, Outbox: w,
		Logger: w.logger, Now: w.now,
		Render: func(c *checkout.Checkout) []byte { return fmt.Appendf(nil, "%q", c.ID) },
	})
	s.pollEvery = w.poll
	s.client = newClient(func(context.Context, string, string) (net.Conn, error) {
		w.dials.Add(1)
		near, far := net.Pipe()
		w.conns <- far
		return near, nil
	})
	ctx, cancel := context.WithCancel(w.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	w.Cleanup(running.Wait)
	return s, func() { cancel(); running.Wait() }
}

// after advances time by d and returns the events that are still undelivered.
func (w *world) after(d time.Duration) []sqlledger.Event {
	synctest.Sleep(d)
	events, err := w.ledger.Undelivered(w.Context())
	w.Check(err)
	return events
}

func TestReceiverIsBackAfterAnHour(t *testing.T) {
	inWorld(t, func(w http.ResponseWriter, r *http.Request, try int) {
		w.Header().Set("Connection", "close")
		switch try {
		case 1:
			w.WriteHeader(http.StatusInternalServerError)
		case 2:
			<-r.Context().Done()
		case 3:
			panic(http.ErrAbortHandler)
		case 4:
			http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
		}
	}, func(w *world) {
		sold := w.Buy(ledgertest.Fresh(""))
		w.Refuse(sold.Rival(), sold) // the rejected completion is rolled back and creates no event
		w.poll = 5 * time.Second
		w.start()
		w.start()
		w.Equal("failure when the receiver hangs", w.after(time.Minute)[0].Failure, errNoResponse.Error())
		w.Equal("failure when the receiver disconnects", w.after(9 * time.Minute)[0].Failure, "EOF")
		w.Equal("failure when the receiver redirects", w.after(50 * time.Minute)[0].Failure, "status 307")
		w.Equal("undelivered", len(w.after(2*time.Hour)), 0)
		w.Equal("events", len(w.tries), 3)
		for id, tries := range w.tries {
			w.Equal("attempts for "+id, len(tries), 5)
		}
	})
}

func TestGivingUp(t *testing.T) {
	inWorld(t, func(w http.ResponseWriter, _ *http.Request, try int) {
		if try > 10 {
			w.WriteHeader(http.StatusGone)
			return
		}
		w.Header().Set("Retry-After", "120")
		w.WriteHeader(http.StatusServiceUnavailable)
	}, func(w *world) {
		w.Open(ledgertest.Fresh(""))
		w.poll = time.Minute
		s, _ := w.start()
		e := w.after(76 * time.Hour)[0]
		w.Equal("progress", e.Progress, sqlledger.Progress{Tries: 10, Failure: "status 503"})
		var minutes []float64
		for i, at := range w.tries[e.ID][1:] {
			minutes = append(minutes, at.Sub(w.tries[e.ID][i]).Minutes())
		}
		w.Equal("pauses", minutes, []float64{2, 5, 30, 2 * 60, 5 * 60, 10 * 60, 14 * 60, 20 * 60, 24 * 60})

		w.Check(w.ledger.Resend(w.Context(), e.ID, time.Now()))
		w.Equal("undelivered after a 410", len(w.after(time.Hour)), 0)
		w.Equal("counts", s.Stats(), Stats{Failed: 11, GivenUp: 1})
	})
}

func TestHangingDelaysNothingElse(t *testing.T) {
	inWorld(t, func(_ http.ResponseWriter, r *http.Request, try int) {
		if try == 1 && strings.HasPrefix(r.Header.Get("Webhook-Id"), "checkout_completed") {
			<-r.Context().Done()
		}
	}, func(w *world) {
		w.Buy(ledgertest.Fresh(""))
		_, stop := w.start()
		w.after(time.Second)
		for range maxInFlight + 10 {
			w.Open(ledgertest.Fresh(""))
		}
		w.Equal("undelivered after one poll", len(w.after(pollEvery)), 1)
		stop()
		w.Equal("attempts counted after a stop", w.after(0)[0].Tries, 0)
		w.start()
		w.Equal("undelivered after another sender took over", len(w.after(0)), 0)
	})
}

func TestAbandonedCartsDelayNoSale(t *testing.T) {
	inWorld(t, func(_ http.ResponseWriter, r *http.Request, _ int) {
		if strings.HasPrefix(r.Header.Get("Webhook-Id"), "cart_abandoned") {
			time.Sleep(10 * time.Second)
		}
	}, func(w *world) {
		const backlog = 2 * maxInFlight
		for range backlog {
			w.Abandon(ledgertest.Fresh("ann"))
		}
		w.start()
		w.after(2 * time.Second)
		w.Buy(ledgertest.Fresh(""))
		w.Equal("undelivered just after the sale", len(w.after(2*time.Second)), backlog)
		w.Equal("undelivered in the end", len(w.after(30*time.Second)), 0)
	})
}

// The receiver's name is resolved only for a new connection.
func TestBusySenderReconnects(t *testing.T) {
	inWorld(t, func(http.ResponseWriter, *http.Request, int) {}, func(w *world) {
		w.poll = 5 * time.Second
		w.start()
		for range 12 { // for two minutes, and too often for the connection to time out
			w.Open(ledgertest.Fresh(""))
			w.Equal("undelivered", len(w.after(10*time.Second)), 0)
		}
		w.Equal("connections", w.dials.Load(), int64(2))
	})
}

func TestOutcomesWaitForTheLedger(t *testing.T) {
	inWorld(t, func(http.ResponseWriter, *http.Request, int) {}, func(w *world) {
		w.Open(ledgertest.Fresh(""))
		w.ledgerDown.Store(true)
		s, _ := w.start()
		w.Equal("undelivered while the ledger is down", len(w.after(2*lease)), 1)
		w.ledgerDown.Store(false)
		w.Equal("afterwards", len(w.after(pollEvery)), 0)
		w.Equal("counts", s.Stats(), Stats{Delivered: 1})
	})
}

func TestBacklogLeavesRoomForTheShop(t *testing.T) {
	const workers, cost, backlog = 4, 200 * time.Millisecond, 300
	var busy chan struct{}
	inWorld(t, func(_ http.ResponseWriter, r *http.Request, _ int) {
		if strings.HasPrefix(r.Header.Get("Webhook-Id"), "checkout_opened") { // ignored without a worker
			return
		}
		busy <- struct{}{}
		time.Sleep(cost)
		<-busy
	}, func(w *world) {
		busy = make(chan struct{}, workers)
		for range backlog {
			w.Buy(ledgertest.Fresh(""))
		}
		w.start()
		var waits []time.Duration // of the shop's pages
		for began := time.Now(); time.Since(began) < backlog*cost/workers; synctest.Sleep(cost / 2) {
			asked := time.Now()
			busy <- struct{}{}
			<-busy
			waits = append(waits, time.Since(asked))
		}
		slices.Sort(waits)
		if median, longest := waits[len(waits)/2], slices.Max(waits); median > time.Second || longest > 1500*time.Millisecond {
			t.Errorf("pages waited %v, and up to %v", median, longest)
		}
		w.Equal("undelivered once the receiver could have finished", len(w.after(time.Second)), 0)
	})
}
