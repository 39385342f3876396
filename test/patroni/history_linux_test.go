//go:build release

package patroni

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api/client"
)

const (
	completed client.CheckoutState = "completed"

	webhook  = "a webhook"                     // a source of reports
	notFound = "opened checkouts returned 404" // a kind of violation
)

// history records the responses and webhooks that the shop received. It is safe for concurrent use.
type history struct {
	mu         sync.Mutex
	phase      string
	checkouts  []string // opened with a 2xx
	purchases  []purchase
	payments   []string            // checkouts whose attempt started with a 2xx
	sales      map[string][]report // by checkout; the first report from each source
	violations map[string][]string // by kind
}

// report is a statement by cartd that a checkout is completed.
type report struct {
	source, phase string
	at            time.Time
}

func (r report) String() string {
	return fmt.Sprintf("%s at %s (%s)", r.source, r.at.Format("15:04:05.000"), r.phase)
}

func newHistory() *history {
	return &history{phase: "start", sales: make(map[string][]report), violations: make(map[string][]string)}
}

// begin labels later reports and violations with a phase of the test.
func (h *history) begin(phase string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.phase = phase
}

func (h *history) addCheckout(id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checkouts = append(h.checkouts, id)
}

func (h *history) addPurchase(p purchase) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.purchases = append(h.purchases, p)
}

func (h *history) addPayment(id string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.payments = append(h.payments, id)
}

func (h *history) hasPayment(id string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(h.payments, id)
}

func (h *history) addSale(id, source string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.ContainsFunc(h.sales[id], func(r report) bool { return r.source == source }) {
		h.sales[id] = append(h.sales[id], report{source, h.phase, time.Now()})
	}
}

// receive is the shop's webhook endpoint.
func (h *history) receive(_ *http.Request, body []byte) int {
	var event struct {
		Type string
		Data struct{ ID string }
	}
	if err := json.Unmarshal(body, &event); err != nil {
		h.violate("malformed webhooks", "%v: %s", err, body)
	}
	if event.Type == "checkout.completed" {
		h.addSale(event.Data.ID, webhook)
	}
	return http.StatusNoContent
}

func (h *history) allCheckouts() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.checkouts)
}

// purchasesFrom returns all but the first n purchases.
func (h *history) purchasesFrom(n int) []purchase {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.purchases[min(n, len(h.purchases)):])
}

func (h *history) reportsOf(id string) []report {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.sales[id])
}

// soldFrom counts the purchases after the first n whose sale was reported both in a response and by a webhook.
func (h *history) soldFrom(n int) (sold int) {
	for _, p := range h.purchasesFrom(n) {
		reports := slices.Concat(h.reportsOf(p[0]), h.reportsOf(p[1]))
		if slices.ContainsFunc(reports, func(r report) bool { return r.source == webhook }) &&
			slices.ContainsFunc(reports, func(r report) bool { return r.source != webhook }) {
			sold++
		}
	}
	return sold
}

func (h *history) violate(kind, format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.violations[kind] = append(h.violations[kind], h.phase+": "+fmt.Sprintf(format, args...))
}

// check fails the test once for each kind of violation, with a few examples.
func (h *history) check(t *testing.T) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t.Logf("%d checkouts were opened, %d had a payment attempt, and %d were sold", len(h.checkouts), len(h.payments), len(h.sales))
	for _, kind := range slices.Sorted(maps.Keys(h.violations)) {
		all := h.violations[kind]
		t.Errorf("%s (%d reports), such as:\n%s", kind, len(all), strings.Join(all[:min(len(all), 5)], "\n"))
	}
}
