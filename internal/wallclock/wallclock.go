// Package wallclock lets tests set the wall clock of one process. The kernel has one for all, so the program is built
// with another time.Now ([Overlay]), which adds what a file says ([Set]). The monotonic clock is left as it is.
package wallclock

import (
	"context"
	_ "embed"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Variable names the file in the environment of the process. It must be there at the start.
const Variable = "WALL_CLOCK"

// ErrUnsupported says that no program can be had whose clock can be set.
var ErrUnsupported = errors.New("no clock can be set")

// addition is a further file of the package time.
//
//go:embed testdata/ahead.go
var addition []byte

// readsClock is where time.Now reads the clocks of the machine.
var readsClock = regexp.MustCompile(`(?m)^func Now\(\) Time \{\n\t(\w+), \w+, \w+ := \w+\(\)\n`)

// Overlay writes a patched package time to a folder, and returns the file for "go build -overlay".
func Overlay(ctx context.Context, dir string) (string, error) {
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return "", err
	}
	folder := filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	source, err := os.ReadFile(filepath.Join(folder, "time.go"))
	if err != nil {
		return "", err
	}
	if len(readsClock.FindAll(source, -1)) != 1 {
		return "", fmt.Errorf("%w: this toolchain has another time.Now than those known here", ErrUnsupported)
	}
	replace := make(map[string]string)
	for name, content := range map[string][]byte{
		"time.go":  readsClock.ReplaceAll(source, []byte("$0\t$1 += ahead()\n")),
		"ahead.go": addition,
	} {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return "", err
		}
		replace[filepath.Join(folder, name)] = path
	}
	list, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, list, 0o600)
}

// Set has the clock of a file be so far ahead, in whole seconds, from now on.
func Set(file string, ahead time.Duration) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(ahead/time.Second)), 0) // at once, as one word
	return errors.Join(err, f.Close())
}
