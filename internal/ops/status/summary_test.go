package status

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// For how long something was so is told by the clock of who saw it, whatever the others say and whatever it said before.
func TestStatusByDifferentClocks(t *testing.T) {
	var up []Reading
	for i, ahead := range []time.Duration{0, 10 * time.Minute, -10 * time.Minute} {
		z := healthy()
		z.Time = z.Time.Add(ahead)
		regions(z).Since = z.Time.Add(time.Duration(-23-i) * time.Second)
		up = append(up, Reading{Address: fmt.Sprint(i), Status: z})
	}
	var b bytes.Buffer
	WriteSummary(&b, up, up)
	if !strings.Contains(b.String(), "reached  23s ") {
		t.Errorf("%s", &b)
	}
}

// What status prints of three nodes fits on a screen, whatever is wrong with them.
func TestStatusFitsOnAScreen(t *testing.T) {
	fit := func(name string, l Level, readings []Reading) string {
		t.Helper()
		var b bytes.Buffer
		if got := WriteSummary(&b, Answers(readings), readings); got != l {
			t.Errorf("%s: %v, not %v", name, got, l)
		}
		lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		for _, line := range lines {
			if utf8.RuneCountInString(line) > 100 {
				t.Errorf("%s: a line of %d columns: %s", name, utf8.RuneCountInString(line), line)
			}
		}
		if len(lines) > mostLines {
			t.Errorf("%s: %d lines:\n%s", name, len(lines), &b)
		}
		return b.String()
	}
	three := func(change func(i int, z *Document)) (readings []Reading) {
		for i := range 3 {
			z := healthy()
			change(i, z)
			readings = append(readings, Reading{Address: fmt.Sprintf("10.0.0.%d:8081", i+1), Status: z})
		}
		return readings
	}
	if said := fit("healthy", OK, three(func(int, *Document) {})); !strings.HasPrefix(said, "ok: every acknowledged write is held by 2 nodes or the database\n\nNODE") {
		t.Errorf("%s", said)
	}
	said := fit("all is wrong", Failing, three(func(i int, z *Document) {
		lose(z, 2)
		away(z)
		z.Store.LastError = strings.Repeat("no\n\tno ", 100+i)
		z.Carts.UnderReplicated, z.Carts.OldestUnsaved, z.Store.Damaged = 7+i, 120, 3
		z.Clock = Clock{-3600, true}
		z.Refused.Network["gossip-key"] = 1 << 40
	}))
	if !strings.HasPrefix(said, "failing: writes are refused") || !strings.Contains(said, "at 3 of 3 nodes: 0 other nodes linked") {
		t.Errorf("%s", said)
	}
	fit("an error of one word", AtRisk, three(func(_ int, z *Document) { away(z); z.Store.LastError = strings.Repeat("x", 300) }))

	// What nodes find alike is said once, and two links are two.
	said = fit("links", AtRisk, three(func(i int, z *Document) {
		z.Carts.OldestUnsaved = float64(20 + i)
		if i < 2 {
			z.Links[i].Up = false
		}
	}))
	for _, line := range []string{
		"\n  backlog    at 3 of 3 nodes: carts not yet saved: 12, the oldest write for 20s\n",
		"\n  link       10.0.0.1:8081: that with 10.0.0.2:7946 is down:\n", "\n  link       10.0.0.2:8081: that with 10.0.0.3:7946 is down:\n",
	} {
		if !strings.Contains(said, line) {
			t.Errorf("no %q in\n%s", line, said)
		}
	}

	few := three(func(i int, z *Document) { z.Carts.UnderReplicated = i })
	if said := fit("under-replicated", AtRisk, few); !strings.HasPrefix(said, "at risk: writes are taken, but some are not known to be held by 2 nodes or the database:\n") {
		t.Errorf("%s", said)
	}

	// Of three nodes two are bridges, and one of them is cut off.
	said = fit("regions", AtRisk, three(func(i int, z *Document) {
		us := regions(z)
		if z.Node.Bridge = i < 2; i == 1 {
			cutOff(us)
			us.Reachable, us.Via = true, "10.0.0.2:7946/b2"
		}
	}))
	for _, line := range []string{
		"\neu      us     reached  2h0m  80ms        50ms  1 of 4  360000  330000    21       0\n",
		"\n10.0.0.1:7946  eu/one  bridge  yes ", "\n10.0.0.1:7946  eu/one  active  yes ",
	} {
		if !strings.Contains(said, line) {
			t.Errorf("no %q in\n%s", line, said)
		}
	}
	two := append(three(func(_ int, z *Document) { regions(z) }), three(func(i int, z *Document) {
		eu := regions(z)
		z.Node.Region, eu.Region, z.WANMembers[0].Region = "us", "eu", "eu"
		z.Links[0].Lag = float64(i)
		z.Slots, z.Forwards.Forwarded, z.Carts.AskedAbroad = &Slots{Sites: 9, Own: 1365, Held: 40}, 12, 3
	})...)
	said = fit("two regions", OK, two)
	for _, line := range []string{
		"\nus      eu     reached ", "; 9 asked abroad\n", "\nrequests for carts of others: 36 passed on, ", "links with less to tell\n", "3, 2s",
	} {
		if !strings.Contains(said, line) {
			t.Errorf("no %q in\n%s", line, said)
		}
	}
	for i, r := range two {
		if r.Status.Node.Bridge = i%3 < 2; i >= 3 {
			r.Status.Node.Name = fmt.Sprintf("10.1.0.%d:7946/f6", i-2)
			two[i].Address = fmt.Sprintf("10.1.0.%d:8081", i-2)
		}
		cutOff(&r.Status.Regions[0])
	}
	said = fit("two regions that are cut off", AtRisk, two)
	if !strings.Contains(said, "at 3 of 6 nodes: us cannot be reached for 2h0m, and writes do not arrive there: i/o\n") {
		t.Errorf("%s", said)
	}
	for _, r := range two {
		lose(r.Status, 2)
		away(r.Status)
		r.Status.Clock = Clock{-3600, true}
		r.Status.Carts.UnderReplicated = 7
		r.Status.Abroad = 0
	}
	fit("two regions, and all is wrong", Failing, two)

	readings := three(func(int, *Document) {})
	readings[1] = Reading{Address: "10.0.0.2:8081", Err: fmt.Errorf("10.0.0.2:8081: connection refused")}
	if said := fit("one does not answer", AtRisk, readings); !strings.Contains(said, "\n  no answer  10.0.0.2:8081: connection refused\n") {
		t.Errorf("%s", said)
	}
}

func TestFindingsAreAlikeWhateverTheSocket(t *testing.T) {
	const first = "that with 10.0.0.3:7946 is down: read tcp 10.0.0.1:57460->10.0.0.3:7947: reset"
	if !alike(first, "that with 10.0.0.3:7946 is down: read tcp 10.0.0.2:41002->10.0.0.3:7947: reset") {
		t.Error("one lost node is two findings")
	}
	if alike(first, "that with 10.0.0.4:7946 is down: read tcp 10.0.0.1:57460->10.0.0.4:7947: reset") {
		t.Error("two lost nodes are one finding")
	}
}
