// Package network simulates the network between the demo's nodes. It uses real loopback connections and datagrams, and
// adds the delays, packet loss and partitions of links between regions.
//
// Each node is a [Host] with its own virtual address, such as 10.1.0.1, which only hosts of the same [Network] can
// reach. A listener is really a loopback port. Dialing it creates a relay between the caller and that port. The relay
// delays the data in each direction and preserves its order. While a link is cut, the relay stalls, as in a real
// partition: nothing arrives, and neither side gets an error.
//
// [Network.Change] configures the link between two hosts in one direction.
package network
