package result

import (
	"strings"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
)

func TestConditions(t *testing.T) {
	// Latencies range from 1 to 1,000 ms, and one request in 1,001 failed.
	r := &Result{Requests: 1001, Answered: 1000, Rate: 500}
	h := driver.NewHistogram()
	for i := range int64(1000) {
		_ = h.RecordValue((i + 1) * 1000)
	}
	r.All = NewDistribution(h)
	for text, want := range map[string]bool{
		"p99<1s": true, "p99<980ms": false, "p50<=501ms": true, "p99.9>1s": false, "p99.9>998ms": true, "max<1s": false, "max<1.01s": true,
		"err<0.1%": true, "err<0.05%": false, "err>0%": true, "rate>=500": true, "rate>0.5k": false, "rate<1k": true, " p50 < 1s ": true,
	} {
		all, err := ParseConditions(text)
		if err != nil || len(all) != 1 {
			t.Fatalf("%q: %v, %v", text, all, err)
		}
		if v := all[0].judge(r); v.Held != want {
			t.Errorf("%s, held %t", v, v.Held)
		}
		if v := all[0].judge(&Result{All: r.All}); v.Held {
			t.Errorf("%s holds for no requests", text)
		}
	}
	lag := driver.NewHistogram()
	driver.Record(lag, 50*time.Millisecond)
	r.Verification = &Verification{Lag: &Convergence{FromAnswer: NewDistribution(lag)}}
	for text, want := range map[string]bool{"lag.p99<51ms": true, "lag.p99<50ms": false, "lag.max<=60ms": true, "max<60ms": false} {
		all, err := ParseConditions(text)
		if err != nil {
			t.Fatal(err)
		}
		if v := all[0].judge(r); v.Held != want {
			t.Errorf("%s, held %t", v, v.Held)
		}
		if v := all[0].judge(new(Result)); v.Held {
			t.Errorf("%s holds where nothing was measured", text)
		}
	}
	for text, why := range map[string]string{
		"": "is not a condition", "p99": "is not a condition", "p99=1s": "is not a condition", "avg<1s": "is not a condition", "lag.rate>1": "is not a condition", "lag<1s": "is not a condition", "p99<1s,": `"" is not a condition`,
		"p101<1s": "invalid percentile 101", "p99<20": `"20" is not a duration`, "err<1": `"1" is not a percentage`, "err<101%": "not a percentage", "err<NaN%": "not a percentage", "rate>x": `"x" is not a rate`,
	} {
		if _, err := ParseConditions(text); err == nil || !strings.Contains(err.Error(), why) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
