//go:build unix

package handbook

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil"
)

// patience bounds the wait for a job.
const patience = 3 * time.Minute

// Operator has a page and a shell. It is for the goroutine of the test alone.
type Operator struct {
	// Dir is where commands are run. Every user may write there, and it is gone after the test.
	Dir string
	// User runs the commands; nil is that of the test.
	User *syscall.Credential

	tb       testing.TB
	page     *Page
	ran      map[block]bool
	root     string // has Dir, the stand-ins, the hosts and the output of jobs
	environ  []string
	standIns map[string]func(args ...string) error
	calls    <-chan call
	port     int // that stand-ins call
}

func newOperator(tb testing.TB, p *Page, programs []string) *Operator {
	tb.Helper()
	testutil.Tool(tb, "bash")
	o := &Operator{tb: tb, page: p, ran: make(map[block]bool), standIns: make(map[string]func(...string) error)}
	var err error
	o.root, err = os.MkdirTemp("", "handbook") //nolint:usetesting // other users enter it, and paths of sockets must be short
	o.must(err)
	tb.Cleanup(func() { o.must(os.RemoveAll(o.root)) })
	o.must(os.Chmod(o.root, 0o755))
	o.Dir = o.folder("home")
	o.Set("PATH", strings.Join(append(append([]string{o.folder("bin")}, programs...), os.Getenv("PATH")), ":"))
	o.Set("HOME", o.Dir)
	o.Set("TMPDIR", o.folder("tmp"))
	o.Set("PGHOST", o.Dir) // never the machine's own server
	o.listen()
	o.program("ssh", ssh)
	o.StandIn("systemctl", func(...string) error { return errors.New("the scenario has no services") })
	return o
}

func (o *Operator) must(err error) {
	o.tb.Helper()
	if err != nil {
		o.tb.Fatal(err)
	}
}

func (o *Operator) folder(name string) string {
	o.tb.Helper()
	path := filepath.Join(o.root, name)
	o.must(errors.Join(os.MkdirAll(path, 0o700), os.Chmod(path, 0o777)))
	return path
}

// Set exports a variable to the commands that follow. They have none of the test's own but PATH.
func (o *Operator) Set(name, value string) { o.environ = append(o.environ, name+"="+value) }

// Job is commands that were started.
type Job struct {
	o      *Operator
	script string
	cmd    *exec.Cmd
	output string // a file: a pipe would be held open by servers that the commands start
	done   chan struct{}
}

// Start starts commands in a bash of their own, which ends at the first that fails or names an unset variable.
// What they leave in the background is killed when the test ends.
func (o *Operator) Start(script string) *Job {
	o.tb.Helper()
	output, err := os.CreateTemp(o.root, "output")
	o.must(err)
	cmd := exec.Command("bash", "-euo", "pipefail", "-c", script)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = o.Dir, o.environ, output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: o.User}
	o.must(errors.Join(cmd.Start(), output.Close()))
	j := &Job{o: o, script: script, cmd: cmd, output: output.Name(), done: make(chan struct{})}
	group, empty := -cmd.Process.Pid, false
	go func() {
		defer close(j.done)
		_ = cmd.Wait() // the exit code is read from ProcessState
		empty = syscall.Kill(group, 0) != nil
	}()
	o.tb.Cleanup(func() {
		if !j.Ended() || !empty { // the id of an empty group may be another's by now
			_ = syscall.Kill(group, syscall.SIGKILL) // an error means that all have ended
		}
		<-j.done
	})
	return j
}

// Ended reports whether the commands have ended.
func (j *Job) Ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// Output returns what was printed so far, to standard output and standard error.
func (j *Job) Output() string {
	j.o.tb.Helper()
	output, err := os.ReadFile(j.output)
	j.o.must(err)
	return string(output)
}

// Wait returns what the commands printed, and their exit code. Stand-ins act while it waits.
func (j *Job) Wait() (output string, code int) {
	j.o.tb.Helper()
	deadline := time.After(patience)
	for {
		select {
		case c := <-j.o.calls:
			j.o.answer(c)
		case <-j.done:
			return j.Output(), j.cmd.ProcessState.ExitCode()
		case <-deadline:
			j.o.tb.Fatalf("no end of\n%s\nwhich printed\n%s", j.script, j.Output())
		}
	}
}

// Exits is Wait where the exit code is known.
func (j *Job) Exits(want int) string {
	j.o.tb.Helper()
	output, code := j.Wait()
	if code != want {
		j.o.tb.Fatalf("exit code %d, not %d, of\n%s\nwhich printed\n%s", code, want, j.script, output)
	}
	return output
}

// Succeeds is Exits(0).
func (j *Job) Succeeds() string {
	j.o.tb.Helper()
	return j.Exits(0)
}
