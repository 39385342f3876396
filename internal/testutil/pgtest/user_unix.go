//go:build unix

package pgtest

import (
	"errors"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// runAs returns how to run a server, which refuses to run as root: as another user then, who owns
// dir from now on.
func runAs(dir string) (*syscall.SysProcAttr, error) {
	attr := &syscall.SysProcAttr{Setpgid: true} // an interrupted test ends it in its own order
	if os.Geteuid() != 0 {
		return attr, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, err := strconv.ParseUint(u.Uid, 10, 32)
		if err != nil {
			return nil, err
		}
		gid, err := strconv.ParseUint(u.Gid, 10, 32)
		if err != nil {
			return nil, err
		}
		attr.Credential = &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
		return attr, os.Chown(dir, int(uid), int(gid))
	}
	return nil, errors.New("pgtest: neither a user postgres nor a user nobody to run a server as")
}

// User returns who may run a server, and owns dir from now on; nil is the user of the test.
func User(tb TB, dir string) *syscall.Credential {
	tb.Helper()
	attr, err := runAs(dir)
	if err != nil {
		tb.Fatal(err)
	}
	return attr.Credential
}

// own gives a file to the user that the server runs as.
func (s *Server) own(path string) error {
	if u := s.attr.Credential; u != nil {
		return os.Chown(path, int(u.Uid), int(u.Gid))
	}
	return nil
}
