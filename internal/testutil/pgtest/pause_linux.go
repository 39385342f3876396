package pgtest

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"cartd/internal/testutil/proc"
)

// Pause suspends all server processes until [Server.Resume], so that the server appears to hang. It returns their pids.
func (s *Server) Pause(tb testing.TB) []int {
	tb.Helper()
	pids, err := processes(s.Pid())
	s.paused = pids
	if err == nil {
		err = proc.Suspend(pids...)
	}
	if err != nil {
		tb.Fatal(errors.Join(err, s.resume()))
	}
	return pids
}

// Resume continues a paused server.
func (s *Server) Resume(tb testing.TB) {
	tb.Helper()
	if err := s.resume(); err != nil {
		tb.Fatal(err)
	}
}

func (s *Server) resume() error {
	pids := s.paused
	s.paused = nil
	return proc.Resume(pids...)
}

func (s *Server) killAll() error { return KillPostmaster(s.Pid()) }

// KillPostmaster kills a postmaster and all its children. Backends would otherwise outlive it for a while and keep
// committing.
func KillPostmaster(pid int) error {
	pids, err := processes(pid)
	return errors.Join(err, proc.Kill(pids...))
}

// processes returns the pids of a postmaster and its children. It first suspends the postmaster, so that no new
// children appear.
func processes(postmaster int) ([]int, error) {
	pids := []int{postmaster}
	if err := proc.Suspend(postmaster); err != nil {
		return pids, err
	}
	all, err := filepath.Glob("/proc/[0-9]*/stat")
	for _, path := range all {
		b, err := os.ReadFile(path)
		if err != nil {
			continue // the process has exited
		}
		// The state and the parent's pid follow the command name, which is in parentheses.
		fields := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
		if parent, err := strconv.Atoi(string(fields[1])); err != nil || parent != postmaster {
			continue
		}
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
		if err != nil {
			return pids, err
		}
		pids = append(pids, pid)
	}
	return pids, err
}
