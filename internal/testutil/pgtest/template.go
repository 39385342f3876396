package pgtest

import (
	"bytes"
	"errors"
	"fmt"
	"os/exec"
	"sync"
)

// template is an archive of the files of an empty database: to unpack it takes an eighth of the time of initdb. It is kept in
// memory, so that nobody has to remove it.
var template = sync.OnceValues(func() (archive []byte, err error) {
	s, err := place(Options{})
	if err != nil {
		return nil, err
	}
	if err = s.init(s.data()); err == nil {
		archive, err = exec.Command("tar", "-cf", "-", "-C", s.dir, "data").Output()
	}
	return archive, errors.Join(err, s.remove())
})

// unpackTemplate gives the server an empty database.
func (s *Server) unpackTemplate() error {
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
