// Package wallclock lets tests set the wall clock of a single process. The kernel's wall clock is shared by all
// processes, so [Build] links the program with a patched time.Now, which adds an offset that [Set] writes to a file.
// The monotonic clock is unaffected.
package wallclock

import (
	"bytes"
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

// Variable is the environment variable that holds the path of the offset file. The file must exist when the process
// starts.
const Variable = "WALL_CLOCK"

// addition is a source file that Build adds to the main package.
//
//go:embed testdata/ahead.go
var addition []byte

// readsClock matches the statement in time.Now that reads the system clocks.
var readsClock = regexp.MustCompile(`(?m)^func Now\(\) Time \{\n\t(\w+), \w+, \w+ := \w+\(\)$`)

// Build builds the main package in dir with an adjustable clock. binary is the absolute path of the result; temporary
// files are left beside it.
//
// The patched package time is passed only to the linker. Passing it to the compiler would rebuild every package that
// imports it, which takes minutes.
func Build(ctx context.Context, dir, binary string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	patched, err := compileTime(ctx, dir, binary+".time")
	if err != nil {
		return err
	}
	all, err := runGo(ctx, dir, "list", "-export", "-f", importEntry, "-deps", ".")
	if err != nil {
		return err
	}
	config, overlay := binary+".importcfg", binary+".main"
	if err := errors.Join(
		os.WriteFile(config, []byte(all+"\n"+patched), 0o600), // the later entry wins
		writeOverlay(overlay, filepath.Join(dir, "wallclock.go"), addition),
	); err != nil {
		return err
	}
	_, err = runGo(ctx, dir, "build", "-overlay", overlay, "-ldflags=-w '-importcfg="+config+"'", "-o", binary, ".")
	return err
}

// importEntry is a "go list" template that prints a line of the linker's -importcfg file.
const importEntry = "{{if .Export}}packagefile {{.ImportPath}}={{.Export}}{{end}}"

// compileTime compiles the patched package time and returns its importEntry. The patch must not move a line or define a
// symbol, because the linker rejects a package whose export data has changed.
func compileTime(ctx context.Context, dir, overlay string) (string, error) {
	root, err := runGo(ctx, dir, "env", "GOROOT")
	if err != nil {
		return "", err
	}
	path := filepath.Join(root, "src", "time", "time.go")
	source, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	if len(readsClock.FindAll(source, -1)) != 1 {
		return "", errors.New("wallclock: cannot patch time.Now in this version of Go")
	}
	source = readsClock.ReplaceAll(source, []byte("$0; $1 += ahead()"))
	source = append(source, "\n//go:linkname ahead\nfunc ahead() int64\n"...)
	if err := writeOverlay(overlay, path, source); err != nil {
		return "", err
	}
	return runGo(ctx, dir, "list", "-export", "-f", importEntry, "-overlay", overlay, "time")
}

// writeOverlay writes a file for the go command's -overlay flag that replaces the contents of path.
func writeOverlay(overlay, path string, content []byte) error {
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{path: overlay + ".go"}})
	if err != nil {
		return err
	}
	return errors.Join(os.WriteFile(overlay+".go", content, 0o600), os.WriteFile(overlay, list, 0o600))
}

func runGo(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	// Without -trimpath, an overlaid file of the standard library is recorded under its real path instead of $GOROOT. That changes
	// the export data of package time, and the linker reports a fingerprint mismatch. Disabling cgo shares the cache with make build.
	cmd.Env = append(os.Environ(), "GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath -buildvcs=false", "CGO_ENABLED=0")
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", args[0], err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// Set writes a clock offset to file. Processes that use the file then run ahead by that duration, truncated to whole
// seconds.
func Set(file string, ahead time.Duration) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(binary.NativeEndian.AppendUint64(nil, uint64(ahead/time.Second)), 0) // one word, so that the update is atomic
	return errors.Join(err, f.Close())
}
