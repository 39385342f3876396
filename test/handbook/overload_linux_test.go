package handbook

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"cartd/internal/base/retry"
	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

// nodeIsOverloaded is the drill for a launch. Its many connections change a long cart, which costs the node far more than the test.
func nodeIsOverloaded(in *incident) {
	const connections, carts, lines = 1000, 50, 900
	s := in.site(2, "--max-queue-delay", "50ms", "--drain-time", "0s")
	in.start(s)
	p := s.Machines[0].Process
	var items, paths []string
	for i := range lines {
		items = append(items, fmt.Sprintf(`{"sku":"SKU-%d"}`, i))
	}
	for range carts {
		paths = append(paths, createUnderLoad(p, `{"currency":"EUR","line_items":[`+strings.Join(items, ",")+`]}`))
	}
	address, err := url.Parse(p.API)
	harness.NoError(in.t, err)

	launch, end := context.WithCancel(in.t.Context())
	var crowd sync.WaitGroup
	defer crowd.Wait()
	defer end()
	for i := range connections {
		crowd.Go(func() {
			c := driver.NewClient(address, time.Minute)
			defer c.Close()
			add := driver.Request{
				Method: "POST", Path: paths[i%carts] + "/line-items", Body: `{"sku":"SKU-0"}`,
				Header: []driver.Field{{Name: "Content-Type", Value: "application/json"}},
			}
			for launch.Err() == nil {
				if a, err := c.Do(add); err != nil || a.Status != http.StatusOK {
					retry.Sleep(launch, 100*time.Millisecond)
				}
			}
		})
	}
	in.awaitStatus("has been overloaded for")
	in.awaitOutput(p.Output, "overloaded; refusing a share of requests")
	in.awaitFiring("CartdOverloaded")
	if got := p.ReadyStatus(); got != http.StatusOK {
		in.t.Errorf("an overloaded node's /readyz returns %d", got)
	}
	end()
	in.awaitStatus("was overloaded until")
}

// createUnderLoad creates a cart and returns its path. On a busy machine, the node sheds requests even before the crowd comes.
func createUnderLoad(p *harness.Process, body string) string {
	var response harness.Response
	harness.Await(p.T, "the node accepts a new cart", func() bool {
		response = p.Must("POST", "/v1/carts", body)
		return response.Status != http.StatusServiceUnavailable
	})

	if response.Status != http.StatusCreated {
		p.T.Fatalf("create: %d %s", response.Status, response.Body)
	}
	return "/v1/carts/" + response.Cart.ID
}
