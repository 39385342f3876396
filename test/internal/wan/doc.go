// Package wan joins two network namespaces by a long-distance link, with delay, loss, a limited rate and a stateful firewall.
//
// The link moves IP packets between two TUN devices, so retransmissions, congestion control and keep-alives are the kernel's
// own. A TCP relay would hide them, because it acknowledges every segment itself. The link does not reorder packets, lose them in
// bursts or carry IPv6.
//
// Each end can reach only itself and the other end. A test talks to the programs there through relays between loopback
// addresses, which bypass the link. Nothing else is created in the test's own namespace, so many links can exist at once.
package wan
