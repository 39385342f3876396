package harness

import (
	"bufio"
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// Exit codes of "cartd status".
const (
	StatusAtRisk  = 3
	StatusFailing = 4
)

// Process is a running cartd.
type Process struct {
	T     testing.TB
	Cmd   *exec.Cmd
	API   string // base URLs
	Admin string

	mu   sync.Mutex
	logs bytes.Buffer
	done chan struct{} // closed after the process has exited and its log has been read
}

// Environment returns the environment for child processes. It omits the variables that would configure cartd.
func Environment() []string {
	environ := []string{"TMPDIR=" + Dir()} // so that Main removes the files of nodes that are never restarted
	for _, e := range os.Environ() {
		if !strings.HasPrefix(e, "CARTD_") && !strings.HasPrefix(e, "TMPDIR=") && !strings.HasPrefix(e, "NOTIFY_SOCKET=") {
			environ = append(environ, e)
		}
	}
	return environ
}

// Start starts cartd on a data directory and waits until it serves and has tried its ledger. It listens on free ports
// unless args override them.
func Start(t testing.TB, dir string, args ...string) *Process {
	t.Helper()
	p := Launch(t, dir, args...)
	if p.API == "" {
		t.Fatalf("cartd did not start:\n%s", p.Output())
	}
	p.awaitLedger()
	return p
}

// Launch is like [Start], but also returns if cartd exits instead of serving.
func Launch(t testing.TB, dir string, args ...string) *Process {
	t.Helper()
	cartd, _ := Build(t)
	return LaunchCommand(t, exec.Command(cartd, append(append(ServeArgs(), "--data-dir", dir), args...)...))
}

// ServeArgs returns the arguments of every node that a test starts.
func ServeArgs() []string {
	return []string{"serve", "--dev", "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0"}
}

// LaunchCommand starts cmd and returns when it serves or has exited. The process is killed at the end of the test.
func LaunchCommand(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	p := &Process{T: t, Cmd: cmd, done: make(chan struct{})}
	p.Cmd.Env = append(Environment(), p.Cmd.Env...)
	stderr, err := p.Cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	serving := make(chan [2]string, 1)
	go func() {
		defer close(p.done)
		lines := bufio.NewScanner(stderr)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			p.mu.Lock()
			p.logs.Write(append(lines.Bytes(), '\n'))
			p.mu.Unlock()
			var entry struct {
				Msg         string
				Listen      string
				TLS         bool
				AdminListen string `json:"admin_listen"`
			}
			if json.Unmarshal(lines.Bytes(), &entry) == nil && entry.Msg == "serving" {
				scheme := "http://"
				if entry.TLS {
					scheme = "https://"
				}
				serving <- [2]string{scheme + entry.Listen, "http://" + entry.AdminListen}
			}
		}
		_ = p.Cmd.Wait() // the exit code is read from ProcessState
	}()
	t.Cleanup(p.Kill)
	select {
	case at := <-serving:
		p.API, p.Admin = at[0], at[1]
	case <-p.done:
	case <-time.After(30 * time.Second):
		t.Fatalf("timed out waiting for cartd to serve or exit:\n%s", p.Output())
	}
	return p
}

// Output returns the process's log so far.
func (p *Process) Output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.logs.String()
}

// Kill kills the process and waits for it to exit.
func (p *Process) Kill() {
	_ = p.Cmd.Process.Kill() // fails only if it has already exited
	<-p.done
}

// Freeze suspends the process, and waits until all its threads have stopped. On a busy machine, they can still serve a
// request after the signal was sent.
func (p *Process) Freeze() {
	p.T.Helper()
	NoError(p.T, p.Cmd.Process.Signal(syscall.SIGSTOP))
	var status syscall.WaitStatus
	_, err := syscall.Wait4(p.Cmd.Process.Pid, &status, syscall.WUNTRACED, nil)
	NoError(p.T, err)
	if !status.Stopped() {
		p.T.Fatalf("cartd exited instead of stopping:\n%s", p.Output())
	}
}

// Ended reports whether the process has exited.
func (p *Process) Ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// ExitCode waits for the process to exit and returns its exit code.
func (p *Process) ExitCode() int {
	p.T.Helper()
	select {
	case <-p.done:
		return p.Cmd.ProcessState.ExitCode()
	case <-time.After(30 * time.Second):
		p.T.Fatalf("timed out waiting for cartd to exit:\n%s", p.Output())
		return -1
	}
}

// Terminate sends SIGTERM and returns the exit code.
func (p *Process) Terminate() int {
	p.T.Helper()
	if err := p.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		p.T.Fatal(err)
	}
	return p.ExitCode()
}

// StartOn is like [Start], but args must select the store.
func StartOn(t testing.TB, args ...string) *Process {
	t.Helper()
	cartd, _ := Build(t)
	p := LaunchCommand(t, exec.Command(cartd, append(ServeArgs(), args...)...))
	if p.API == "" {
		t.Fatalf("cartd did not start:\n%s", p.Output())
	}
	p.awaitLedger()
	return p
}
