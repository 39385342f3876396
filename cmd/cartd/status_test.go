package main

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"cartd/internal/ops/status"
	"cartd/internal/testutil/pgtest"
)

// ask runs a command for operators.
func ask(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, err bytes.Buffer
	code = run(t.Context(), args, nil, &out, &err)
	return code, out.String(), err.String()
}

// TestOperatorsCommands asks the nodes of a region, and one that is alone.
func TestOperatorsCommands(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	key := strings.TrimSpace(keygen(t))
	a := startMember(t, key, nil, "--database-url", url, "--zone", "one")
	b := startMember(t, key, []*member{a}, "--database-url", url, "--zone", "two")
	a.wantReady()
	b.wantReady()
	single := startMember(t, key, nil, "--data-dir", t.TempDir())
	admin := a.AdminAddr().String() + "," + b.AdminAddr().String()

	await(t, "the region is fine", func() bool {
		code, stdout, _ := ask(t, "status", "--admin", admin)
		return code == 0 && strings.HasPrefix(stdout, "ok: ") && strings.Count(stdout, " up ") == 2
	})
	code, stdout, stderr := ask(t, "members", "--admin", a.AdminAddr().String())
	lines := strings.Split(stdout, "\n")
	if code != 0 || len(lines) != 4 || !strings.HasPrefix(lines[1], a.Region().Status().Self.Name) || !strings.Contains(lines[1], "this node") ||
		!strings.HasPrefix(lines[2], b.Region().Status().Self.Name) || !strings.Contains(lines[2], b.Addr().String()) {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	code, stdout, _ = ask(t, "status", "--json", "--admin", a.AdminAddr().String())
	if z := new(status.Document); code != 0 || json.Unmarshal([]byte(stdout), z) != nil || z.Node.Name != a.Region().Status().Self.Name {
		t.Errorf("exit code %d: %s", code, stdout)
	}

	// Nobody else can hold a write of this one, and its file acknowledges nothing.
	if code, stdout, _ := ask(t, "status", "--admin", single.AdminAddr().String()); code != int(exitFailing) || !strings.HasPrefix(stdout, "failing: ") {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	b.halt()
	await(t, "the region is at risk", func() bool {
		code, stdout, _ := ask(t, "status", "--admin", admin)
		return code == int(exitAtRisk) && strings.Contains(stdout, "only the database holds writes") && strings.Contains(stdout, "no answer")
	})
	if code, stdout, stderr := ask(t, "members", "--admin", admin); code != 1 || !strings.Contains(stdout, "this node") || !strings.Contains(stderr, b.AdminAddr().String()) {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	if code, stdout, stderr := ask(t, "status", "--admin", b.AdminAddr().String()); code != 1 || stdout != "" || strings.Count(stderr, "\n") != 1 {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
	// The API is no operators' listener.
	if code, _, stderr := ask(t, "status", "--admin", a.Addr().String()); code != 1 || !strings.Contains(stderr, "no operators' listener") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

// A node that is alone has a status, too, and its commands run in the environment of serve.
func TestOperatorsCommandsAlone(t *testing.T) {
	p := start(t, t.TempDir())
	address := strings.TrimPrefix(p.admin, "http://")
	var out bytes.Buffer
	code := run(t.Context(), []string{"status"}, []string{"CARTD_ADMIN=" + address, "CARTD_DATA_DIR=x"}, &out, &out)
	if code != 0 || !strings.HasPrefix(out.String(), "ok: every acknowledged write is held by this node's disk\n") {
		t.Errorf("exit code %d: %s", code, &out)
	}
	if code, stdout, _ := ask(t, "status", "--json", "--admin", address+","+address); code != 0 || strings.Count(stdout, `"checks"`) != 1 {
		t.Errorf("a node that was named twice was not asked once: exit code %d: %s", code, stdout)
	}
	if code, stdout, _ := ask(t, "members", "--admin", address); code != 0 || stdout != "This node is alone: it has no cluster key.\n" {
		t.Errorf("exit code %d: %s", code, stdout)
	}
	for _, args := range [][]string{{"status", "--admin", "here"}, {"members", "--admin", ""}, {"status", "now"}} {
		if code, _, stderr := ask(t, args...); code != 2 || strings.Count(stderr, "\n") != 1 {
			t.Errorf("%v: exit code %d: %s", args, code, stderr)
		}
	}
}
