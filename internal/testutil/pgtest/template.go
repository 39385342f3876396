package pgtest

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"sync"

	"cartd/internal/testutil"
)

// template returns a tar archive of an empty database. Unpacking it takes an eighth of the time of initdb. It is kept
// in memory, so it needs no cleanup.
var template = sync.OnceValues(func() (archive []byte, err error) {
	s, err := newServer(Options{})
	if err != nil {
		return nil, err
	}
	if err = s.init(s.data()); err == nil {
		archive, err = exec.Command("tar", "-cf", "-", "-C", s.dir, "data").Output()
	}
	return archive, errors.Join(err, s.remove())
})

// initEmpty fills the data directory with an empty database.
func (s *Server) initEmpty() error {
	if !testutil.Long() { // the default tier starts only the shared server, so a template would not pay off
		return s.init(s.data())
	}
	archive, err := template()
	if err != nil {
		return err
	}
	tar := exec.Command("tar", "-xf", "-", "-C", s.dir)
	tar.Stdin = bytes.NewReader(archive)
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack an empty database: %w\n%s", err, out)
	}
	return nil
}
