package chaos

import (
	"errors"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"cartd/test/internal/harness"
)

const (
	// quotaPeriod is the default period of a cgroup's CPU limit.
	quotaPeriod = 100 * time.Millisecond
	// quotaResolution is the shortest interval between two readings of a process's CPU time.
	quotaResolution = 3 * time.Millisecond

	// These are special limits, in millicores.
	frozen    = 0
	unlimited = math.MaxInt32
)

// quota imitates a container's CPU limit, because a test cannot create a real cgroup on every machine. A process that has
// used its share of a period is stopped until the next one.
//
// A helper process enforces the limit. The test's own process is busiest when the nodes are, so it would stop them late, and give
// them the most time when they are overloaded.
type quota struct {
	*sharedQuota
	path string // of the file that holds the shared part
}

// sharedQuota is the memory that the test shares with the helper.
type sharedQuota struct {
	millicores atomic.Int64
	lateness   atomic.Int64 // the longest delay of a period's start, in nanoseconds
}

// quotaHelper is the program name under which the test's binary runs as the helper.
const quotaHelper = "cartd-quota"

func newQuota(t *testing.T) *quota {
	t.Helper()
	path := filepath.Join(t.TempDir(), "quota")
	harness.NoError(t, os.WriteFile(path, make([]byte, unsafe.Sizeof(sharedQuota{})), 0o600))

	shared, err := mapQuota(path)
	harness.NoError(t, err)
	shared.millicores.Store(unlimited)
	return &quota{sharedQuota: shared, path: path}
}

// mapQuota maps a page for the rest of the process's life.
func mapQuota(path string) (*sharedQuota, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	defer file.Close()

	memory, err := unix.MmapPtr(int(file.Fd()), 0, nil, unsafe.Sizeof(sharedQuota{}), unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED)
	return (*sharedQuota)(memory), err
}

// apply limits the process until stop is called.
func (q *quota) apply(t *testing.T, process *os.Process) (stop func()) {
	t.Helper()
	helper := exec.Command("/proc/self/exe", q.path, strconv.Itoa(process.Pid))
	helper.Args[0] = quotaHelper
	helper.Stderr = os.Stderr
	helper.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keep Ctrl-C from reaching it

	input, err := helper.StdinPipe()
	harness.NoError(t, err)
	harness.NoError(t, helper.Start())

	return func() {
		if err := errors.Join(input.Close(), helper.Wait()); err != nil {
			t.Errorf("the CPU limit has failed: %v", err)
		}
	}
}

func (c *cluster) limitAll(millicores int64) {
	for _, n := range c.nodes {
		n.quota.millicores.Store(millicores)
	}
}

// runQuotaHelper limits a process until standard input is closed, which also happens if the test is killed.
func runQuotaHelper(path, pidText string) error {
	shared, err := mapQuota(path)
	if err != nil {
		return err
	}

	pid, err := strconv.Atoi(pidText)
	if err != nil {
		return err
	}
	process, err := os.FindProcess(pid)
	if err != nil {
		return err
	}

	done := make(chan struct{})
	var enforcing sync.WaitGroup
	enforcing.Go(func() { shared.enforce(process, done) })
	defer enforcing.Wait()
	defer close(done)

	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

// enforce ignores the errors of its signals, which fail only if the process has exited.
func (q *sharedQuota) enforce(process *os.Process, done <-chan struct{}) {
	var debt time.Duration // what the process used above its share, before it could be stopped
	stopped := false
	used := cpuTime(process.Pid)

	for began := time.Now(); ; {
		share := quotaPeriod / 1000 * time.Duration(q.millicores.Load())
		allowed := used + share - min(debt, share)
		ends := began.Add(quotaPeriod)

		for time.Now().Before(ends) {
			credit := allowed - cpuTime(process.Pid)
			wait := time.Until(ends)
			switch {
			case credit > 0 && stopped:
				_ = process.Signal(syscall.SIGCONT)
			case credit <= 0 && !stopped:
				_ = process.Signal(syscall.SIGSTOP)
			}
			stopped = credit <= 0
			if !stopped {
				wait = min(wait, max(credit, quotaResolution))
			}

			select {
			case <-time.After(wait):
			case <-done:
				return
			}
		}

		used = cpuTime(process.Pid)
		debt = max(0, used-allowed)
		began = time.Now()
		q.lateness.Store(max(q.lateness.Load(), int64(began.Sub(ends))))
	}
}

// cpuTime returns the CPU time of all threads of a process, or 0 if it has exited.
func cpuTime(pid int) time.Duration {
	const schedulerClock = 2 // CPUCLOCK_SCHED, in the encoding of clock_getcpuclockid(3)
	var used unix.Timespec
	if err := unix.ClockGettime(^int32(pid)<<3|schedulerClock, &used); err != nil {
		return 0
	}
	return time.Duration(used.Nano())
}
