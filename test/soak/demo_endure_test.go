//go:build release

package soak

import (
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartd/internal/demo"
	"cartd/test/internal/harness"
)

var demoTime = flag.Duration("demo.time", time.Minute, "how long TestDemoEndures runs the demo")

// TestDemoEndures runs the demo with its simulated shoppers. Goroutines and heap must not grow over time, and every
// acknowledged unit must be found at the end.
func TestDemoEndures(t *testing.T) {
	t.Parallel()
	cartd, _ := harness.Build(t)
	cmd := exec.Command(cartd, "demo", "--port", "0", "--seed", "1")
	out := new(harness.LogBuffer)
	cmd.Env, cmd.Stdout, cmd.Stderr = harness.Environment(), out, out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // fails only if it has already exited
		_ = cmd.Wait()
	})
	var url string
	harness.Await(t, "the demo is ready", func() bool {
		url = regexp.MustCompile(`http://\S+`).FindString(out.String())
		return url != ""
	})
	state := func() (s demo.State) {
		t.Helper()
		response, err := http.Get(url + "/demo/state")
		if err != nil {
			t.Fatal(err)
		}
		defer response.Body.Close()
		if err := json.NewDecoder(response.Body).Decode(&s); err != nil {
			t.Fatal(err)
		}
		return s
	}

	// Record the minimum of each quarter of the run, which filters out transient use but shows leaks. The first quarter
	// is a warm-up, in which bounded structures fill.
	var minimum [4]demo.ProcessState
	const samples = 10
	for i := range minimum {
		minimum[i] = state().Process
		for range samples {
			<-time.After(*demoTime / time.Duration(len(minimum)*samples))
			s := state()
			minimum[i].Goroutines = min(minimum[i].Goroutines, s.Process.Goroutines)
			minimum[i].LiveHeap = min(minimum[i].LiveHeap, s.Process.LiveHeap)
		}
		t.Logf("after %v: %+v, %+v", *demoTime*time.Duration(i+1)/time.Duration(len(minimum)), minimum[i], state().Load)
	}
	if before, after := minimum[1], minimum[3]; after.Goroutines > before.Goroutines+before.Goroutines/4 || after.LiveHeap > before.LiveHeap+before.LiveHeap/2 {
		t.Errorf("resource use grew from %+v to %+v", before, after)
	}
	l := state().Load
	if l.Acknowledged == 0 || l.Found != l.Acknowledged {
		t.Errorf("%d units were acknowledged, but %d were found", l.Acknowledged, l.Found)
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || !strings.Contains(out.String(), "acknowledged = found") {
		t.Errorf("%v: %s", err, out)
	}
	t.Log(out)
}
