package node

import (
	"net"
	"net/netip"
	"slices"
)

// warn logs what an operator may not have had in mind.
func (n *Node) warnAboutConfig() {
	c := n.config
	if c.Dev {
		n.log.Warn("--dev: every caller is trusted with every cart and with prices, as often as it likes; keep this node to yourself")
	}
	if c.Customers.KeysFrom.Secret && !c.Dev {
		n.log.Warn("--jwt-secret-file is for development: whoever can read it can be any customer; --jwks has public keys only")
	}
	if n.region == nil {
		return
	}
	if c.DatabaseURL == "" {
		n.log.Warn("carts are in a file of this node, which can die with it: a write is acknowledged only when other nodes hold it, "+
			"and not while too few are there; with --database-url the region has a store that all its nodes share",
			"needed", c.Cluster.Tolerate)
	}
	if !n.hasCheckout() {
		n.log.Info("there is no checkout: these nodes have no database in common, and need --ledger-url for it")
	}
	self := n.region.Status().Self
	if a, err := netip.ParseAddrPort(self.LinkAddr); err == nil && a.Addr().IsLoopback() && joinsOtherMachines(slices.Concat(c.Cluster.Join, c.Cluster.JoinWAN)) {
		n.log.Warn("nodes on other machines cannot reach this one: it listens on the loopback; see --gossip-listen, --link-listen, --wan-listen and --advertise-host",
			"gossip", self.GossipAddr, "link", self.LinkAddr)
	}
}

// joinsElsewhere reports whether some address to join is not on this machine.
func joinsOtherMachines(join []string) bool {
	return slices.ContainsFunc(join, func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		ip, err := netip.ParseAddr(host)
		return host != "localhost" && (err != nil || !ip.IsLoopback())
	})
}
