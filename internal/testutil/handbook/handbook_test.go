//go:build unix

package handbook

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// failures is a testing.TB that records Errorf messages instead of failing the test.
type failures struct {
	testing.TB
	messages []string
}

func (f *failures) Errorf(format string, args ...any) {
	f.messages = append(f.messages, fmt.Sprintf(format, args...))
}

func (f *failures) want(parts ...string) {
	f.Helper()
	if !slices.EqualFunc(f.messages, parts, strings.Contains) {
		f.TB.Errorf("got failures %q, want %q", f.messages, parts)
	}
	f.messages = nil
}

func TestSkippedBlocksFail(t *testing.T) {
	f, p := &failures{TB: t}, Read(t, "testdata/page.md")
	p.Covered(f, Scenario{Sections: []string{"Restart", "Gone"}})
	f.want(`no section "Gone"`, `the commands of "Hosts"`)
	o := newOperator(f, p, nil)
	o.Section("Restart").Start("systemctl").Exits(1)
	o.checkAllRan([]string{"Restart", "Hosts"})
	f.want(`"Hosts" was not run`)
}

func TestSaysAndShows(t *testing.T) {
	f := &failures{TB: t}
	s := newOperator(f, Read(t, "testdata/page.md"), nil).Section("Restart")
	s.Says("within 15 s", "5 s", "ssh")
	f.want(`does not say "5 s"`, `does not say "ssh"`)
	s.Shows("[::1]:80: away for\n  12ms: no route (again)", s.Block("away"))
	f.want()
	s.Shows("[::1]:80: back for 12ms: no route (again)", s.Block("away"), "no route")
	f.want(`does not say "no route"`, "which is missing from the output")
}

func TestShell(t *testing.T) {
	Read(t, "testdata/page.md").Follow(t, Scenario{Sections: []string{"Restart", "Hosts"}, Run: func(t *testing.T, o *Operator) {
		o.Start("echo $UNIT").Exits(1)
		o.Start("false | true; true").Exits(1)
		o.Set("UNIT", "cartd")
		o.StandIn("systemctl", func(args ...string) error {
			if args[0] == "stop" {
				return nil
			}
			return errors.New(strings.Join(args, "+"))
		})
		if output := o.Section("Restart").Start("systemctl").Exits(1); output != "systemctl: start+cartd\n" {
			t.Errorf("unexpected output of the stub: %q", output)
		}
		if output := o.Section("Restart").Inline("echo …").Succeeds(); output != "all is well\n" {
			t.Errorf("unexpected output of the inline command: %q", output)
		}
		o.Section("Hosts").Start("ssh").Exits(255)
		o.Host("one", "ZONE=a b")
		if output := o.Section("Hosts").Run("ssh"); output != "hello\nhost-one a b\n" {
			t.Errorf("unexpected output of ssh: %q", output)
		}
	}})
}

func TestSeveralFilesAreOnePage(t *testing.T) {
	second := filepath.Join(t.TempDir(), "second.md")
	if err := os.WriteFile(second, []byte("# Recovery\n\nRestore it:\n\n```sh\ntrue\n```\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := &failures{TB: t}
	p := Read(t, "testdata/page.md", second)
	p.Says(f, "Recovery", "Restore it")
	p.Covered(f, Scenario{Sections: []string{"Restart", "Hosts"}})
	f.want(`second.md:5: no scenario runs the commands of "Recovery"`)
}
