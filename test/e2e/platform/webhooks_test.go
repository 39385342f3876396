//go:build e2e

package platform

import (
	"maps"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// receiverDelay makes the receivers slow enough that both instances poll the outbox while a webhook is in flight.
const receiverDelay = time.Second

// senders are two instances on one database. Each posts its webhooks to a receiver of its own, which reveals the sender.
type senders struct {
	t         *testing.T
	url       string
	instances [2]*harness.Process

	mu        sync.Mutex
	delivered map[string]int // by webhook id
	bySender  [2]int
}

// startSenders starts the instances. A receiver does not respond to the webhooks for which hangs returns true.
func startSenders(t *testing.T, hangs func(sender int) bool) *senders {
	s := &senders{t: t, url: pgtest.New(t), delivered: make(map[string]int)}
	for i := range s.instances {
		args := harness.ReceiveWebhooks(t, func(r *http.Request, _ []byte) int {
			if hangs(i) {
				<-r.Context().Done()
				return http.StatusGatewayTimeout
			}
			<-time.After(receiverDelay)
			s.mu.Lock()
			defer s.mu.Unlock()
			s.delivered[r.Header.Get("Webhook-Id")]++
			s.bySender[i]++
			return http.StatusNoContent
		})
		s.instances[i] = harness.StartOn(t, append(args, "--database-url", s.url)...)
	}
	return s
}

// sell opens a checkout at one instance and completes it at the other. It adds the resulting webhooks to want.
func (s *senders) sell(first int, want map[string]int) {
	s.t.Helper()
	opener, completer := s.instances[first], s.instances[1-first]
	purchase := completer.NewPurchase()
	id := harness.Expect(s.t, http.StatusCreated, opener, "POST", purchase.Path()+"/checkout", "", purchase.Opening...).Cart.ID
	harness.Expect(s.t, http.StatusOK, completer, "POST", harness.CompletionPath(id), "{}")
	want["checkout_opened_"+id] = 1
	want["checkout_completed_"+id] = 1
}

func (s *senders) bothHaveSent() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.bySender[0] > 0 && s.bySender[1] > 0
}

// wantDelivered waits until the outbox is empty, and checks how often each webhook was delivered.
func (s *senders) wantDelivered(want map[string]int) {
	s.t.Helper()
	harness.Await(s.t, "enough webhooks have arrived", func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.delivered) >= len(want)
	})
	harness.Await(s.t, "the outbox is empty", func() bool {
		code, list, _ := harness.Cartd(s.t, "webhooks", "list", "--json", "--database-url", s.url)
		return code == 0 && list == ""
	})
	s.mu.Lock()
	defer s.mu.Unlock()
	if !maps.Equal(s.delivered, want) {
		s.t.Errorf("got the deliveries\n%v\nwant\n%v", s.delivered, want)
	}
}

func TestTwoInstancesSendEachWebhookOnce(t *testing.T) {
	t.Parallel()
	s := startSenders(t, func(int) bool { return false })
	want := make(map[string]int)
	sales := 0
	harness.Await(t, "both instances have sent webhooks", func() bool {
		s.sell(sales%2, want)
		sales++
		return sales >= 20 && s.bothHaveSent()
	})
	s.wantDelivered(want)
}

// The test is idle for 30 s, until the dead instance's leases on its webhooks have expired.
func TestOtherInstanceSendsTheWebhooksOfAKilledOne(t *testing.T) {
	t.Parallel()
	const none = -1
	var victim atomic.Int64 // the first instance to send a webhook
	victim.Store(none)
	s := startSenders(t, func(sender int) bool {
		victim.CompareAndSwap(none, int64(sender))
		return victim.Load() == int64(sender)
	})
	want := make(map[string]int)
	s.sell(0, want)
	harness.Await(t, "a webhook is in flight", func() bool { return victim.Load() != none })
	s.instances[victim.Load()].Kill()
	s.wantDelivered(want)
}
