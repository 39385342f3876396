//go:build unix

package api

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"runtime"
	"strconv"
	"syscall"
	"testing"
	"time"

	"cartd/cart"
)

// BenchmarkListSalesLimits reads all pages of a newly loaded products file, as cartd holds list does. Ten times the
// products may cost at most 15 times the CPU time.
func BenchmarkListSalesLimits(b *testing.B) {
	for _, products := range []int{5000, 50_000} {
		b.Run(strconv.Itoa(products), func(b *testing.B) {
			m := openLimitedShop(b)
			var spent time.Duration
			for b.Loop() {
				b.StopTimer()
				m.catalog.Store(limitedCatalog(products))
				runtime.GC() // loading the file is not part of the list
				b.StartTimer()
				before := cpuTime()
				if listed := m.countLimits(); listed != products {
					b.Fatalf("listed %d products, want %d", listed, products)
				}
				spent += cpuTime() - before
			}
			b.ReportMetric(1000*spent.Seconds()/float64(b.N), "cpu-ms/op")
		})
	}
}

// countLimits pages through the limited products, without validating the responses.
func (m *pricedShop) countLimits() (listed int) {
	for cursor := new(""); cursor != nil; {
		r := httptest.NewRequest("GET", fmt.Sprintf("%s?limit=%d&cursor=%s", limitsRoute, cart.MaxPage, *cursor), nil)
		r.Header.Set(m.support[0], m.support[1])
		w := httptest.NewRecorder()
		m.handler.ServeHTTP(w, r)
		var page struct {
			Items      []struct{}
			NextCursor *string `json:"next_cursor"`
		}
		must(0, json.Unmarshal(w.Body.Bytes(), &page))
		listed += len(page.Items)
		cursor = page.NextCursor
	}
	return listed
}

// cpuTime returns the CPU time of the process so far.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
