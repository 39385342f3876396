package setup

import (
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"strconv"
	"strings"
)

// listener is one of a node's listeners. In a rehearsal, its value is the distance of its port from the API's.
type listener uint16

const (
	apiListener listener = iota
	adminListener
	gossipListener
	linkListener
	wanListener
	listeners
)

var (
	defaultPorts     = [listeners]string{apiPort, "8081", "7946", "7947", "7948"}
	listenerSettings = [listeners]string{"CARTD_LISTEN", "CARTD_ADMIN_LISTEN", "CARTD_GOSSIP_LISTEN", "CARTD_LINK_LISTEN", wanListenSetting}
)

// isRehearsal reports whether the plan is for a region whose nodes all run on this machine.
func (p Plan) isRehearsal() bool { return p.InPlace && len(p.Nodes) > 0 }

// CheckRehearsalNodes validates the addresses of nodes that run on this machine.
func CheckRehearsalNodes(nodes []string) error {
	var earlier []netip.AddrPort
	for _, node := range nodes {
		address, err := netip.ParseAddrPort(node)
		fits := address.Port() > 0 && int(address.Port())+int(listeners) <= 1<<16
		if err != nil || !address.Addr().IsLoopback() || !fits {
			return fmt.Errorf("--nodes has %q; with --in-place, it must list loopback addresses with ports, such as 127.0.0.1:8080,127.0.0.1:8090", node)
		}

		for _, other := range earlier {
			distance := int(address.Port()) - int(other.Port())
			if address.Addr() == other.Addr() && max(distance, -distance) < int(listeners) {
				return fmt.Errorf("the nodes %s and %s would share a port; each uses %d ports in a row", other, address, listeners)
			}
		}
		earlier = append(earlier, address)
	}
	return nil
}

// address returns where one of a node's listeners is reached.
func (p Plan) address(node string, l listener) string {
	if !p.isRehearsal() {
		return net.JoinHostPort(node, defaultPorts[l])
	}

	api := netip.MustParseAddrPort(node)
	return net.JoinHostPort(api.Addr().String(), strconv.Itoa(int(api.Port())+int(l)))
}

// addresses lists one listener of every node, separated by commas.
func (p Plan) addresses(l listener) string {
	var all []string
	for _, node := range p.Nodes {
		all = append(all, p.address(node, l))
	}
	return strings.Join(all, ",")
}

// nodeSettings returns the contents of a node's nodeFile.
func (p Plan) nodeSettings(node string) string {
	var b strings.Builder
	b.WriteString("# Settings of this node alone. They override " + settingsFile + ".\n")
	if p.isRehearsal() {
		for l := range listeners {
			fmt.Fprintf(&b, "%s=%s\n", listenerSettings[l], quote(p.address(node, l)))
		}
		fmt.Fprintf(&b, "CARTD_DATA_DIR=%s\n", quote(filepath.Join(p.Dir, nodeDir(node), "data")))
	} else {
		fmt.Fprintf(&b, "CARTD_BIND=%s\n", quote(node))
	}

	b.WriteString("\n# The rack or availability zone. A cart's copies are spread over zones.\n#CARTD_ZONE=rack-1\n")
	return b.String()
}
