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
	namespace string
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
	ip(t, "link", "add", n.bridge, "type", "bridge")
	ip(t, "address", "add", netip.PrefixFrom(n.address(1), n.prefix.Bits()).String(), "dev", n.bridge)
	ip(t, "link", "set", n.bridge, "up")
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

// addHost creates a network namespace and attaches it to the bridge.
func (n *network) addHost(name string) *host {
	n.t.Helper()
	i := len(n.hosts) + 1
	h := &host{
		t:         n.t,
		name:      name,
		namespace: fmt.Sprintf("%s%d-%s", namespacePrefix, os.Getpid(), name),
		address:   n.address(byte(10 + i)),
	}
	n.hosts = append(n.hosts, h)
	veth := fmt.Sprintf("%s-%d", n.bridge, i)
	ip(n.t, "netns", "add", h.namespace)
	ip(n.t, "link", "add", veth, "type", "veth", "peer", "name", "eth0", "netns", h.namespace)
	ip(n.t, "link", "set", veth, "master", n.bridge, "up")
	ip(n.t, "-n", h.namespace, "address", "add", netip.PrefixFrom(h.address, n.prefix.Bits()).String(), "dev", "eth0")
	ip(n.t, "-n", h.namespace, "link", "set", "lo", "up")
	ip(n.t, "-n", h.namespace, "link", "set", "eth0", "up")
	return h
}

// exec returns a command that runs in the host's namespace. The started process is the program itself, not a parent of
// it.
func (h *host) exec(name string, args ...string) *exec.Cmd {
	return exec.Command("ip", append([]string{"netns", "exec", h.namespace, name}, args...)...)
}

// drop makes h drop incoming packets that the host from sends. Optional iptables match options can limit this to a
// random share.
func (h *host) drop(from *host, options ...string) {
	h.t.Helper()
	args := append([]string{"netns", "exec", h.namespace, "iptables", "-A", "INPUT", "-s", from.address.String()}, options...)
	ip(h.t, append(args, "-j", "DROP")...)
}

// heal removes the host's packet filters and returns how many packets they dropped.
func (h *host) heal() (dropped int) {
	h.t.Helper()
	list := ip(h.t, "netns", "exec", h.namespace, "iptables", "-nvxL", "INPUT")
	ip(h.t, "netns", "exec", h.namespace, "iptables", "-F", "INPUT")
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

// ip runs ip(8) and returns its output.
func ip(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("ip", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// removeNetwork deletes the namespaces and the bridge of the run with the given process id, and kills the processes in
// those namespaces. Parts that are already gone are not an error.
func removeNetwork(pid int) (err error) {
	namespaces, _ := filepath.Glob(fmt.Sprintf("/run/netns/%s%d-*", namespacePrefix, pid)) // the pattern is well-formed
	for _, path := range namespaces {
		name := filepath.Base(path)
		pids, e := exec.Command("ip", "netns", "pids", name).Output()
		err = errors.Join(err, e)
		for field := range strings.FieldsSeq(string(pids)) {
			if p, e := strconv.Atoi(field); e == nil {
				_ = syscall.Kill(p, syscall.SIGKILL) // the process may have exited
			}
		}
		err = errors.Join(err, exec.Command("ip", "netns", "delete", name).Run())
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
