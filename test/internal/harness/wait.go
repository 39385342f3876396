package harness

import (
	"testing"
	"time"
)

// Await waits until ready holds.
func Await(t testing.TB, what string, ready func() bool) {
	t.Helper()
	deadline := time.After(time.Minute) // where news of a member is lost, the next comparison of all members has it, in 15 or 30 s
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for !ready() {
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// Repeat works until it fails or the function that it returns is called, which tells how often that was.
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
			t.Fatal("waited in vain: ", err)
		}
	}
}
