package chaos

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"cartd/test/internal/netns"
)

// Everything that a run creates is named with one of these prefixes and the process id, so that cleanup can find it.
const (
	namespacePrefix = "cartd-chaos-" // for namespaces and the temporary directory
	linkPrefix      = "cc"           // for the bridge and its veth devices, whose names are limited to 15 bytes
)

// network is a Linux bridge with hosts attached. The root namespace also has an address on it.
type network struct {
	t      *testing.T
	bridge string
	prefix netip.Prefix
	hosts  []*host
}

// host is a network namespace.
type host struct {
	t         *testing.T
	name      string
	namespace netns.Namespace
	address   netip.Addr
}

// newNetwork creates a network that is removed when the test ends.
func newNetwork(t *testing.T) *network {
	t.Helper()
	n := &network{t: t, bridge: linkPrefix + strconv.Itoa(os.Getpid()), prefix: freePrefix(t)}
	t.Cleanup(func() {
		if err := removeNetwork(os.Getpid()); err != nil {
			t.Error(err)
		}
	})
	netns.IP(t, "link", "add", n.bridge, "type", "bridge")
	netns.IP(t, "address", "add", netip.PrefixFrom(n.address(1), n.prefix.Bits()).String(), "dev", n.bridge)
	netns.IP(t, "link", "set", n.bridge, "up")
	return n
}

// freePrefix returns a /24 of the benchmarking range (RFC 2544) that no local interface uses. The search starts at an
// offset derived from the process id, so that concurrent runs rarely collide.
func freePrefix(t *testing.T) netip.Prefix {
	t.Helper()
	own, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	const all = 2 * 256 // the number of /24 prefixes in 198.18.0.0/15
	for i := range all {
		k := (os.Getpid() + i) % all
		prefix := netip.PrefixFrom(netip.AddrFrom4([4]byte{198, byte(18 + k/256), byte(k), 0}), 24)
		taken := false
		for _, a := range own {
			p, err := netip.ParsePrefix(a.String())
			taken = taken || err == nil && p.Overlaps(prefix)
		}
		if !taken {
			return prefix
		}
	}
	t.Fatal("no free /24 in 198.18.0.0/15")
	return netip.Prefix{}
}

// address returns the address in the network whose last byte is i.
func (n *network) address(i byte) netip.Addr {
	a := n.prefix.Addr().As4()
	a[3] = i
	return netip.AddrFrom4(a)
}

// addDialers gives the root namespace more addresses, and returns a dialer for each. A crowd from one address would use up
// its ports, and the search for a free one would starve the test.
func (n *network) addDialers() []*net.Dialer {
	n.t.Helper()
	const first, last = 2, 5 // below the hosts' addresses

	var dialers []*net.Dialer
	for i := byte(first); i <= last; i++ {
		address := n.address(i)
		netns.IP(n.t, "address", "add", netip.PrefixFrom(address, n.prefix.Bits()).String(), "dev", n.bridge)
		dialers = append(dialers, &net.Dialer{LocalAddr: &net.TCPAddr{IP: address.AsSlice()}, KeepAlive: -1, Control: deferPortChoice})
	}
	return dialers
}

// deferPortChoice lets connections to different hosts share a local port, although they are bound to an address.
func deferPortChoice(_, _ string, conn syscall.RawConn) error {
	var optionErr error
	err := conn.Control(func(fd uintptr) {
		optionErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	})
	return errors.Join(err, optionErr)
}

// addHost creates a network namespace and attaches it to the bridge.
func (n *network) addHost(name string) *host {
	n.t.Helper()
	i := len(n.hosts) + 1
	h := &host{
		t:         n.t,
		name:      name,
		namespace: netns.Add(n.t, fmt.Sprintf("%s%d-%s", namespacePrefix, os.Getpid(), name)),
		address:   n.address(byte(10 + i)),
	}
	n.hosts = append(n.hosts, h)
	veth := fmt.Sprintf("%s-%d", n.bridge, i)
	netns.IP(n.t, "link", "add", veth, "type", "veth", "peer", "name", "eth0", "netns", string(h.namespace))
	netns.IP(n.t, "link", "set", veth, "master", n.bridge, "up")
	h.namespace.IP(n.t, "address", "add", netip.PrefixFrom(h.address, n.prefix.Bits()).String(), "dev", "eth0")
	h.namespace.IP(n.t, "link", "set", "eth0", "up")
	return h
}

// drop makes h drop incoming packets that the host from sends. Optional iptables match options can limit this to a
// random share.
func (h *host) drop(from *host, options ...string) {
	h.t.Helper()
	args := append([]string{"-A", "INPUT", "-s", from.address.String()}, options...)
	h.namespace.Run(h.t, "iptables", append(args, "-j", "DROP")...)
}

// heal removes the host's packet filters and returns how many packets they dropped.
func (h *host) heal() (dropped int) {
	h.t.Helper()
	list := h.namespace.Run(h.t, "iptables", "-nvxL", "INPUT")
	h.namespace.Run(h.t, "iptables", "-F", "INPUT")
	for line := range strings.Lines(list) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[2] == "DROP" {
			n, err := strconv.Atoi(fields[0])
			if err != nil {
				h.t.Fatalf("cannot parse iptables output %q", line)
			}
			dropped += n
		}
	}
	return dropped
}

// removeNetwork deletes the namespaces and the bridge of the run with the given process id, and kills the processes in
// those namespaces. Parts that are already gone are not an error.
func removeNetwork(pid int) (err error) {
	for _, namespace := range netns.List(fmt.Sprintf("%s%d-", namespacePrefix, pid)) {
		err = errors.Join(err, namespace.Remove())
	}
	// Deleting either end of a veth pair deletes both. The end inside a namespace disappears shortly after the
	// namespace's last process exits.
	links, _ := filepath.Glob(fmt.Sprintf("/sys/class/net/%s%d*", linkPrefix, pid))
	for _, path := range links {
		name := filepath.Base(path)
		if suffix := strings.TrimPrefix(name, linkPrefix+strconv.Itoa(pid)); suffix != "" && suffix[0] != '-' {
			continue // belongs to a run whose process id starts with the same digits
		}
		if out, e := exec.Command("ip", "link", "delete", name).CombinedOutput(); e != nil && !strings.Contains(string(out), "Cannot find device") {
			err = errors.Join(err, fmt.Errorf("ip link delete %s: %w: %s", name, e, out))
		}
	}
	return err
}
