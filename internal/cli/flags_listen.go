package cli

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
)

const (
	bindFlag        = "bind"
	listenFlag      = "listen"
	adminListenFlag = "admin-listen"
)

// listener is a flag that holds a listen address.
type listener struct {
	flag    string
	address *string
}

// listeners returns the listeners that the node will open.
func (c *config) listeners() []listener {
	all := []listener{{listenFlag, &c.listen}, {adminListenFlag, &c.adminListen}}
	if c.cluster.Keys != nil {
		all = append(all, listener{"gossip-listen", &c.cluster.GossipListen}, listener{"link-listen", &c.cluster.LinkListen})
		if c.cluster.WANListen != "" {
			all = append(all, listener{wanListenFlag, &c.cluster.WANListen})
		}
	}
	return all
}

// applyBind makes --bind the host of each listener whose flag is not set or has only a port. It skips the admin
// listener, which has no authentication.
func (c *config) applyBind(given func(flag string) bool) error {
	if !given(bindFlag) {
		return nil
	}
	bind := c.bind
	bracketed := len(bind) > 2 && bind[0] == '[' && bind[len(bind)-1] == ']'
	if bracketed {
		bind = bind[1 : len(bind)-1]
	}
	if _, err := netip.ParseAddr(bind); err != nil && !isHost(bind) {
		return fmt.Errorf("--%s is %q; it must be an IP address or host name of this machine, without a port", bindFlag, c.bind)
	}
	resolved, err := net.ResolveIPAddr("ip", bind)
	if err == nil {
		err = checkNotLoopback(bind, resolved.IP)
	}
	if err != nil {
		return fmt.Errorf("--%s: %w", bindFlag, err)
	}
	for _, l := range c.listeners() {
		host, port, err := net.SplitHostPort(*l.address)
		hasOwnHost := host != "" && given(l.flag)
		followsBind := l.flag != adminListenFlag && !hasOwnHost
		if err == nil && followsBind {
			*l.address = net.JoinHostPort(bind, port)
		}
	}
	return nil
}

// checkNotLoopback rejects a host name that unexpectedly stands for a loopback address, as a machine's own name does on
// Debian. Each node would then serve alone.
func checkNotLoopback(host string, ip net.IP) error {
	_, err := netip.ParseAddr(host)
	explicit := err == nil || strings.EqualFold(host, "localhost")
	if explicit || !ip.IsLoopback() {
		return nil
	}
	return fmt.Errorf("%s is the loopback address %s on this machine, which other machines cannot reach; use the machine's IP address",
		host, ip)
}

// checkListeners rejects invalid listen addresses, and any address that two listeners share.
func (c *config) checkListeners() error {
	all := c.listeners()
	for i, l := range all {
		address := *l.address
		if _, err := net.ResolveTCPAddr("tcp", address); err != nil || address == "" {
			return fmt.Errorf("--%s is %q; it must be an address such as 127.0.0.1:8080", l.flag, address)
		}
		for _, other := range all[:i] {
			if address == *other.address && !strings.HasSuffix(address, ":0") {
				return fmt.Errorf("--%s and --%s are both %s; each listener needs its own address", other.flag, l.flag, address)
			}
		}
	}
	return nil
}
