package usage

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRemote(t *testing.T) {
	var scrapes atomic.Int64
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if n := scrapes.Add(1); n < 6 {
			w.Write(fmt.Appendf(nil, `cartd_build_info{goversion="go1",version="v1.2.3"} 1
process_cpu_seconds_total %d.5
process_resident_memory_bytes 3.6e+07
process_start_time_seconds %d
`, 2*n, n/4))
		}
	}))
	defer node.Close()
	source, err := Remote(node.Listener.Addr().String(), nil)
	if err != nil {
		t.Fatal(err)
	}
	if p := Watch([]Source{source})()[1]; p.CPUSeconds != 2 || p.Memory != 36e6 || p.Version != "v1.2.3" {
		t.Errorf("%+v", p)
	}
	for _, want := range []string{"restarted", "is missing"} {
		if p := Watch([]Source{source})()[1]; p.CPUSeconds != 0 || !strings.Contains(p.Unknown, want) {
			t.Errorf("%+v", p)
		}
	}
}
