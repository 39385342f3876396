//go:build unix

package pgtest

import (
	"errors"
	"os"
	"os/user"
	"strconv"
	"syscall"
)

// runAs returns the process attributes for a server. PostgreSQL cannot run as root, so under root runAs selects an
// unprivileged user and makes that user the owner of dir.
func runAs(dir string) (*syscall.SysProcAttr, error) {
	attr := &syscall.SysProcAttr{Setpgid: true} // shields the server from Ctrl-C, so that the test controls the shutdown order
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
	return nil, errors.New("pgtest: cannot run a server as root, and the users postgres and nobody do not exist")
}

// User returns the credentials of a user that may run PostgreSQL, and makes that user the owner of dir. It returns nil
// if the test's own user can run it.
func User(tb TB, dir string) *syscall.Credential {
	tb.Helper()
	attr, err := runAs(dir)
	if err != nil {
		tb.Fatal(err)
	}
	return attr.Credential
}

// own makes the server's user the owner of path.
func (s *Server) own(path string) error {
	if u := s.attr.Credential; u != nil {
		return os.Chown(path, int(u.Uid), int(u.Gid))
	}
	return nil
}
