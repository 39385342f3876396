package harness

import (
	"testing"
	"time"
)

// Await polls ready until it returns true, and ends the test after a minute. what describes the condition for the
// failure message.
func Await(t testing.TB, what string, ready func() bool) {
	t.Helper()
	deadline := time.After(time.Minute) // a lost membership update is repaired by the next full state sync, after 15 or 30 s
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for !ready() {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

// Repeat calls work in a background loop until work returns false or stop is called. stop waits for the loop to end and
// returns the number of successful calls.
func Repeat(work func() bool) (stop func() int) {
	stopping, done := make(chan struct{}), make(chan int)
	go func() {
		times := 0
		for over := false; !over && work(); times++ {
			select {
			case <-stopping:
				over = true
			default:
			}
		}
		done <- times
	}()
	return func() int {
		close(stopping)
		return <-done
	}
}

// NoError ends the test if err is not nil.
func NoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Eventually is like [Await] for expensive checks: it polls less often, and reports the last error.
func Eventually(t testing.TB, check func() error) {
	t.Helper()
	ticker := time.NewTicker(500 * time.Millisecond)
	defer ticker.Stop()
	for deadline := time.Now().Add(90 * time.Second); ; <-ticker.C {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal("timed out; last error: ", err)
		}
	}
}
