package meter

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/progress"
	"cartd/internal/cartload/result"
)

func TestMeter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMeter(Load{Schedule: driver.Schedule{Stages: []driver.Stage{{For: 20 * time.Second}}}})
		stop := m.start()
		var lines bytes.Buffer
		stopProgress := progress.Show(m, &lines)
		synctest.Sleep(11 * time.Second)
		stopProgress()
		stop()
		want := "5 of 20 s, 0/s, p50 0.00 ms, p99 0.00 ms, 0 failed\n10 of 20 s, 0/s, p50 0.00 ms, p99 0.00 ms, 0 failed\n"
		if lines.String() != want {
			t.Errorf("got %q", &lines)
		}
		m.last.Store(&result.Second{Failed: 3, Problems: map[string]int64{"timeout": 1, "503 not-durable": 2}})
		if got := m.Details(); len(got) != 2 || got[1] != "  failed: 503 not-durable 2, timeout 1" {
			t.Errorf("got %q", got)
		}
	})
}
