// Package netns manages the network namespaces of tests. It needs root and ip(8).
package netns

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

const dir = "/run/netns"

// Namespace is the ip-netns(8) name of a network namespace.
type Namespace string

// IP runs ip(8) and returns its output.
func IP(tb testing.TB, args ...string) string {
	tb.Helper()
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		tb.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Add creates a namespace that has only a loopback device. The caller must remove it.
func Add(tb testing.TB, name string) Namespace {
	tb.Helper()
	IP(tb, "netns", "add", name)
	n := Namespace(name)
	n.IP(tb, "link", "set", "lo", "up")
	return n
}

// List returns the namespaces whose names start with prefix.
func List(prefix string) (found []Namespace) {
	entries, _ := os.ReadDir(dir) // the first namespace creates the directory
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), prefix) {
			found = append(found, Namespace(e.Name()))
		}
	}
	return found
}

// IP runs ip(8) in the namespace.
func (n Namespace) IP(tb testing.TB, args ...string) {
	tb.Helper()
	IP(tb, append([]string{"-n", string(n)}, args...)...)
}

// Command returns a command that runs in the namespace. The started process is the program itself, not a parent of it.
func (n Namespace) Command(name string, args ...string) *exec.Cmd {
	return exec.Command("ip", append([]string{"netns", "exec", string(n), name}, args...)...)
}

// Run runs a program in the namespace and returns its output.
func (n Namespace) Run(tb testing.TB, name string, args ...string) string {
	tb.Helper()
	return IP(tb, n.Command(name, args...).Args[1:]...)
}

// Do calls f in the namespace. The sockets and devices that f opens stay there, but goroutines that it starts run outside.
func (n Namespace) Do(f func() error) error {
	inside, err := os.Open(filepath.Join(dir, string(n)))
	if err != nil {
		return err
	}
	defer inside.Close()

	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	outside, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer outside.Close()

	if err := unix.Setns(int(inside.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("enter %s: %w", n, err)
	}
	defer func() {
		if err := unix.Setns(int(outside.Fd()), unix.CLONE_NEWNET); err != nil {
			panic(fmt.Errorf("leave %s: %w", n, err)) // other goroutines must not inherit the thread
		}
	}()
	return f()
}

// Remove kills the processes in the namespace and deletes it.
func (n Namespace) Remove() error {
	pids, err := exec.Command("ip", "netns", "pids", string(n)).Output()
	for field := range strings.FieldsSeq(string(pids)) {
		// This process is listed while its main thread is in Do.
		if pid, err := strconv.Atoi(field); err == nil && pid != os.Getpid() {
			_ = syscall.Kill(pid, syscall.SIGKILL) // the process may have exited
		}
	}
	return errors.Join(err, exec.Command("ip", "netns", "delete", string(n)).Run())
}
