//go:build release

package guide

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

func TestReadme(t *testing.T) {
	steps := readSteps(t, "README.md")
	for i, s := range steps {
		switch {
		case s.commands == "go test ./...\n": // .ci/run has this step
			steps[i].commands = ""
		case strings.HasPrefix(s.commands, "go run ./cmd/cartd serve"):
			steps[i].commands = inOtherTerminal(s.commands, "http://localhost:8080/readyz")
		case strings.HasPrefix(s.commands, "go run ./cmd/cartd demo"):
			steps[i].commands = inOtherTerminal(s.commands, "http://localhost:8090/demo/nodes/ap-1/readyz")
		}
	}
	steps = append(steps,
		step{commands: "curl -fsS -o /dev/null http://localhost:8080 -o /dev/null http://localhost:8080/docs\n"},
		step{commands: "curl -fsS -o /dev/null http://localhost:8090\n"},
		step{commands: "examples/curl.sh\n"},
	)
	runSteps(t, "bash", steps, "CARTD_DATA_DIR="+t.TempDir()) // so that the node leaves nothing in the checkout
}

// inOtherTerminal returns commands that start a server in the background, and wait until url responds.
func inOtherTerminal(command, url string) string {
	return fmt.Sprintf("%s &\ncurl -fs --retry 900 --retry-delay 1 --retry-all-errors %s\n", strings.TrimSpace(command), url)
}

func TestKillANode(t *testing.T) {
	const exampleURL = "postgres://me:PASSWORD@localhost/cartd_trial"
	for _, shell := range []string{"bash", "zsh"} {
		t.Run(shell, func(t *testing.T) {
			steps := readSteps(t, "docs/kill-a-node.md")
			steps[0].commands = strings.Replace(steps[0].commands, exampleURL, pgtest.Start(t).URL, 1)
			steps = append(steps, step{commands: "test ! -e \"$trial\"\n! grep -sx cartd /proc/*/comm || false\n"})
			runSteps(t, shell, steps, "PATH="+pgtest.Programs(t)+string(os.PathListSeparator)+os.Getenv("PATH"))
		})
	}
}

// A step is a block of commands, and the output that its page shows.
type step struct{ commands, shown string }

// readSteps returns a page's sh blocks, each with the text block that follows it.
func readSteps(t *testing.T, page string) (steps []step) {
	t.Helper()
	for _, match := range fenced.FindAllStringSubmatch(testutil.ReadFile(t, page), -1) {
		switch language, text := match[1], match[2]; language {
		case "sh":
			steps = append(steps, step{commands: text})
		case "text":
			steps[len(steps)-1].shown += text
		}
	}
	return steps
}

const endOfStep = "\n-- end of step --\n"

// runSteps runs the steps in one shell in the checkout, and compares their output with the page's. The shell has its own
// network and PID namespaces, so the page's ports are free and no server outlives it.
func runSteps(t *testing.T, shell string, steps []step, env ...string) {
	t.Helper()
	script := "set -eu -o pipefail\nip link set lo up\n"
	for _, s := range steps {
		script += s.commands + "printf %s '" + endOfStep + "'\n"
	}
	file := filepath.Join(t.TempDir(), "steps.sh")
	harness.NoError(t, os.WriteFile(file, []byte(script), 0o600))

	args := []string{"--net", "--pid", "--fork", "--kill-child", "--mount-proc", testutil.Tool(t, shell), file}
	if os.Geteuid() != 0 {
		args = append([]string{"--map-root-user"}, args...)
	}
	cmd := exec.CommandContext(t.Context(), testutil.Tool(t, "unshare"), args...)
	cmd.Dir = testutil.Path()
	cmd.Env = append(harness.Environment(), env...)
	began := time.Now()
	output, err := cmd.CombinedOutput()
	t.Logf("after %v:\n%s", time.Since(began).Round(time.Second), output)

	outputs := strings.Split(string(output), endOfStep)
	if err != nil {
		t.Fatalf("these commands failed: %v\n%s", err, steps[min(len(outputs), len(steps))-1].commands)
	}
	for i, s := range steps {
		for line := range strings.Lines(s.shown) {
			if !shows(outputs[i], line) {
				t.Errorf("the page shows %q, which is missing from the output of\n%s", line, s.commands)
			}
		}
	}
}

var (
	cartID = regexp.MustCompile(`"id":"[\w-]{22}"`)
	// zeroCount matches a verdict such as "lost 0", whose number is no placeholder.
	zeroCount = regexp.MustCompile(`^[a-z ]+ 0( |$)`)
)

// shows reports whether output has a line of a page. Ids and measurements may differ, but counts of zero and JSON may not.
func shows(output, line string) bool {
	output = strings.Join(strings.Fields(output), " ") + " "
	line = strings.Join(strings.Fields(line), " ")
	if isJSON := strings.Contains(line, `":`); isJSON {
		pattern := cartID.ReplaceAllLiteralString(regexp.QuoteMeta(line), cartID.String())
		return regexp.MustCompile(strings.ReplaceAll(pattern, "…", ".*")).MatchString(output)
	}
	return handbook.Has(output, line) && strings.Contains(output, zeroCount.FindString(line))
}
