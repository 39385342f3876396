//go:build !linux

package pgtest

import (
	"syscall"
	"testing"
)

// Pause skips the test, because pausing a server requires /proc.
func (s *Server) Pause(tb testing.TB) []int {
	tb.Skip("pausing a server requires Linux")
	return nil
}

// Resume does nothing.
func (s *Server) Resume(testing.TB) {}

func (s *Server) resume() error { return nil }

func (s *Server) killAll() error { return s.cmd.Process.Signal(syscall.SIGKILL) }
