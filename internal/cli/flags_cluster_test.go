package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/gossip"
)

// TestClusterSettings checks that cluster flags need a key, and that invalid values produce a one-line error that
// contains no key.
func TestClusterSettings(t *testing.T) {
	key := strings.TrimSpace(keygen(t))
	dir := t.TempDir()
	file := func(name, content string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	good, bad := file("key", key+"\n"), file("bad", key[:40]+"\n")
	huge := file("huge", key+"\n")
	if err := os.Truncate(huge, 100<<20); err != nil {
		t.Fatal(err)
	}
	var others []string
	for range gossip.MaxKeys {
		others = append(others, strings.TrimSpace(keygen(t)))
	}
	with := func(args ...string) []string { return append([]string{"--cluster-key-file", good}, args...) }
	wan := func(args ...string) []string {
		return with(append([]string{"--region", "eu", "--wan-listen", ":7948"}, args...)...)
	}
	for _, test := range []struct {
		name     string
		args     []string
		environ  []string
		wantText string
	}{
		{"join without a key", []string{"--join", "10.0.0.7:7946"}, nil, "cartd keygen"},
		{"gossip port without a key", []string{"--gossip-listen", ":7946"}, nil, "cartd keygen"},
		{"link port without a key", nil, []string{"CARTD_LINK_LISTEN=:7947"}, "--link-listen"},
		{"failures to tolerate without a key", []string{"--tolerate", "1"}, nil, "--tolerate needs a cluster key"},
		{"two keys", with("--cluster-key", key), nil, "contradict"},
		{"two keys, one a variable", with(), []string{"CARTD_CLUSTER_KEY=" + key}, "contradict"},
		{"no key in the flag", []string{"--cluster-key", ""}, nil, "--cluster-key is not a cluster key"},
		{"a short key", []string{"--cluster-key", key[:40]}, nil, "--cluster-key is not a cluster key"},
		{"a short key in a file", nil, []string{"CARTD_CLUSTER_KEY_FILE=" + bad}, "bad: line 1 is not a cluster key"},
		{"an all-zero key", []string{"--cluster-key", strings.Repeat("A", 43) + "="}, nil, "--cluster-key is not a cluster key"},
		{"no file", []string{"--cluster-key-file", filepath.Join(dir, "none")}, nil, "--cluster-key-file: open"},
		{"a directory", []string{"--cluster-key-file", dir}, nil, "--cluster-key-file: read"},
		{"an endless file", []string{"--cluster-key-file", "/dev/zero"}, nil, "not a key file: larger than 16384 bytes"},
		{"a file of 100 MB", []string{"--cluster-key-file", huge}, nil, "not a key file: larger than 16384 bytes"},
		{"an empty file", []string{"--cluster-key-file", file("empty", "")}, nil, "empty: no key"},
		{"a file with only comments", []string{"--cluster-key-file", file("notes", "# none\n\n")}, nil, "notes: no key"},
		{"an invalid key between valid ones", []string{"--cluster-key-file", file("middle", key+"\n"+others[0][:40]+"\n"+others[1])}, nil, "line 2 is not a cluster key"},
		{"five keys", []string{"--cluster-key-file", file("five", key+"\n# and\n"+strings.Join(others, "\n"))}, nil, "line 6 is one key too many: the limit is 4"},
		{"a key twice", []string{"--cluster-key-file", file("twice", key+"\r\n"+others[0]+"\r\n"+key+"\r\n")}, nil, "line 3 repeats the key of line 1"},
		{"one replica", with("--replicas", "1"), nil, "--replicas is 1; it must be 2 to 16"},
		{"many replicas", with("--replicas", "17"), nil, "--replicas is 17; it must be 2 to 16"},
		{"tolerate zero", with("--tolerate", "0"), nil, "--tolerate is 0; it must be 1 to 2"},
		{"tolerate all replicas", with("--tolerate", "3"), nil, "--tolerate is 3; it must be 1 to 2"},
		{"a long drain", with("--drain-time", "61s"), nil, "--drain-time is 1m1s; it must be 0 to 1m"},
		{"a negative drain time", with("--drain-time", "-1s"), nil, "--drain-time is -1s"},
		{"a short flush", with("--flush-time", "999ms"), nil, "--flush-time is 999ms; it must be 1s to 1h"},
		{"a long flush", with("--flush-time", "61m"), nil, "--flush-time is 1h1m0s"},
		{"a long drain without a key", []string{"--drain-time", "61s"}, nil, "--drain-time is 1m1s"},
		{"no region", with("--region", ""), nil, "--region"},
		{"a region of two words", with("--region", "eu west"), nil, "--region"},
		{"a long zone", with("--zone", strings.Repeat("z", 65)), nil, "--zone"},
		{"an address without a port", with("--join", "10.0.0.7"), nil, "--join"},
		{"an address of port 0", with("--join", "10.0.0.7:0"), nil, "--join"},
		{"an address without a host", with("--join", "127.0.0.1:7946,:7946"), nil, `--join is ":7946"`},
		{"a host with a port", with("--advertise-host", "10.0.0.7:7946"), nil, "--advertise-host"},
		{"no host", with("--advertise-host", "0.0.0.0"), nil, "--advertise-host"},
		{"a WAN host with a port", wan("--advertise-wan-host", "10.0.0.7:7948"), nil, "--advertise-wan-host"},
		{"a WAN host without --wan-listen", with("--advertise-wan-host", "10.0.0.7"), nil, "needs --wan-listen"},
		{"a WAN seed without a port", wan("--join-wan", "10.0.0.7"), nil, `--join-wan is "10.0.0.7"`},
		{"a WAN seed without --wan-listen", with("--join-wan", "10.0.0.7:7948", "--region", "eu"), nil, "needs --wan-listen"},
		{"--wan-listen without --region", with("--wan-listen", ":7948"), nil, "needs --region; give each region its own name"},
		{"--wan-listen without a key", []string{"--wan-listen", ":7948"}, nil, "--wan-listen needs a cluster key"},
		{"one port for two pools", wan("--wan-listen", "127.0.0.1:7946"), nil, "--gossip-listen and --wan-listen are both"},
		{"an invalid WAN address", wan("--wan-listen", "there"), nil, "--wan-listen"},
		{"one port for gossip and links", with("--link-listen", "127.0.0.1:7946"), nil, "--gossip-listen and --link-listen are both"},
		{"the API's port for links", with("--link-listen", "127.0.0.1:8080"), nil, "--listen and --link-listen are both"},
		{"no address", with("--gossip-listen", "here"), nil, "--gossip-listen"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), append([]string{"serve"}, test.args...), test.environ, &out, &out)
		output := out.String()
		if code != 2 || !strings.Contains(output, test.wantText) || strings.Count(output, "\n") != 1 || strings.Contains(output, key[:40]) || strings.Contains(output, others[0][:40]) {
			t.Errorf("%s: exit code %d: %s", test.name, code, output)
		}
	}
}

func TestJoinMayBeRepeated(t *testing.T) {
	c := mustParse(t, "--cluster-key", strings.TrimSpace(keygen(t)), "--join", "a.example:7946,[fd00::7]:7946", "--join", "10.0.0.7:1")
	if got := strings.Join(c.cluster.Join, " "); got != "a.example:7946 [fd00::7]:7946 10.0.0.7:1" {
		t.Errorf("got the seeds %s, want all three", got)
	}
	if c.cluster.Keys == nil || c.cluster.secret.value.text != "" {
		t.Error("the key was not parsed, or its text was not cleared")
	}
}
