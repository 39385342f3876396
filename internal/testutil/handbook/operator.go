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

// jobTimeout is how long Job.Wait waits for a script to exit.
const jobTimeout = 3 * time.Minute

// Operator runs the commands of a page in a shell. Only the test's goroutine may use it.
type Operator struct {
	// Dir is the working directory of commands. It is world-writable, and is removed after the test.
	Dir string
	// User is the user that commands run as. If it is nil, they run as the test's user.
	User *syscall.Credential

	tb       testing.TB
	page     *Page
	ran      map[block]bool
	root     string // contains Dir, the stubs, the host directories and the output of jobs
	environ  []string
	standIns map[string]func(args ...string) error
	calls    <-chan call
	port     int // that stubs connect to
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
	o.Dir = o.mkdir("home")
	o.Set("PATH", strings.Join(append(append([]string{o.mkdir("bin")}, programs...), os.Getenv("PATH")), ":"))
	o.Set("HOME", o.Dir)
	o.Set("TMPDIR", o.mkdir("tmp"))
	o.Set("PGHOST", o.Dir) // keeps commands away from the machine's own server
	o.listen()
	o.installScript("ssh", ssh)
	o.StandIn("systemctl", func(...string) error { return errors.New("the scenario has no services") })
	return o
}

func (o *Operator) must(err error) {
	o.tb.Helper()
	if err != nil {
		o.tb.Fatal(err)
	}
}

func (o *Operator) mkdir(name string) string {
	o.tb.Helper()
	path := filepath.Join(o.root, name)
	o.must(errors.Join(os.MkdirAll(path, 0o700), os.Chmod(path, 0o777)))
	return path
}

// Set exports an environment variable to all later commands. Commands inherit only PATH from the test's environment.
func (o *Operator) Set(name, value string) { o.environ = append(o.environ, name+"="+value) }

// Job is a shell script that has been started.
type Job struct {
	o      *Operator
	script string
	cmd    *exec.Cmd
	output string // path of a file; a pipe would be held open by servers that the script starts
	done   chan struct{}
}

// Start runs script in a new bash, which exits at the first failing command or unset variable. Processes that the
// script leaves in the background are killed when the test ends.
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
		if !j.Ended() || !empty { // the id of an empty process group may have been reused
			_ = syscall.Kill(group, syscall.SIGKILL) // fails only if all processes have exited
		}
		<-j.done
	})
	return j
}

// Ended reports whether the script has exited.
func (j *Job) Ended() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// Output returns the script's combined standard output and standard error so far.
func (j *Job) Output() string {
	j.o.tb.Helper()
	output, err := os.ReadFile(j.output)
	j.o.must(err)
	return string(output)
}

// Wait waits for the script to exit, and returns its output and exit code. Meanwhile it handles the script's calls to
// stubs.
func (j *Job) Wait() (output string, code int) {
	j.o.tb.Helper()
	deadline := time.After(jobTimeout)
	for {
		select {
		case c := <-j.o.calls:
			j.o.handleCall(c)
		case <-j.done:
			return j.Output(), j.cmd.ProcessState.ExitCode()
		case <-deadline:
			j.o.tb.Fatalf("timed out waiting for script:\n%s\noutput:\n%s", j.script, j.Output())
		}
	}
}

// Exits waits for the script and returns its output. It ends the test unless the exit code is want.
func (j *Job) Exits(want int) string {
	j.o.tb.Helper()
	output, code := j.Wait()
	if code != want {
		j.o.tb.Fatalf("got exit code %d, want %d; script:\n%s\noutput:\n%s", code, want, j.script, output)
	}
	return output
}

// Succeeds is like [Job.Exits] with exit code 0.
func (j *Job) Succeeds() string {
	j.o.tb.Helper()
	return j.Exits(0)
}
