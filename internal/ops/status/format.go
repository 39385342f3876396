package status

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartd/gossip"
	"cartd/gossip/replication"
)

// StartID writes a start id as names and logs do.
func StartID(id uint64) string { return fmt.Sprintf("%016x", id) }

// StateName writes the state of a member.
func StateName(s gossip.MemberState) string {
	switch s {
	case gossip.Joining:
		return "joining"
	case gossip.Active:
		return "active"
	case gossip.Draining:
		return "draining"
	}
	return fmt.Sprintf("unknown (%d)", s)
}

// Fingerprints writes those of keys as status and logs do.
func Fingerprints(prints []gossip.Fingerprint) []string {
	texts := make([]string, len(prints))
	for i, p := range prints {
		texts[i] = p.String()
	}
	return texts
}

// ShortName leaves the start id out of the name of a process.
func ShortName(name string) string {
	address, _, _ := strings.Cut(name, "/")
	return address
}

// FillProgress tells how far a region is filled by others.
func FillProgress(all ...replication.Filling) string {
	var text []string
	for _, f := range all {
		text = append(text, fmt.Sprintf("%d of %d slots compared with %s", f.Compared, gossip.Slots, f.Region))
	}
	return strings.Join(text, ", ")
}

// NotReady tells in one line what the checks say that are not ok.
func NotReady(checks map[string]string) string {
	var failing []string
	for _, check := range slices.Sorted(maps.Keys(checks)) {
		if state := checks[check]; state != "ok" {
			failing = append(failing, check+": "+strings.Join(strings.Fields(state), " "))
		}
	}
	return "not ready: " + strings.Join(failing, "; ")
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// InWords rounds a duration to what matters of it.
func InWords(d time.Duration) string {
	switch a := d.Abs(); {
	case a < 10*time.Millisecond:
		return d.Round(10 * time.Microsecond).String()
	case a < time.Second:
		return d.Round(time.Millisecond).String()
	case a < time.Minute:
		return d.Round(100 * time.Millisecond).String()
	case a < time.Hour:
		return d.Round(time.Second).String()
	}
	return strings.TrimSuffix(d.Round(time.Minute).String(), "0s")
}

// offset shows how far a clock is ahead, in seconds.
func offset(s float64) string {
	sign := ""
	if s > 0 {
		sign = "+"
	}
	return sign + InWords(seconds(s))
}
