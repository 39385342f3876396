package chaos

import (
	"math"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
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
type quota struct {
	millicores atomic.Int64
	lateness   atomic.Int64 // the longest delay of a period's start, in nanoseconds
}

func newQuota() *quota {
	q := new(quota)
	q.millicores.Store(unlimited)
	return q
}

// apply limits the process until stop is called.
func (q *quota) apply(process *os.Process) (stop func()) {
	done := make(chan struct{})
	var enforcing sync.WaitGroup
	enforcing.Go(func() { q.enforce(process, done) })
	return func() {
		close(done)
		enforcing.Wait()
	}
}

// enforce ignores the errors of its signals, which fail only if the process has exited.
func (q *quota) enforce(process *os.Process, done <-chan struct{}) {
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
