package wan

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"cartd/internal/testutil"
	"cartd/test/internal/netns"
)

const (
	namespacePrefix = "cartd-link-" // followed by the process id and a serial number
	tunPath         = "/dev/net/tun"
	device          = "wan"
)

var endsCreated atomic.Int64

// End is the namespace at one end of a [Link].
type End struct {
	netns.Namespace
	Address string // the IP address at which the other end reaches it

	tb  testing.TB
	tun *os.File
}

func skipUnlessSupported(tb testing.TB) {
	tb.Helper()
	if os.Geteuid() != 0 {
		tb.Skip("the link needs root, to create network namespaces")
	}

	tun, err := os.OpenFile(tunPath, os.O_RDWR, 0)
	if err != nil {
		tb.Skipf("the link needs a TUN device: %v", err)
	}
	defer tun.Close()
	testutil.Tool(tb, "ip")
}

// removeStale removes the namespaces of test processes that were killed.
func removeStale() {
	for _, n := range netns.List(namespacePrefix) {
		var pid int
		_, err := fmt.Sscanf(string(n), namespacePrefix+"%d-", &pid)
		if err == nil && errors.Is(unix.Kill(pid, 0), unix.ESRCH) {
			_ = n.Remove() // a concurrent run may have been faster
		}
	}
}

func newEnd(tb testing.TB, address string) *End {
	tb.Helper()
	name := fmt.Sprintf("%s%d-%d", namespacePrefix, os.Getpid(), endsCreated.Add(1))
	e := &End{Namespace: netns.Add(tb, name), Address: address, tb: tb}
	tb.Cleanup(func() { e.check(e.Remove()) })

	e.check(e.Do(e.createDevice))
	e.IP(tb, "address", "add", address+"/30", "dev", device)
	// With a short queue, the device would drop packets whenever this process waits for a core.
	e.IP(tb, "link", "set", device, "up", "mtu", strconv.Itoa(mtu), "txqueuelen", strconv.Itoa(maxInFlight))
	return e
}

// createDevice creates the TUN device in the calling thread's namespace.
func (e *End) createDevice() error {
	request, err := unix.NewIfreq(device)
	if err != nil {
		return err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)

	// Go's poller lets Close interrupt Read, but can only watch the descriptor once it has a device.
	fd, err := unix.Open(tunPath, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("open %s: %w", tunPath, err)
	}
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return errors.Join(fmt.Errorf("create a TUN device: %w", err), unix.Close(fd))
	}
	e.tun = os.NewFile(uintptr(fd), tunPath)
	return nil
}

func (e *End) check(err error) {
	e.tb.Helper()
	if err != nil {
		e.tb.Fatal(err)
	}
}
