package node

import (
	"net"
	"net/netip"
	"slices"
)

// warnAboutConfig logs settings that are valid but risky, or probably unintended.
func (n *Node) warnAboutConfig() {
	c := n.config
	if c.Dev {
		n.log.Warn("--dev: any caller can open any cart and set prices, without rate limits; do not expose this node")
	}
	if !c.Dev && slices.ContainsFunc(c.Customers.Providers, func(p TokenProvider) bool { return p.Secret != nil }) {
		n.log.Warn("--jwt-secret-file: anyone who can read it can impersonate any customer; " +
			"prefer public keys if your identity provider has them")
	}
	if c.KeepPrices && c.Shop.CatalogURL != "" {
		n.log.Warn("--keep-prices: " +
			"quotes and checkouts do not consult --catalog-url, so a line that was added while the shop was down stays without a price")
	}
	if n.region == nil {
		return
	}
	if c.DatabaseURL == "" {
		n.log.Warn("this node stores carts in a local file, which can be lost with it, so writes fail unless enough peers hold them; "+
			"set --database-url to give the region a shared store",
			"needed", c.Cluster.Tolerate)
	}
	if !n.hasCheckout() {
		n.log.Info("checkout is disabled because these nodes do not share a database; set --ledger-url to enable it")
	}
	self := n.region.Status().Self
	a, err := netip.ParseAddrPort(self.LinkAddr)
	onLoopback := err == nil && a.Addr().IsLoopback()
	if onLoopback && joinsOtherMachines(slices.Concat(c.Cluster.Join, c.Cluster.JoinWAN)) {
		n.log.Warn("nodes on other machines cannot reach this node because it listens on a loopback address; "+
			"check --bind, --gossip-listen, --link-listen, --wan-listen and --advertise-host",
			"gossip", self.GossipAddr, "link", self.LinkAddr)
	}
}

// joinsOtherMachines reports whether any address in join is neither localhost nor a loopback IP address.
func joinsOtherMachines(join []string) bool {
	return slices.ContainsFunc(join, func(address string) bool {
		host, _, _ := net.SplitHostPort(address)
		ip, err := netip.ParseAddr(host)
		isLoopback := err == nil && ip.IsLoopback()
		return host != "localhost" && !isLoopback
	})
}
