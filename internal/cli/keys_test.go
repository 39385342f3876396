package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"cartd/gossip"
	"cartd/internal/keyfile"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
)

// TestKeys takes a key file through a rotation. The file must keep its comments, its mode and a symlink to it, and no
// command may print a key.
func TestKeys(t *testing.T) {
	first, second, third := gossip.GenerateKey(), gossip.GenerateKey(), gossip.GenerateKey()
	one, two, three := first.Fingerprint().String(), second.Fingerprint().String(), third.Fingerprint().String()
	path := filetest.New(t, "# the keys of eu-1\n"+first.Text())
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(path, link); err != nil {
		t.Fatal(err)
	}
	fresh := filetest.New(t, third.Text()+"\n")
	for _, step := range []struct {
		args     []string
		stdin    string
		code     int
		wantText string
		keys     []string
	}{
		{[]string{"list", link}, "", 0, one + "  in use\n", []string{one}},
		{[]string{"add", link, "--key-file", "-"}, second.Text() + "\n", 0, "has " + two + " now; " + one + " is in use", []string{one, two}},
		{[]string{"add", link, "--key-file", "-"}, second.Text(), 0, "has " + two + " already", []string{one, two}},
		{[]string{"remove", link, one}, "", 1, one + " is in use; switch to another key", []string{one, two}},
		{[]string{"use", link, two}, "", 0, two + " is in use", []string{two, one}},
		{[]string{"use", link, two}, "", 0, two + " is in use", []string{two, one}},
		{[]string{"list", link}, "", 0, two + "  in use\n" + one + "\n", []string{two, one}},
		{[]string{"add", link, "--key-file", fresh}, "", 0, "has " + three + " now", []string{two, one, three}},
		{[]string{"use", link, three}, "", 0, three + " is in use", []string{three, two, one}},
		{[]string{"remove", link, two}, "", 0, two + " is removed", []string{three, one}},
		{[]string{"remove", link, two}, "", 1, "has no key " + two, []string{three, one}},
		{[]string{"use", link, two}, "", 1, "has no key " + two, []string{three, one}},
		{[]string{"remove", link, one}, "", 0, one + " is removed", []string{three}},
		{[]string{"remove", link, three}, "", 1, three + " is the only key", []string{three}},

		{[]string{"use", link, "3f2a"}, "", 2, "not a key fingerprint", []string{three}},
		{[]string{"use", link}, "", 2, "accepts 2 arg", []string{three}},
		{[]string{"remove", link, three, "--admin", "here"}, "", 2, "--admin", []string{three}},
		{[]string{"status", "--admin", ""}, "", 2, "--admin", []string{three}},
		{[]string{"add", link, "--key-file", "-"}, first.Text() + "\n" + second.Text(), 1, "standard input is not a cluster key", []string{three}},
		{[]string{"add", link, "--key-file", "-"}, strings.Repeat("A", 1<<20), 1, "larger than 16384 bytes", []string{three}},
		{[]string{"add", filepath.Dir(path)}, "", 1, "is not a regular file", []string{three}},
		{[]string{"add", path + "none"}, "", 1, "no such file", []string{three}},
	} {
		code, stdout, stderr := runWithInput(t, step.stdin, append([]string{"keys"}, step.args...)...)
		output := stdout + stderr
		if code != step.code || !strings.Contains(output, step.wantText) || code != 0 && strings.Count(output, "\n") != 1 {
			t.Errorf("%v: exit code %d: %s", step.args, code, output)
		}
		for _, k := range []gossip.Key{first, second, third} {
			if strings.Contains(output, k.Text()[:40]) {
				t.Errorf("%v: the output contains a key: %s", step.args, output)
			}
		}
		keys, err := keyfile.ReadKeyring(path)
		if err != nil || !slices.Equal(status.Fingerprints(keys.Fingerprints()), step.keys) {
			t.Fatalf("%v: the file has %v, %v", step.args, status.Fingerprints(keys.Fingerprints()), err)
		}
	}
	if got := filetest.Content(t, path); got != "# the keys of eu-1\n"+third.Text()+"\n" {
		t.Errorf("the file is %q", got)
	}
	info, err := os.Lstat(path)
	if err != nil || info.Mode() != 0o640 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	if to, err := os.Readlink(link); err != nil || to != path {
		t.Errorf("the link is to %s, %v", to, err)
	}
	if entries, err := os.ReadDir(filepath.Dir(path)); err != nil || len(entries) != 1 {
		t.Errorf("left behind: %v, %v", entries, err)
	}
}

// TestKeysAddFresh checks that a generated key is printed only with --show. It must then be alone on stdout and match
// the key in the file.
func TestKeysAddFresh(t *testing.T) {
	path := filetest.New(t, keygen(t))
	if code, stdout, stderr := runWithInput(t, "", "keys", "add", path); code != 0 || stderr != "" || strings.Contains(stdout, "=") {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	code, stdout, stderr := runWithInput(t, "", "keys", "add", path, "--show")
	if code != 0 || !strings.HasSuffix(filetest.Content(t, path), stdout) {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	if key, err := gossip.ParseKey(stdout); err != nil || !strings.Contains(stderr, key.Fingerprint().String()) {
		t.Errorf("%v: %s", err, stderr)
	}
	runWithInput(t, "", "keys", "add", path)
	if code, _, stderr := runWithInput(t, "", "keys", "add", path); code != 1 || !strings.Contains(stderr, "line 5 is one key too many") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestKeysWarnsOfWorldReadableFile(t *testing.T) {
	path := filetest.New(t, keygen(t))
	if err := os.Chmod(path, 0o644); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := runWithInput(t, "", "keys", "add", path); code != 0 || !strings.Contains(stderr, "every user of this machine can read") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// TestKeysRejectsPrematureSteps checks that a step fails, and leaves the file unchanged, until all nodes are ready for
// it.
func TestKeysRejectsPrematureSteps(t *testing.T) {
	old, fresh := gossip.GenerateKey(), gossip.GenerateKey()
	one, two := old.Fingerprint().String(), fresh.Fingerprint().String()
	doc := &status.Document{Node: &status.Member{Name: "a", GossipAddress: "10.0.0.1:7946"}, Members: []status.Member{{Name: "b", GossipAddress: "10.0.0.2:7946"}}}
	admin := fakeAdmin(t, doc)
	path := filetest.New(t, old.Text()+"\n"+fresh.Text()+"\n")
	expect := func(wantCode int, wantText string, args ...string) {
		t.Helper()
		before := filetest.Content(t, path)
		code, stdout, stderr := runWithInput(t, "", append([]string{"keys"}, args...)...)
		if code != wantCode || !strings.Contains(stdout+stderr, wantText) {
			t.Errorf("%v: exit code %d: %s%s", args, code, stdout, stderr)
		}
		if code != 0 && filetest.Content(t, path) != before {
			t.Errorf("%v: the file was changed", args)
		}
	}
	doc.Node.Keys, doc.Members[0].Keys = []string{one, two}, []string{one}
	expect(1, two+" is missing at node 10.0.0.2:7946", "status", "--admin", admin)
	expect(1, two+" cannot be used yet: missing at node 10.0.0.2:7946", "use", path, two, "--admin", admin)
	doc.Members[0].Keys = []string{one, two}
	expect(1, "connection refused", "use", path, two, "--admin", admin, "--admin", "127.0.0.1:1")
	expect(0, two+", which can now be used", "status", "--admin", admin)
	expect(0, two+" is in use", "use", path, two, "--admin", admin)
	expect(1, one+" cannot be removed yet: in use at nodes 10.0.0.1:7946, 10.0.0.2:7946", "remove", path, one, "--admin", admin)
	doc.Node.Keys, doc.Members[0].Keys = []string{two, one}, []string{two, one}
	doc.Files = map[string]status.File{keyFileFlag: {LastError: "line 2 is bad"}}
	expect(1, "cannot load its cluster key file: line 2 is bad", "remove", path, one, "--admin", admin)
	doc.Files = nil
	expect(0, "10.0.0.2:7946  "+two+" "+one, "status", "--admin", admin)
	expect(0, one+" is removed", "remove", path, one, "--admin", admin)
	expect(1, "no cluster key", "status", "--admin", fakeAdmin(t, new(status.Document)))
	expect(1, "connection refused", "status", "--admin", "127.0.0.1:1")
}

// TestKeysWaitsForRemoteRegions checks that a step also waits for the nodes of remote regions, even if they are
// unreachable.
func TestKeysWaitsForRemoteRegions(t *testing.T) {
	old, fresh := gossip.GenerateKey(), gossip.GenerateKey()
	one, two := old.Fingerprint().String(), fresh.Fingerprint().String()
	us := status.Member{StartID: "b", Region: "us", GossipAddress: "10.1.0.1:7948", Keys: []string{two, one}}
	cut := func(doc *status.Document) { doc.WANMembers, doc.Regions[0].Reachable = nil, false }
	all := []string{"status", "use", "remove"}
	for name, tt := range map[string]struct {
		change   func(*status.Document)
		askUS    bool
		rejected []string
		wantText string
	}{
		"ready":             {change: func(*status.Document) {}},
		"lacks the key":     {func(doc *status.Document) { doc.WANMembers[0].Keys = []string{one} }, false, all, "node us/10.1.0.1:7948"},
		"uses the old key":  {func(doc *status.Document) { doc.WANMembers[0].Keys = []string{one, two} }, false, []string{"status", "remove"}, "node us/10.1.0.1:7948"},
		"outdated gossip":   {change: func(doc *status.Document) { doc.WANMembers[0].Keys = []string{one} }, askUS: true},
		"an old link":       {func(doc *status.Document) { doc.Regions[0].Bridges = []status.Link{{Up: true, Key: one}} }, false, []string{"remove"}, "links of node"},
		"cut off":           {cut, false, all, "region us is unreachable"},
		"cut off and asked": {change: cut, askUS: true},
		"partly seen":       {func(doc *status.Document) { doc.Regions[0].Processes = 2 }, false, all, "region us has 2 nodes, but the keys of only 1 are known"},
		"never reached":     {func(doc *status.Document) { doc.WANMembers, doc.Regions = nil, nil }, false, all, "has not reached any region"},
		"forgotten": {change: func(doc *status.Document) {
			doc.WANMembers, doc.Regions, doc.ForgottenRegions = nil, nil, []string{"us"}
		}},
		"just started": {func(doc *status.Document) { doc.Node.State = "joining" }, false, all, "has not joined its region"},
	} {
		doc := &status.Document{
			Node:     &status.Member{StartID: "a", Region: "eu", GossipAddress: "10.0.0.1:7946", Keys: []string{two, one}},
			WANSeeds: 1, WANMembers: []status.Member{us}, Regions: []status.Region{{Region: "us", Reachable: true, Processes: 1}},
		}
		tt.change(doc)
		admin := fakeAdmin(t, doc)
		if tt.askUS {
			admin += "," + fakeAdmin(t, &status.Document{Node: &us})
		}
		path := filetest.New(t, fresh.Text()+"\n"+old.Text())
		for _, args := range [][]string{{"status"}, {"use", path, two}, {"remove", path, one}} {
			code, _, stderr := runWithInput(t, "", slices.Concat([]string{"keys"}, args, []string{"--admin", admin})...)
			if rejected := slices.Contains(tt.rejected, args[0]); rejected && (code != 1 || !strings.Contains(stderr, tt.wantText)) || !rejected && code != 0 {
				t.Errorf("%s: %s: exit code %d: %s", name, args[0], code, stderr)
			}
		}
	}
}

// TestKeysForce checks that no environment variable can block a step with --force, and that none can force a step.
func TestKeysForce(t *testing.T) {
	old, fresh := gossip.GenerateKey(), gossip.GenerateKey()
	against := "CARTD_ADMIN=" + fakeAdmin(t, &status.Document{Node: &status.Member{Keys: []string{old.Fingerprint().String()}}})
	for _, tt := range []struct {
		flags, environ []string
		code           int
	}{
		{nil, []string{against}, 1},
		{nil, []string{against, "CARTD_FORCE=true"}, 2},
		{nil, []string{"CARTD_ADMIN="}, 0},
		{[]string{"--admin="}, []string{against}, 0},
		{[]string{"--force"}, []string{against}, 0},
		{[]string{"--force"}, []string{"CARTD_ADMIN=nonsense", "CARTD_AMDIN=too"}, 0},
	} {
		path := filetest.New(t, fresh.Text()+"\n"+old.Text())
		for step, key := range map[string]gossip.Key{"use": fresh, "remove": old} {
			var out bytes.Buffer
			args := append([]string{"keys", step, path, key.Fingerprint().String()}, tt.flags...)
			if code := Run(t.Context(), args, tt.environ, &out, &out); code != tt.code {
				t.Errorf("%s %v with %v: exit code %d: %s", step, tt.flags, tt.environ, code, &out)
			}
		}
	}
}

func TestClusterKeyFileEncodings(t *testing.T) {
	old, fresh := gossip.GenerateKey(), gossip.GenerateKey()
	for encoding, saved := range filetest.WaysToSave("# Zürich\n" + old.Text() + "\n") {
		path := filetest.New(t, saved)
		for _, args := range [][]string{
			{"keys", "list", path},
			{"keys", "add", path, "--key-file", "-"},
			{"keys", "use", path, fresh.Fingerprint().String()},
		} {
			if code, _, output := runWithInput(t, filetest.WaysToSave(fresh.Text() + "\n")[encoding], args...); code != 0 {
				t.Fatalf("%s: %v: %s", encoding, args, output)
			}
		}
		text := filetest.Content(t, path)
		if !slices.Equal(strings.Fields(text), []string{"#", "Zürich", fresh.Text(), old.Text()}) {
			t.Errorf("%s: the file is %q", encoding, text)
		}
		if encoding == "PowerShell" && strings.Count(text, "\r\n") != 3 {
			t.Errorf("the line endings changed: %q", text)
		}
	}
	if key, err := gossip.ParseKey("\ufeff" + old.Text() + "\r"); err != nil || key != old {
		t.Errorf("key with a byte order mark and a carriage return: %v", err)
	}
}

func TestKeygen(t *testing.T) {
	first, second := keygen(t), keygen(t)
	if first == second {
		t.Errorf("keygen printed the same key twice")
	}
	if text := strings.TrimSuffix(first, "\n"); len(text) != 44 || len(first) != 45 {
		t.Errorf("got %q, want one line of 44 characters", first)
	} else if _, err := gossip.ParseKey(text); err != nil {
		t.Error(err)
	}
}
