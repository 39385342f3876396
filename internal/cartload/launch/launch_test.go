package launch

import (
	"fmt"
	"sync"
	"testing"

	"cartd/internal/cartload/endpoint"
)

func TestCrowdSpreadsOverTargets(t *testing.T) {
	const shoppers = 240

	for _, tt := range []struct {
		regions, targets int // targets in each region
		options          Options
		wantBuyers       int
	}{
		{regions: 2, targets: 1, options: Options{Elements: true, Buyers: 0.25}, wantBuyers: 60},
		{regions: 1, targets: 12, options: Options{Elements: true, Buyers: 0.25}, wantBuyers: 60},
		{regions: 2, targets: 3, options: Options{Elements: true, Buyers: 0.5}, wantBuyers: 120},
		{regions: 2, targets: 3, options: Options{Buyers: 0.25}, wantBuyers: shoppers},
	} {
		t.Run(fmt.Sprintf("%dx%d/elements=%t", tt.regions, tt.targets, tt.options.Elements), func(t *testing.T) {
			servers := endpoint.Servers{Regions: make([]endpoint.Region, tt.regions)}
			for r := range servers.Regions {
				for n := range tt.targets {
					servers.Regions[r].Targets = append(servers.Regions[r].Targets, fmt.Sprintf("http://node-%d.region-%d.test", n, r))
				}
			}

			o := tt.options
			o.Shoppers = shoppers
			o.Clients = shoppers
			c := newCrowd(servers, o)

			var mu sync.Mutex
			visits := make(map[string]int)
			buyers := make(map[string]int)
			c.arrive(t.Context(), func(s *shopper) {
				mu.Lock()
				defer mu.Unlock()
				visits[s.route.target()]++
				if s.buys {
					buyers[s.route.target()]++
				}
			})

			targets := servers.Targets()
			for _, target := range targets {
				if want := shoppers / len(targets); visits[target] != want {
					t.Errorf("%s got %d shoppers, want %d", target, visits[target], want)
				}
				if want := tt.wantBuyers / len(targets); buyers[target] != want {
					t.Errorf("%s got %d buyers, want %d", target, buyers[target], want)
				}
			}
		})
	}
}
