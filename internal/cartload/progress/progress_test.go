package progress

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// quarter is a job that is always one quarter done.
type quarter struct{}

func (quarter) Position() (done, all int64) { return 500, 2000 }
func (quarter) Text() string                { return "500 of 2,000 carts" }
func (quarter) Details() []string           { return nil }

func TestProgressWithoutTerminal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		stop := Show(quarter{}, &out)
		synctest.Sleep(11 * time.Second)
		stop()
		if got, want := out.String(), "500 of 2,000 carts\n500 of 2,000 carts\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestProgressOnTerminal(t *testing.T) {
	for _, color := range []bool{true, false} {
		var out bytes.Buffer
		p := &progress{job: quarter{}, w: &out, terminal: true, color: color}
		p.redraw()
		first := out.String()
		if !strings.HasPrefix(first, erase) || strings.Contains(first, "\n") || strings.Contains(first, "\x1b[32m") != color {
			t.Errorf("got %q", first)
		}
		if filled := strings.Count(first, "█"); filled != barWidth/4 {
			t.Errorf("%d of %d filled", filled, barWidth)
		}
	}
}

type detailed struct{ quarter }

func (detailed) Details() []string { return []string{"one", "two"} }

func TestCursorReturnsAboveDetails(t *testing.T) {
	var drawn bytes.Buffer
	(&progress{job: detailed{}, w: &drawn, terminal: true}).redraw()
	if got := drawn.String(); !strings.HasSuffix(got, "carts\none\ntwo\r\x1b[2A") {
		t.Errorf("got %q", got)
	}
}
