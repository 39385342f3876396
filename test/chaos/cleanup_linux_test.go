package chaos

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// workDir returns the temporary directory of the run with the given process id.
func workDir(pid int) string {
	return filepath.Join(os.TempDir(), namespacePrefix+strconv.Itoa(pid))
}

// removeRun removes a run's processes, network, mounts and files.
func removeRun(pid int) error {
	return errors.Join(removeNetwork(pid), unmount(workDir(pid)), os.RemoveAll(workDir(pid)))
}

// removeStale cleans up after earlier runs that were killed.
func removeStale() (err error) {
	stale := make(map[int]bool)
	for _, pattern := range []string{"/run/netns/" + namespacePrefix + "*", filepath.Join(os.TempDir(), namespacePrefix+"*")} {
		paths, e := filepath.Glob(pattern)
		err = errors.Join(err, e)
		for _, path := range paths {
			number, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(path), namespacePrefix), "-")
			if pid, e := strconv.Atoi(number); e == nil {
				stale[pid] = pid == os.Getpid() || !isChaosTest(pid)
			}
		}
	}
	for pid, dead := range stale {
		if dead {
			err = errors.Join(err, removeRun(pid))
		}
	}
	return err
}

// isChaosTest reports whether pid is a test process of this package. It checks the name, because an unrelated process
// may have reused the id.
func isChaosTest(pid int) bool {
	name, err := os.ReadFile(fmt.Sprintf("/proc/%d/comm", pid))
	return err == nil && strings.TrimSpace(string(name)) == "chaos.test"
}

// unmount unmounts every file system below dir.
func unmount(dir string) (err error) {
	mounts, err := os.ReadFile("/proc/self/mounts")
	for line := range strings.Lines(string(mounts)) {
		if fields := strings.Fields(line); strings.HasPrefix(fields[1], dir+"/") {
			err = errors.Join(err, syscall.Unmount(fields[1], syscall.MNT_DETACH))
		}
	}
	return err
}
