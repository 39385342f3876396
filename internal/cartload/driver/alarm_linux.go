package driver

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// alarm wakes a goroutine to some microseconds. The runtime's own timers are as coarse as a millisecond where nothing else
// goes on, but it notices at once that a file can be read, and the timer of the kernel is one. A system call that sleeps would
// keep a processor of the runtime, and may leave nobody to look at the network for 10 ms.
type alarm struct {
	file *os.File
	raw  syscall.RawConn
}

func newAlarm() (*alarm, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	a := &alarm{file: os.NewFile(uintptr(fd), "timerfd")}
	if a.raw, err = a.file.SyscallConn(); err != nil {
		a.close()
		return nil, err
	}
	return a, nil
}

func (a *alarm) close() { _ = a.file.Close() }

// sleep returns after d. Nothing is read from the timer, as setting it again clears it.
func (a *alarm) sleep(d time.Duration) {
	end := time.Now().Add(d)
	err := a.raw.Read(func(fd uintptr) (done bool) {
		left := time.Until(end)
		return left <= 0 || unix.TimerfdSettime(int(fd), 0, &unix.ItimerSpec{Value: unix.NsecToTimespec(int64(left))}, nil) != nil
	})
	if left := time.Until(end); err != nil || left > 0 {
		time.Sleep(left)
	}
}
