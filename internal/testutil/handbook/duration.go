package handbook

import (
	"fmt"
	"time"
)

// Duration formats d in the style of the documentation: "250 ms", "15 s", "a minute", "7 days".
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d < time.Second:
		return fmt.Sprintf("%g ms", float64(d)/float64(time.Millisecond))
	case d == time.Second, d == time.Minute:
		return "a " + Period(d)
	case d%day == 0:
		return fmt.Sprintf("%d days", d/day)
	}
	return fmt.Sprintf("%g s", d.Seconds())
}

// Period is like [Duration], but for use after "every" or "each": "second", "10 s".
func Period(d time.Duration) string {
	switch d {
	case time.Second:
		return "second"
	case time.Minute:
		return "minute"
	}
	return Duration(d)
}
