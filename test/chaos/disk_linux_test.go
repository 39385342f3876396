package chaos

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"cartd/internal/testutil/pgtest"
)

// mount creates dir and mounts a tmpfs of size bytes on it.
func mount(t *testing.T, dir string, size int64) {
	t.Helper()
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d,mode=755", size)); err != nil {
		t.Fatalf("mount a tmpfs: %v", err)
	}
}

// fill fills the database's disk and returns a function that frees the space. It first makes PostgreSQL switch to a new
// WAL file, so that the next commit hits the full disk.
func (r *region) fill() (free func()) {
	r.t.Helper()
	if err := pgtest.Exec(r.server.URL, "SELECT pg_switch_wal()"); err != nil {
		r.t.Fatal(err)
	}
	f, err := os.Create(filepath.Join(r.disk(), "ballast"))
	if err != nil {
		r.t.Fatal(err)
	}
	defer f.Close()
	for piece := make([]byte, 4096); err == nil; {
		_, err = f.Write(piece)
	}
	if !errors.Is(err, syscall.ENOSPC) {
		r.t.Fatal(err)
	}
	return func() {
		if err := os.Remove(f.Name()); err != nil {
			r.t.Fatal(err)
		}
	}
}

// disk returns the mount point of the database's disk. It exists only if the nemesis sets diskSize.
func (r *region) disk() string { return filepath.Join(r.cluster.dir, "disk") }

// injectFsyncFault applies fault, in the syntax of strace's --inject, to every fsync of the database until stop is
// called.
func (r *region) injectFsyncFault(fault string) (stop func()) {
	r.t.Helper()
	pids := r.server.Pause(r.t) // while paused, PostgreSQL cannot fork a process that strace would miss
	stop = r.cluster.injectSyscallFault(pids, "fsync,fdatasync", fault)
	r.server.Resume(r.t)
	return stop
}

func (c *cluster) straceLog() string { return filepath.Join(c.dir, "strace.log") }

// injectSyscallFault applies fault, in the syntax of strace's --inject, to the given system calls of the processes
// until stop is called.
func (c *cluster) injectSyscallFault(pids []int, calls, fault string) (stop func()) {
	c.t.Helper()
	args := []string{"-f", "-q", "-o", c.straceLog(), "-e", "trace=" + calls, "-e", "inject=" + calls + ":" + fault}
	for _, pid := range pids {
		args = append(args, "-p", strconv.Itoa(pid))
	}
	strace := exec.Command("strace", args...)
	strace.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var stderr bytes.Buffer
	strace.Stderr = &stderr
	if err := strace.Start(); err != nil {
		c.t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = strace.Wait() // strace exits on a signal
	}()
	stop = func() {
		_ = strace.Process.Signal(syscall.SIGTERM) // strace detaches; an error means that it has already exited
		<-done
	}
	c.t.Cleanup(stop)
	c.await("strace is attached", func() bool {
		select {
		case <-done:
			c.t.Fatalf("strace: %s", stderr.String())
		default:
		}
		return !hasUntraced(pids)
	})
	return stop
}

// hasUntraced reports whether any of the processes has no tracer attached.
func hasUntraced(pids []int) bool {
	for _, pid := range pids {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
		if err == nil && bytes.Contains(status, []byte("\nTracerPid:\t0\n")) {
			return true
		}
	}
	return false
}
