package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"

	"cartd/cart/checkout/sqlite"
	"cartd/cart/checkout/sqlledger"
	"cartd/cart/rules"
	"cartd/gossip"
	"cartd/internal/base/retry"
	"cartd/internal/demo/database"
	"cartd/internal/demo/history"
	"cartd/internal/demo/load"
	"cartd/internal/demo/network"
	"cartd/internal/keyfile"
)

// Options configure a demo cluster.
type Options struct {
	Regions []Region
	Nodes   int           // nodes per region
	Latency time.Duration // round-trip time between any two regions; if negative, realistic times are used
	Loss    float64       // fraction of packets lost between regions
	Seed    uint64
	DataDir string // holds a directory per node, the ledger and the customer key

	Databases *database.Set // one for each region; if nil, each node has its own SQLite store

	Rate  float64 // background load in requests per second; 0 disables it
	Reads float64 // fraction of background requests that are reads

	Log *slog.Logger // receives the nodes' logs
}

// Cluster is a set of regions whose nodes all run in this process.
type Cluster struct {
	options   Options
	keys      gossip.Keyring
	customers *rules.CustomerKey
	ledger    *sqlledger.Ledger
	shop      *backEnd
	network   *network.Network
	page      *network.Host // the host that outside requests come from; it has no delay to any node
	client    *http.Transport
	nodes     []*machine // ordered by region
	faults    sync.Mutex // held while links are changed
	cuts      cuts
	began     time.Time
	pulse     *pulse
	history   *history.Recorder
	load      *load.Load
	run       context.Context // context of the background tasks
	end       context.CancelFunc
	running   sync.WaitGroup
}

// discard silences the logs of libraries.
var discard = log.New(io.Discard, "", 0)

// Start starts all nodes and returns once they are listening. If any node fails to start, it stops the others.
func Start(ctx context.Context, o Options) (*Cluster, error) {
	keys, err := gossip.NewKeyring(gossip.GenerateKey())
	if err != nil {
		return nil, err
	}
	customers, err := customerKey(o.DataDir)
	if err != nil {
		return nil, err
	}
	ledger, err := sqlite.Open(ctx, o.DataDir, sqlledger.Options{Logger: o.Log})
	if err != nil {
		return nil, err
	}
	shop, err := startBackEnd()
	if err != nil {
		return nil, errors.Join(err, ledger.Close())
	}
	n := network.New(o.Seed)
	c := &Cluster{
		options: o, keys: keys, customers: customers, ledger: ledger, shop: shop, cuts: cuts{byRegion: make(map[string][]Cut)},
		network: n, page: n.Host("page", netip.AddrFrom4([4]byte{10, 0, 0, 1})), began: time.Now(), pulse: newPulse(),
	}
	c.client = &http.Transport{
		DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return c.page.Dial(ctx, addr) },
		DisableCompression:  true,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     time.Minute,
	}
	for r, region := range o.Regions {
		for i := range o.Nodes {
			c.nodes = append(c.nodes, newMachine(region.Name, i+1, netip.AddrFrom4([4]byte{10, byte(r + 1), 0, byte(i + 1)})))
		}
	}
	c.heal()
	c.history = c.newHistory()
	c.run, c.end = context.WithCancel(context.Background())
	c.running.Go(func() { c.pulse.run(c.run, c.traffic) })
	err = c.start(ctx)
	if err == nil {
		c.load, err = c.startLoad()
	}
	if err != nil {
		return nil, errors.Join(err, c.Stop())
	}
	return c, nil
}

// customerKey reads the customer key from a data directory, or creates and saves one. Saving it lets the next run find
// the same customer carts.
func customerKey(dir string) (*rules.CustomerKey, error) {
	name := keyfile.OwnCustomerKey(dir)
	key, err := keyfile.ReadCustomerKey(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	key = new(rules.CustomerKey)
	rand.Read(key[:])
	return key, keyfile.WriteCustomerKey(name, key)
}

// start starts the first node of each region, which has no local peer to join, and then all other nodes.
func (c *Cluster) start(ctx context.Context) error {
	var first, others []*machine
	for i, n := range c.nodes {
		if i%c.options.Nodes == 0 {
			first = append(first, n)
		} else {
			others = append(others, n)
		}
	}
	if err := inParallel(first, func(n *machine) error { return n.start(ctx, c, nil, addresses(first, n, wanPort)) }); err != nil {
		return err
	}
	return inParallel(others, func(n *machine) error { return n.start(ctx, c, addresses(c.nodesOf(n.region), n, gossipPort), nil) })
}

// Stop stops all nodes and waits for all of the cluster's goroutines.
func (c *Cluster) Stop() error {
	c.page.Kill() // cut off all outside requests first
	if c.load != nil {
		c.load.Stop()
	}
	c.end()
	c.running.Wait()
	err := inParallel(c.nodes, (*machine).stop)
	c.client.CloseIdleConnections()
	c.network.Close()
	return errors.Join(err, c.shop.Close(), c.ledger.Close())
}

// changeNode starts, resumes, pauses or kills the named node.
func (c *Cluster) changeNode(ctx context.Context, name string, to Life) error {
	n := c.node(name)
	if n == nil {
		return fmt.Errorf("%w: %q", errUnknownName, name)
	}
	defer c.pulse.beat()
	return n.change(ctx, c, to)
}

// Ready waits until all nodes are ready and every region can reach the others.
func (c *Cluster) Ready(ctx context.Context) error {
	for !c.isReady() {
		if !retry.Sleep(ctx, readyTick) {
			return ctx.Err()
		}
	}
	return nil
}

const readyTick = 20 * time.Millisecond

func (c *Cluster) isReady() bool {
	for _, n := range c.nodes {
		if _, p := n.status(); p == nil || !p.Ready() {
			return false
		}
		for _, r := range c.options.Regions {
			if r.Name != n.region && !reaches([]*machine{n}, r.Name) {
				return false
			}
		}
	}
	return true
}

// traffic returns the cumulative traffic of each link, keyed by source and destination node.
func (c *Cluster) traffic() map[[2]string]network.Traffic {
	all := make(map[[2]string]network.Traffic)
	for _, from := range c.nodes {
		for _, to := range c.nodes {
			_, all[[2]string{from.name, to.name}] = c.network.Look(from.name, to.name)
		}
	}
	return all
}

// nodesOf returns the nodes of a region.
func (c *Cluster) nodesOf(region string) (nodes []*machine) {
	for _, n := range c.nodes {
		if n.region == region {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// addresses returns the address with the given port of each node other than except.
func addresses(nodes []*machine, except *machine, port uint16) (all []string) {
	for _, n := range nodes {
		if n != except {
			all = append(all, n.at(port))
		}
	}
	return all
}

// inParallel calls do concurrently for each node, and joins the errors.
func inParallel(nodes []*machine, do func(*machine) error) error {
	errs := make([]error, len(nodes))
	var all sync.WaitGroup
	for i, n := range nodes {
		all.Go(func() { errs[i] = do(n) })
	}
	all.Wait()
	return errors.Join(errs...)
}
