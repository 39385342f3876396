package history

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"cartd/cart/rules"
	"cartd/internal/testutil/property"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestEvents checks every field of one complete history.
func TestEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		pass := func() { synctest.Sleep(10 * time.Millisecond) }
		w.play("eu-1 create")
		pass()
		w.play("eu-1 add 2 key=k; eu-1 add B 1")
		pass()
		w.play("eu-1 to us-1")
		pass()
		w.play("us-1 clear; ap-1 add 2 key=k; eu-2 add 1")
		pass()
		w.play("sync; ap-1 code; sync; eu-1 note; eu-1 nocode; sync; us-1 set 4; sync; us-1 decrement 1; sync")

		var got strings.Builder
		for _, e := range w.history().Events {
			alias := ""
			if e.AliasOf != nil {
				alias = " alias of " + *e.AliasOf
			}
			fmt.Fprintf(&got, "%s %s %s %s %d after %v cancels %v by %v%s counts %t makes %d seen %v\n", e.At.Format(".000"), e.ID, e.Node,
				e.Kind, e.Quantity, e.After, e.Cancels, e.CancelledBy, alias, e.Counts, e.QuantityAfter, e.Seen)
		}
		want := strings.TrimPrefix(`
.000 1:1 eu-1 create 0 after [] cancels [] by [] counts true makes 0 seen map[ap:40 eu:0 us:20]
.010 1:2 eu-1 add 2 after [1:1] cancels [] by [3:1] counts false makes 2 seen map[ap:30 eu:0 us:10]
.010 1:3 eu-1 add 1 after [1:2] cancels [] by [3:1/1] counts false makes 1 seen map[ap:30 eu:0 us:10]
.030 3:1 us-1 clear 2 after [1:3] cancels [1:2] by [] counts true makes 0 seen map[ap:10 eu:10 us:0]
.030 3:1/1 us-1 clear 1 after [1:3] cancels [1:3] by [] counts true makes 0 seen map[ap:10 eu:10 us:0]
.030 4:1 ap-1 retry 2 after [] cancels [] by [3:2] alias of 1:2 counts false makes 0 seen map[ap:0 eu:10 us:10]
.030 2:1 eu-2 add 1 after [] cancels [] by [3:2] counts false makes 1 seen map[ap:10 eu:0 us:10]
.040 4:2 ap-1 code 0 after [3:1 3:1/1 4:1 2:1] cancels [] by [] counts true makes 0 seen map[ap:0 eu:0 us:0]
.040 1:4 eu-1 update 0 after [4:2] cancels [] by [] counts true makes 0 seen map[ap:0 eu:0 us:0]
.040 1:5 eu-1 code 0 after [1:4] cancels [] by [] counts true makes 0 seen map[ap:0 eu:0 us:0]
.040 3:2 us-1 set 4 after [1:5] cancels [4:1 2:1] by [] counts true makes 4 seen map[ap:0 eu:0 us:0]
.040 3:3 us-1 decrement 1 after [3:2] cancels [] by [] counts true makes 3 seen map[ap:0 eu:0 us:0]
`, "\n")
		if got.String() != want {
			t.Errorf("%s\nwant:\n%s", got.String(), want)
		}
	})
}

// An event that only its author has is not reported until another node receives it.
func TestUnsafe(t *testing.T) {
	w := newWorld(t)
	w.play("eu-1 create; eu-1 add 2; sync; us-1 add 5; us-1 remove; eu-1 add 1; eu-1 to ap-1")
	if h := w.history(); h.line("A").Quantity != 3 || len(h.Events) != 3 {
		t.Errorf("%+v", h)
	}
	w.play("us-1 to ap-1")
	if h := w.history(); h.line("A").Quantity != 1 || len(h.Events) != 5 {
		t.Errorf("%+v", h)
	}
}

// If recording starts late, the quantities still include the earlier events.
func TestLate(t *testing.T) {
	w := newWorld(t)
	recorder := w.recorder
	w.recorder = New(Options{})
	w.play("eu-1 create; eu-1 add 2; sync; eu-1 add 3; us-1 add 1")
	w.recorder = recorder
	if err := recorder.Keep(t.Context(), w.id); err != nil {
		t.Fatal(err)
	}
	w.play("sync; ap-1 add 1; sync")
	h := w.history()
	if l := h.line("A"); h.Earlier != 4 || len(h.Events) != 1 || l.Quantity != 7 || l.Sentence != "6 from before, then Asia Pacific added 1." {
		t.Errorf("%+v", h)
	}
}

func TestUnknown(t *testing.T) {
	refused := errors.New("refused")
	for _, want := range []error{rules.ErrNotFound, refused} {
		r := New(Options{States: func(context.Context, rules.ID) (map[string][]byte, error) {
			if errors.Is(want, refused) {
				return nil, refused
			}
			return nil, nil
		}})
		if _, err := r.History(t.Context(), rules.NewID(), ""); !errors.Is(err, want) {
			t.Errorf("%v, want %v", err, want)
		}
		if len(r.carts) > 0 {
			t.Error("the recorder kept a record of a missing cart")
		}
	}
}

// The recorder evicts carts that the page never requested, and keeps only the latest requests of the others.
func TestBounds(t *testing.T) {
	w := newWorld(t)
	for range 2 * maxRecent {
		other := newWorld(t)
		other.recorder = w.recorder
		other.play("eu-1 create; eu-1 add 1; sync")
	}
	if n := len(w.recorder.carts); n != maxRecent {
		t.Errorf("%d carts", n)
	}
	w.play("eu-1 create; eu-1 add 1; sync")
	w.history()
	for range 2 * maxRequests {
		w.play("us-1 add 1; sync")
	}
	h := w.history()
	if n := len(h.Events); n > maxRequests || n < maxRequests/2 || h.Earlier+uint64(n) != 2*maxRequests+2 {
		t.Errorf("%d events after %d", n, h.Earlier)
	}
	if l := h.line("A"); l.Quantity != 2*maxRequests+1 {
		t.Errorf("%+v", l)
	}
	for range 2 * maxKept {
		other := newWorld(t)
		other.recorder = w.recorder
		other.play("eu-1 create; sync")
		other.history()
	}
	if n := len(w.recorder.carts); n > maxKept+maxRecent {
		t.Errorf("%d carts", n)
	}
}

// For any script, the history must end at the cart's real quantities and have a sentence for each line.
func TestRandomScripts(t *testing.T) {
	property.Check(t, func(r *rapid.T) {
		w := newWorld(t)
		w.play("eu-1 create; sync")
		var script []string
		for range rapid.IntRange(1, 30).Draw(r, "steps") {
			node := rapid.SampledFrom([]string{"eu-1", "eu-2", "us-1", "ap-1"}).Draw(r, "node")
			verb := rapid.SampledFrom([]string{"add", "add", "set", "decrement", "remove", "clear", "code", "nocode", "note", "read", "sync"}).Draw(r, "verb")
			line := rapid.SampledFrom([]string{"A", "B"}).Draw(r, "line")
			key := rapid.SampledFrom([]string{"", "", "key=1", "key=2", "key=3"}).Draw(r, "key")
			step := fmt.Sprintf("%s %s %s %d %s", node, verb, line, rapid.IntRange(1, 5).Draw(r, "units"), key)
			if verb == "sync" {
				step = verb
			}
			script = append(script, step)
			w.play(step)
		}
		w.play("sync")
		h, state := w.history(), w.nodes["eu-1"].state
		for _, l := range state.Lines {
			_, sku := rules.LineOf(l.Key)
			if got := h.line(sku); got.Quantity != state.Quantity(l) || !strings.HasSuffix(got.Sentence, ".") {
				r.Fatalf("%s: %+v, and the cart has %d", strings.Join(script, "; "), got, state.Quantity(l))
			}
		}
		var ids []string
		for _, e := range h.Events {
			for _, id := range slices.Concat(e.After, e.Cancels) {
				if !slices.Contains(ids, id) {
					r.Fatalf("%s: %s comes before %s", strings.Join(script, "; "), e.ID, id)
				}
			}
			ids = append(ids, e.ID)
		}
		if _, err := json.Marshal(h); err != nil {
			r.Fatal(err)
		}
	})
}

// TestConcurrentUse calls the recorder from many goroutines, for the race detector.
func TestConcurrentUse(t *testing.T) {
	recorder := New(Options{Regions: regions, States: func(context.Context, rules.ID) (map[string][]byte, error) { return nil, nil }})
	var working sync.WaitGroup
	for range 8 {
		working.Go(func() {
			w := newWorld(t)
			w.recorder = recorder
			w.play("eu-1 create; sync")
			for range 50 {
				w.play("eu-1 add 1; us-1 add 1; sync")
				if h, err := recorder.History(t.Context(), w.id, ""); err != nil || len(h.Events) < 3 {
					t.Errorf("%+v, %v", h, err)
				}
			}
		})
	}
	working.Wait()
}

// A region's history has only the events that reached it, even if recording started during a partition.
func TestOfRegion(t *testing.T) {
	for _, late := range []bool{false, true} {
		w := newWorld(t)
		w.play("eu-1 create; eu-1 add 1; sync; eu-1 add 1; eu-1 to eu-2; us-1 add 2; us-1 to ap-1")
		if late {
			w.recorder = New(w.recorder.options)
		}
		for region, want := range map[string]int64{"eu": 2, "ap": 3, "": 4} {
			if h, err := w.recorder.History(t.Context(), w.id, region); err != nil || h.line("A").Quantity != want {
				t.Errorf("in %q, late %t: %+v, %v; want %d", region, late, h, err, want)
			}
		}
	}
}

// The clearing of a sale is reported once, and not as a shopper's removal.
func TestSale(t *testing.T) {
	w := newWorld(t)
	w.play("eu-1 create; eu-1 add 2; sync")
	w.recorder.Sold(w.id)
	w.play("us-1 add 1; eu-1 clear; ap-1 clear; sync")
	if h := w.history(); h.Receipt != nil || h.line("A").Sentence != "+1 in the United States stayed: the sale in Europe had not seen it." {
		t.Errorf("%+v", h)
	}
}
