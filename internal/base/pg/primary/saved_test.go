package primary

import (
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"
)

func TestStartWithASavedChoice(t *testing.T) {
	saved := savedChoice{System: 1, Timeline: 2, Host: "b", Routes: []string{"b", "proxy"}}
	old := up("a", 1, 1)
	otherSystem := up("b", 1, 1)
	otherSystem.system = 2

	for name, test := range map[string]struct {
		servers []server
		want    string
	}{
		"only an old primary":           {[]server{old, down("b")}, ""},
		"the promoted server is full":   {[]server{old, full("b")}, ""},
		"it has no record":              {[]server{old, up("b", 2, 1)}, "b"},
		"it is back":                    {[]server{old, up("b", 2, 2)}, "b"},
		"another failover":              {[]server{old, down("b"), up("c", 3, 2)}, "c"},
		"a restore at the same host":    {[]server{down("a"), up("b", 1, 1)}, "b"},
		"a restore behind its proxy":    {[]server{down("b"), up("proxy", 1, 1)}, "proxy"},
		"it restarts as a standby":      {[]server{old, {host: "b", standby: true}}, ""},
		"its host has another database": {[]server{old, otherSystem}, "a"},
	} {
		best, _ := election{system: 1, saved: saved, servers: test.servers}.winner()
		if best.host != test.want {
			t.Errorf("%s: got %q, want %q", name, best.host, test.want)
		}
	}

	moved := up("a", 1, 1)
	moved.system = 2
	if _, found := (election{system: 2, saved: saved, servers: []server{moved, down("b")}}).winner(); !found {
		t.Error("the choice excludes a server of another system")
	}
}

func TestSavedChoiceEndsWhenItsHostIsUnlisted(t *testing.T) {
	path := filepath.Join(t.TempDir(), "timeline.json")
	start := func(hosts ...string) *Chooser {
		c := NewChooser(hosts, nil, time.Second, slog.New(slog.DiscardHandler))
		c.Remember(path)
		return c
	}

	for _, hosts := range [][]string{{"a"}, {"a", "c"}, {"b"}} {
		first := start("a", "b")
		first.concludeLocked(election{system: 1, current: using(up("b", 2, 2))})
		first.saveChoice()
		if got := start("a", "b").saved; got.Timeline != 2 || !reflect.DeepEqual(got, first.saved) {
			t.Fatalf("got %+v after a restart, want %+v", got, first.saved)
		}

		start(hosts...)
		if got := start("a", "b").saved; got.Host != "" {
			t.Errorf("got %+v after a start with only %v", got, hosts)
		}
	}

	if err := os.WriteFile(path, []byte(`{"host":"b","timeline":`), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := start("a", "b").saved; got.Host != "" {
		t.Errorf("got %+v from a damaged file", got)
	}
}
