package proc

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Thread states in /proc, as proc_pid_stat(5) lists them.
const (
	exited  = "ZX"
	stopped = "Tt"
)

// Suspend stops the processes, and waits until none of their threads runs.
func Suspend(pids ...int) error { return signalAndWait(pids, syscall.SIGSTOP, stopped+exited) }

// Kill kills the processes, and waits until they have exited. It does not reap them.
func Kill(pids ...int) error { return signalAndWait(pids, syscall.SIGKILL, exited) }

// Resume continues suspended processes.
func Resume(pids ...int) error { return signalAll(pids, syscall.SIGCONT) }

func signalAll(pids []int, signal syscall.Signal) error {
	var errs []error
	for _, pid := range pids {
		if err := syscall.Kill(pid, signal); !errors.Is(err, syscall.ESRCH) { // ESRCH means that it has already exited
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func signalAndWait(pids []int, signal syscall.Signal, states string) error {
	if err := signalAll(pids, signal); err != nil {
		return err
	}
	deadline := time.After(time.Minute)
	poll := time.Tick(time.Millisecond)
	for _, pid := range pids {
		for !allThreadsIn(pid, states) {
			select {
			case <-poll:
			case <-deadline:
				return fmt.Errorf("process %d still runs a minute after signal %d", pid, signal)
			}
		}
	}
	return nil
}

// allThreadsIn reports whether each remaining thread of a process is in one of the states.
func allThreadsIn(pid int, states string) bool {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", pid)) // fails only for a malformed pattern
	for _, path := range threads {
		stat, err := os.ReadFile(path)
		if err != nil {
			continue // the thread has exited
		}
		// The state follows the command name, which is in parentheses.
		fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
		if !strings.Contains(states, string(fields[0])) {
			return false
		}
	}
	return true
}
