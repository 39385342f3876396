package demo

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"

	"cartd/cart"
	"cartd/gossip/replication"
	"cartd/internal/demo/network"
	"cartd/internal/node"
)

// Life is the run state of a node.
type Life string

// The run states of a node.
const (
	Running Life = "running"
	Paused  Life = "paused"
	Killed  Life = "killed"
)

// Ports that every node listens on.
const (
	apiPort    = 8080
	adminPort  = 8081
	gossipPort = 7946
	linkPort   = 7947
	wanPort    = 7948
)

// machine is a simulated host. It runs one node process at a time, and outlives kills and restarts.
type machine struct {
	name    string
	region  string
	address netip.Addr

	changes sync.Mutex // held while the run state changes

	mu      sync.Mutex
	life    Life
	process *node.Node // nil while the node is starting or killed
	host    *network.Host
	storage *storage
	ended   chan struct{} // closed once the latest process has completely stopped
}

func newMachine(region string, number int, address netip.Addr) *machine {
	n := &machine{name: fmt.Sprintf("%s-%d", region, number), region: region, address: address, life: Killed, ended: make(chan struct{})}
	close(n.ended)
	return n
}

func (n *machine) at(port uint16) string { return netip.AddrPortFrom(n.address, port).String() }

// url returns the base URL of the node's API on the simulated network.
func (n *machine) url() string { return "http://" + n.at(apiPort) }

// status returns the run state and the current process, which may be nil.
func (n *machine) status() (Life, *node.Node) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.life, n.process
}

// start starts a node process that joins the given local and WAN addresses.
func (n *machine) start(ctx context.Context, c *Cluster, join, joinWAN []string) error {
	storage, err := c.openStorage(ctx, n)
	if err != nil {
		return fmt.Errorf("%s: %w", n.name, err)
	}

	c.history.Starting(n.name)
	host := c.network.Host(n.name, n.address)
	n.mu.Lock()
	n.life = Running
	n.host = host
	n.storage = storage
	n.ended = make(chan struct{})
	n.mu.Unlock()

	config := node.Defaults()
	config.Listen = n.at(apiPort)
	config.AdminListen = n.at(adminPort)
	config.Dev = true
	config.Public.MaxQueueDelay = 0 // the nodes share a process, so each would take the others' load for its own
	storage.configure(&config)
	config.Customers.Key = c.customers
	c.shop.configure(&config.Shop)
	cluster := &config.Cluster
	cluster.Keys = &c.keys
	cluster.Region = n.region
	cluster.DrainTime = 0
	cluster.GossipListen = n.at(gossipPort)
	cluster.LinkListen = n.at(linkPort)
	cluster.WANListen = n.at(wanPort)
	cluster.Join, cluster.JoinWAN = join, joinWAN
	config.Hooks = node.Hooks{
		Ledger:     c.ledgerOf(n.region),
		Network:    host,
		Store:      storage.store.wrap,
		Replicator: func(next *replication.Core) cart.Replicator { return c.history.Replicator(n.name, next) },
		Carts:      func(next replication.Carts) replication.Carts { return c.history.Carts(n.name, next) },
	}

	p, err := node.Start(ctx, config, c.options.Log.With("node", n.name))
	if err != nil {
		host.Kill()
		err = errors.Join(err, storage.close())
		close(n.ended)
		n.mu.Lock()
		n.life = Killed
		n.mu.Unlock()
		return fmt.Errorf("%s: %w", n.name, err)
	}

	c.history.Started(n.name, p.Region().Status().Self.Start)
	n.mu.Lock()
	n.process = p
	n.mu.Unlock()
	return nil
}

// change moves the node to the given run state, and starts a new process if necessary.
func (n *machine) change(ctx context.Context, c *Cluster, to Life) error {
	n.changes.Lock()
	defer n.changes.Unlock()
	life, _ := n.status()
	switch {
	case to != Running && to != Paused && to != Killed:
		return fmt.Errorf("state is %q, but must be %s, %s or %s", to, Running, Paused, Killed)
	case to == life:
		return nil
	case to == Killed:
		n.kill(c)
		return nil
	case life == Killed:
		select {
		case <-n.ended:
		case <-ctx.Done():
			return ctx.Err()
		}
		if err := n.start(c.run, c, addresses(c.nodesOf(n.region), n, gossipPort), addresses(c.nodes, n, wanPort)); err != nil {
			return err
		}
	}
	if to == Running {
		n.resume()
		return nil
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.life = Paused
	n.host.Pause()
	return nil
}

// resume resumes the node if it is paused.
func (n *machine) resume() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.life == Paused {
		n.life = Running
		n.host.Resume()
	}
}

// kill simulates SIGKILL: the process immediately loses its network and can no longer commit. Its goroutines are shut
// down in the background, and n.ended is closed when they are gone.
func (n *machine) kill(c *Cluster) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.storage.kill()
	n.host.Kill()
	c.history.Killed(n.name)
	n.life = Killed

	p, storage, ended := n.process, n.storage, n.ended
	n.process = nil
	go func() {
		defer close(ended)
		_ = p.Region().Close() // the network is gone, so peers are not notified
		_ = p.Stop()           // expected to fail, since a killed process must not save
		if err := storage.close(); err != nil {
			c.options.Log.Error("cannot remove the files of a killed node", "node", n.name, "error", err)
		}
	}()
}

// stop shuts the process down when the whole cluster stops. It saves the node's changes, but does not notify peers,
// because they are stopping too.
func (n *machine) stop() error {
	n.changes.Lock()
	defer n.changes.Unlock()
	n.mu.Lock()
	p, host, storage, ended := n.process, n.host, n.storage, n.ended
	n.life, n.process = Killed, nil
	n.mu.Unlock()
	if p == nil {
		<-ended
		return nil
	}
	err := errors.Join(p.Region().Close(), p.Stop(), storage.close())
	host.Kill()
	close(ended)
	return err
}
