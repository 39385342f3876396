package webhook

import (
	"testing"
	"time"

	"cartd/cart/checkout/sqlledger"
	"cartd/internal/base/adaptive"
)

func TestOnlyRisingResponseTimesBlameTheQueue(t *testing.T) {
	for name, test := range map[string]struct {
		seconds []float64
		want    bool
	}{
		"queue":       {[]float64{2, 6, 11, 15}, true},
		"hang":        {[]float64{1, 1, 15}, false},
		"always slow": {[]float64{9, 12, 15}, false},
	} {
		var filter timeoutFilter
		var got bool
		for _, s := range test.seconds {
			sample := adaptive.Sample{Kind: string(sqlledger.Completed), Took: seconds(s)}
			outcome := sqlledger.Outcome{Delivered: sample.Took < responseTimeout}
			got = filter.observe(time.Now(), result{outcome, sample})
		}
		if got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
