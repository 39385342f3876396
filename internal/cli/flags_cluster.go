package cli

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/ops/status"
)

// clusterConfig holds the flags for running a node as a member of a region.
type clusterConfig struct {
	node.Cluster
	secret secretConfig
}

const (
	keyFileFlag = status.ClusterKeysFile

	wanListenFlag = "wan-listen"
)

// maxReplicas bounds --replicas, because every write is sent to every replica.
const maxReplicas = 16

// Bounds of --drain-time and --flush-time. Stopping a node can take as long as both together.
const (
	maxDrainTime = time.Minute
	minFlushTime = time.Second
	maxFlushTime = time.Hour
)

// clusterFlags lists the flags that are an error without a cluster key, because they have no effect on a standalone
// node.
var clusterFlags = []string{
	"join", "gossip-listen", "link-listen", "wan-listen", "join-wan", "advertise-host", "advertise-wan-host", "region", "zone",
	"replicas", "tolerate", "flush-time",
}

func (c *clusterConfig) flags(f *pflag.FlagSet) {
	defaults := node.Defaults().Cluster
	c.secret.flags(f, keyFileFlag, "file with the cluster keys, from cartd keygen; enables clustering; reloaded on change")
	f.StringVar(&c.Region, "region", defaults.Region, "name of the node's region; the nodes of a region share a database")
	f.StringVar(&c.Zone, "zone", "", "failure zone of the node, such as a rack; a cart's owners are spread over zones")
	f.StringSliceVar(&c.Join, "join", nil, "gossip addresses of other nodes, host:port; may be repeated")
	f.StringVar(&c.GossipListen, "gossip-listen", "127.0.0.1:7946", "address for membership gossip within the region, TCP and UDP")
	f.StringVar(&c.LinkListen, "link-listen", "127.0.0.1:7947", "address for replication and forwarded requests, TCP")
	f.StringVar(&c.WANListen, wanListenFlag, "",
		"address for membership gossip between regions, TCP and UDP; needs --region (default: no cross-region replication)")
	f.StringSliceVar(&c.JoinWAN, "join-wan", nil,
		"--wan-listen addresses of nodes in other regions, host:port; may be repeated; needed on one node, best set on all")
	f.StringVar(&c.AdvertiseHost, "advertise-host", "",
		"host at which other nodes reach this node (default: the host of --gossip-listen and --link-listen, or the first private address)")
	f.StringVar(&c.AdvertiseWAN, "advertise-wan-host", "",
		"host at which nodes of other regions reach this node (default: the same as --advertise-host)")
	f.IntVar(&c.Replicas, "replicas", defaults.Replicas, fmt.Sprintf("number of nodes per region that own each cart, 2 to %d", maxReplicas))
	f.IntVar(&c.Tolerate, "tolerate", defaults.Tolerate,
		"number of nodes that may fail at once without losing a write; at least 1 and less than --replicas")
	f.DurationVar(&c.DrainTime, "drain-time", defaults.DrainTime,
		fmt.Sprintf("how long a stopping node keeps serving, so that load balancers can notice, 0 to %v; "+
			"a standalone node drains only if this is set", maxDrainTime))
	f.DurationVar(&c.FlushTime, "flush-time", defaults.FlushTime,
		fmt.Sprintf("how long a stopping node waits for the database or its peers to receive its unsaved writes, %v to %v",
			minFlushTime, maxFlushTime))
}

// check reads the cluster keys and validates the other flags.
func (c *clusterConfig) check(given func(flag string) bool) error {
	if err := c.readKeys(given); err != nil {
		return err
	}
	if c.DrainTime < 0 || c.DrainTime > maxDrainTime {
		return fmt.Errorf("--drain-time is %v; it must be 0 to %v", c.DrainTime, maxDrainTime)
	}
	if c.Keys == nil {
		if !given("drain-time") { // unless a successor is already running, draining only delays a restart
			c.DrainTime = 0
		}
		for _, flag := range clusterFlags {
			if given(flag) {
				return fmt.Errorf("--%s needs a cluster key: "+
					"generate one for all nodes with \"cartd keygen\", and pass it in --%s", flag, keyFileFlag)
			}
		}
		return nil
	}
	switch {
	case !isName(c.Region) || c.Region == "":
		return fmt.Errorf("--region is %q; it must be 1 to 64 letters, digits, dots, hyphens or underscores", c.Region)
	case !isName(c.Zone):
		return fmt.Errorf("--zone is %q; it must be at most 64 letters, digits, dots, hyphens or underscores", c.Zone)
	case c.Replicas < 2 || c.Replicas > maxReplicas:
		return fmt.Errorf("--replicas is %d; it must be 2 to %d", c.Replicas, maxReplicas)
	case c.Tolerate < 1 || c.Tolerate >= c.Replicas:
		return fmt.Errorf("--tolerate is %d; it must be 1 to %d, which is less than --replicas", c.Tolerate, c.Replicas-1)
	case c.FlushTime < minFlushTime || c.FlushTime > maxFlushTime:
		return fmt.Errorf("--flush-time is %v; it must be %v to %v", c.FlushTime, minFlushTime, maxFlushTime)
	case given("advertise-host") && !isHost(c.AdvertiseHost):
		return fmt.Errorf("--advertise-host is %q; it must be a host name or IP address that other nodes can reach, without a port",
			c.AdvertiseHost)
	case given("advertise-wan-host") && !isHost(c.AdvertiseWAN):
		return fmt.Errorf("--advertise-wan-host is %q; it must be a host name or IP address that other regions can reach, without a port",
			c.AdvertiseWAN)
	case c.AdvertiseWAN != "" && c.WANListen == "":
		return fmt.Errorf("--advertise-wan-host needs --%s", wanListenFlag)
	case len(c.JoinWAN) > 0 && c.WANListen == "":
		return fmt.Errorf("--join-wan needs --%s, so that other regions can reach this node", wanListenFlag)
	case c.WANListen != "" && !given("region"):
		return fmt.Errorf("--%s needs --region; give each region its own name; a running region must keep its name, which is %s by default",
			wanListenFlag, c.Region)
	}
	if err := checkJoin("join", c.Join); err != nil {
		return err
	}
	return checkJoin("join-wan", c.JoinWAN)
}

func checkJoin(flag string, addresses []string) error {
	for _, address := range addresses {
		if !isAddress(address) {
			return fmt.Errorf("--%s is %q; it must be a node's address, such as 10.0.0.7:7946", flag, address)
		}
	}
	return nil
}

// readKeys sets c.Keys from --cluster-key or --cluster-key-file, if either is set. Its errors never contain a key.
func (c *clusterConfig) readKeys(given func(flag string) bool) error {
	switch {
	case given(keyFileFlag) && c.secret.file == "": // must not silently leave the node standalone
		return fmt.Errorf("--%s is empty; name a file with a key from \"cartd keygen\"", keyFileFlag)
	case !c.secret.given():
		return nil
	}
	keys, err := readSecret(&c.secret, keyfile.Source.Keyring, `generate a key with "cartd keygen"`)
	if err != nil {
		return err
	}
	c.Keys, c.KeyFile = &keys, c.secret.file
	return nil
}

// isName reports whether s is a valid region or zone name. It accepts the empty string.
func isName(s string) bool {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"
	return len(s) <= 64 && strings.Trim(s, allowed) == ""
}

// isAddress reports whether s has the form host:port, with a specific host and a nonzero port.
func isAddress(s string) bool {
	host, port, err := net.SplitHostPort(s)
	number, _ := strconv.ParseUint(port, 10, 16)
	return err == nil && isHost(host) && number != 0
}

// isHost reports whether s is the IP address of a specific host, or a plausible host name.
func isHost(s string) bool {
	if a, err := netip.ParseAddr(s); err == nil {
		return !a.IsUnspecified()
	}
	return s != "" && len(s) <= 253 && !strings.ContainsAny(s, ":/ \t\r\n[]%")
}
