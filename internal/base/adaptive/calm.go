package adaptive

import "time"

// How long the facts from a window without a queue stay valid.
const (
	safeFor  = 4 * time.Second
	usualFor = 20 * time.Second
)

func (l *Limit) updateSafe(now time.Time, delay time.Duration) {
	w := &l.window
	if w.improved || w.allTimedOut() {
		l.safe = 0
		return
	}
	if now.Sub(l.safeAt) > safeFor {
		l.safe = 0
	}
	if delay <= l.tolerance()/4 {
		l.safe = int(w.meanInFlight())
		l.safeAt = now
	}
}

func (l *Limit) updateUsual(now time.Time, delay time.Duration) {
	w := &l.window
	noQueue := delay <= l.tolerance()/4 && w.timeouts == 0
	if noQueue && w.hasCheapCall() {
		l.usual = w.meanTook()
		l.usualAt = now
	}
}

// sawCheapCall reports whether usual is current. No probe could then find a much lower base.
func (l *Limit) sawCheapCall(now time.Time) bool { return now.Sub(l.usualAt) <= usualFor }

// beyondUsual returns an upper bound for the window's queue delay.
func (l *Limit) beyondUsual(now time.Time) time.Duration {
	mean := l.window.meanTook()
	if !l.sawCheapCall(now) {
		return mean
	}
	return max(0, mean-l.usual)
}
