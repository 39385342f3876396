package status

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

// Each duration must be computed with the clock of the node that reported it, regardless of the other nodes' clocks.
func TestDurationsUseEachNodesClock(t *testing.T) {
	var up []Reading
	for i, ahead := range []time.Duration{0, 10 * time.Minute, -10 * time.Minute} {
		doc := healthy()
		doc.Time = doc.Time.Add(ahead)
		regions(doc).Since = doc.Time.Add(time.Duration(-23-i) * time.Second)
		up = append(up, Reading{Address: fmt.Sprint(i), Status: doc})
	}
	var b bytes.Buffer
	WriteSummary(&b, up, up)
	if !strings.Contains(b.String(), "reached  23s ") {
		t.Errorf("%s", &b)
	}
}

// The summary of three nodes must fit on one screen, regardless of their problems.
func TestStatusFitsOnAScreen(t *testing.T) {
	fit := func(name string, l Level, readings []Reading) string {
		t.Helper()
		var b bytes.Buffer
		if got := WriteSummary(&b, Answers(readings), readings); got != l {
			t.Errorf("%s: got %v, want %v", name, got, l)
		}
		lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		for _, line := range lines {
			if utf8.RuneCountInString(line) > 100 {
				t.Errorf("%s: line is too wide (%d columns): %s", name, utf8.RuneCountInString(line), line)
			}
		}
		if len(lines) > maxLines {
			t.Errorf("%s: too many lines (%d):\n%s", name, len(lines), &b)
		}
		return b.String()
	}
	three := func(change func(i int, doc *Document)) (readings []Reading) {
		for i := range 3 {
			doc := healthy()
			change(i, doc)
			readings = append(readings, Reading{Address: fmt.Sprintf("10.0.0.%d:8081", i+1), Status: doc})
		}
		return readings
	}
	if text := fit("healthy", OK, three(func(int, *Document) {})); !strings.HasPrefix(text, "ok: every acknowledged write is held by 2 nodes or the database\n\nNODE") {
		t.Errorf("%s", text)
	}
	text := fit("everything fails", Failing, three(func(i int, doc *Document) {
		lose(doc, 2)
		databaseDown(doc)
		doc.Store.LastError = strings.Repeat("no\n\tno ", 100+i)
		doc.Carts.UnderReplicated, doc.Carts.OldestUnsaved, doc.Store.Damaged = 7+i, 120, 3
		doc.Clock = Clock{-3600, true}
		doc.Refused.Network["gossip-key"] = 1 << 40
	}))
	if !strings.HasPrefix(text, "failing: writes get 503, because they cannot be held") || !strings.Contains(text, "at 3 of 3 nodes: 0 peers linked") {
		t.Errorf("%s", text)
	}
	fit("error without spaces", AtRisk, three(func(_ int, doc *Document) { databaseDown(doc); doc.Store.LastError = strings.Repeat("x", 300) }))

	// Similar findings are printed once, but findings about different links stay separate.
	text = fit("links", AtRisk, three(func(i int, doc *Document) {
		doc.Carts.OldestUnsaved = float64(20 + i)
		if i < 2 {
			doc.Links[i].Up = false
		}
	}))
	for _, line := range []string{
		"\n  backlog    at 3 of 3 nodes: carts with unsaved writes: 12, the oldest for 20s\n",
		"\n  link       10.0.0.1:8081: connection to 10.0.0.2:7946 is down:\n", "\n  link       10.0.0.2:8081: connection to 10.0.0.3:7946 is down:\n",
	} {
		if !strings.Contains(text, line) {
			t.Errorf("no %q in\n%s", line, text)
		}
	}

	few := three(func(i int, doc *Document) { doc.Carts.UnderReplicated = i })
	if text := fit("under-replicated", AtRisk, few); !strings.HasPrefix(text, "at risk: writes are accepted, but some are not known to be held by 2 nodes or the database:\n") {
		t.Errorf("%s", text)
	}

	// Two of the three nodes are bridges, and one bridge has lost its links.
	text = fit("regions", AtRisk, three(func(i int, doc *Document) {
		us := regions(doc)
		doc.Node.Bridge = i < 2
		if i == 1 {
			cutOff(us)
			us.Reachable, us.Via = true, "10.0.0.2:7946/b2"
		}
	}))
	for _, line := range []string{
		"\neu      us     reached  2h0m  80ms        50ms  1 of 4  360000  330000    21       0\n",
		"\n10.0.0.1:7946  eu/one  bridge  yes ", "\n10.0.0.1:7946  eu/one  active  yes ",
	} {
		if !strings.Contains(text, line) {
			t.Errorf("no %q in\n%s", line, text)
		}
	}
	two := append(three(func(_ int, doc *Document) { regions(doc) }), three(func(i int, doc *Document) {
		eu := regions(doc)
		doc.Node.Region, eu.Region, doc.WANMembers[0].Region = "us", "eu", "eu"
		doc.Links[0].Lag = float64(i)
		doc.Slots, doc.Forwards.Forwarded, doc.Carts.AskedAbroad = &Slots{Sites: 9, Own: 1365, Held: 40}, 12, 3
	})...)
	text = fit("two regions", OK, two)
	for _, line := range []string{
		"\nus      eu     reached ", "; 9 cross-region\n", "\nforwarding: 36 sent to owners, ", "healthier links\n", "3, 2s",
	} {
		if !strings.Contains(text, line) {
			t.Errorf("no %q in\n%s", line, text)
		}
	}
	for i, r := range two {
		r.Status.Node.Bridge = i%3 < 2
		if i >= 3 {
			r.Status.Node.Name = fmt.Sprintf("10.1.0.%d:7946/f6", i-2)
			two[i].Address = fmt.Sprintf("10.1.0.%d:8081", i-2)
		}
		cutOff(&r.Status.Regions[0])
	}
	text = fit("two partitioned regions", AtRisk, two)
	if !strings.Contains(text, "at 3 of 6 nodes: us unreachable for 2h0m; writes are not replicated there: i/o\n") {
		t.Errorf("%s", text)
	}
	for _, r := range two {
		lose(r.Status, 2)
		databaseDown(r.Status)
		r.Status.Clock = Clock{-3600, true}
		r.Status.Carts.UnderReplicated = 7
		r.Status.Abroad = 0
	}
	fit("two regions, everything fails", Failing, two)

	readings := three(func(int, *Document) {})
	readings[1] = Reading{Address: "10.0.0.2:8081", Err: fmt.Errorf("10.0.0.2:8081: connection refused")}
	if text := fit("one node does not respond", AtRisk, readings); !strings.Contains(text, "\n  no answer  10.0.0.2:8081: connection refused\n") {
		t.Errorf("%s", text)
	}
}

func TestSimilarIgnoresLocalPort(t *testing.T) {
	const first = "connection to 10.0.0.3:7946 is down: read tcp 10.0.0.1:57460->10.0.0.3:7947: reset"
	if !similar(first, "connection to 10.0.0.3:7946 is down: read tcp 10.0.0.2:41002->10.0.0.3:7947: reset") {
		t.Error("findings about the same lost node are not grouped")
	}
	if similar(first, "connection to 10.0.0.4:7946 is down: read tcp 10.0.0.1:57460->10.0.0.4:7947: reset") {
		t.Error("findings about different lost nodes are grouped")
	}
}

// The cause is at the end of a wrapped error, so a long finding must not lose its end while there is room.
func TestLongFindingKeepsItsCause(t *testing.T) {
	const cause = "the server does not accept writes (standby or read-only)"
	for _, hosts := range []int{1, 2, 10} {
		doc := healthy()
		failure := errors.New("failed to connect: " + strings.Repeat("carts.postgres.eu-central-1.example.com:5432 (10.20.30.40): ", hosts) + cause)
		all := []Reading{{Address: "10.0.0.1:8081", Status: doc}, {Address: "10.0.0.2:8081", Err: failure}}
		var b bytes.Buffer
		WriteSummary(&b, Answers(all), all)
		if text := strings.Join(strings.Fields(b.String()), " "); !strings.Contains(text, "failed to connect") || !strings.Contains(text, cause) {
			t.Errorf("%d hosts: the start or the end of the error is missing:\n%s", hosts, &b)
		}
	}
}

func TestDatabaseErrorKeepsItsCauseAmongManyFindings(t *testing.T) {
	const cause = `FATAL: database "cartd" does not exist (SQLSTATE 3D000)`
	for name, more := range map[string]func(*Document){
		"notes": func(doc *Document) {
			doc.Refused.Network["gossip-key"], doc.Refused.Crossings, doc.Store.Newer = 1, 1, 1
		},
		"problems": func(doc *Document) {
			doc.Store.Damaged, doc.Store.Mixed, doc.Clock.Offset = 3, true, 30
		},
	} {
		doc := healthy()
		databaseDown(doc)
		doc.Store.LastError = "failed to connect to `user=cartd database=cartd`: " + strings.Repeat("db.eu-central-1.example.com:5432 (10.20.30.40): ", 3) + cause
		more(doc)

		var b bytes.Buffer
		all := []Reading{{Address: "10.0.0.1:8081", Status: doc}}
		WriteSummary(&b, all, all)
		if text := strings.Join(strings.Fields(b.String()), " "); !strings.Contains(text, "unreachable for") || !strings.Contains(text, cause) {
			t.Errorf("beside %s, the start or the end of the error is missing:\n%s", name, &b)
		}
	}
}
