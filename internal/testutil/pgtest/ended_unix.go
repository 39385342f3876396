//go:build unix

package pgtest

import "syscall"

// hasEnded reports whether the server process has exited, and reaps it if so.
func (s *Server) hasEnded() bool {
	var status syscall.WaitStatus
	pid, err := syscall.Wait4(s.cmd.Process.Pid, &status, syscall.WNOHANG, nil)
	if err == nil && pid == 0 {
		return false
	}
	_ = s.cmd.Process.Release() // Wait4 has reaped it
	s.cmd = nil
	return true
}
