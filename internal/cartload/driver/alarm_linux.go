package driver

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// alarm sleeps with a precision of a few microseconds, using a timerfd. Go's timers can be a millisecond late in an
// idle process, but its network poller notices a readable file immediately. A sleeping system call would hold one of
// the runtime's processors, and could leave the network unpolled for 10 ms.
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
	a.raw, err = a.file.SyscallConn()
	if err != nil {
		a.close()
		return nil, err
	}
	return a, nil
}

func (a *alarm) close() { _ = a.file.Close() }

// sleep blocks for d. It never reads the timerfd, because setting the timer again clears it.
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
