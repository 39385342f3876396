package metrics

import (
	"maps"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"cartd/internal/ops/status"
)

func TestSearchesAreCountedByResult(t *testing.T) {
	doc := &status.Document{Carts: &status.Carts{Searches: status.Searches{Found: 1, Missed: 2, Refused: 3}}}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(&collector{read: func() *status.Document { return doc }, losses: new(Losses)})
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := make(map[string]float64)
	for _, family := range families {
		if family.GetName() != "cartd_region_searches_total" {
			continue
		}
		for _, m := range family.GetMetric() {
			label := m.GetLabel()[0]
			got[label.GetName()+"="+label.GetValue()] = m.GetCounter().GetValue()
		}
	}
	if want := map[string]float64{"result=found": 1, "result=missed": 2, "result=refused": 3}; !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
