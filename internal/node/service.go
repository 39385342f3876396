package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	"cartd/cart"
	"cartd/gossip"
	"cartd/gossip/replication"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

// startService starts the cart service and, in a cluster, the gossip node. Each depends on the other, so the gossip
// node is created with a placeholder for the service. The placeholder is filled in before the gossip node starts.
func (n *Node) startService(ctx context.Context) error {
	c := n.config
	o := cart.Options{Store: n.store, Limits: c.Limits, Catalogue: n.catalog.Load, Memory: c.Memory, Logger: n.log}
	o.KeepPrices = c.KeepPrices
	o.AuditRate, o.FullIndex = cmp.Or(c.AuditRate, -1), c.FullIndex
	if n.database != nil {
		o.Shared, o.DatabaseLag = n.database, c.DatabaseLag
	}
	keys, err := n.ticketKeys()
	if err != nil {
		return errors.Join(err, n.store.Close())
	}
	n.ticketSecrets.Store(new(keys.TicketSecrets()))
	o.TicketSecrets = n.currentTicketSecrets
	var carts lateCarts
	if c.Cluster.Keys != nil {
		region, err := gossip.New(n.gossipOptions(&carts))
		if err != nil {
			return errors.Join(err, n.store.Close())
		}
		o.Replicator = region.Core()
		if c.Hooks.Replicator != nil {
			o.Replicator = c.Hooks.Replicator(region.Core())
		}
		o.Placed, o.Tolerate = true, c.Cluster.Tolerate
		o.Wire = region.Wire
		n.region = region
		if c.Cluster.KeyFile != "" {
			n.files[status.ClusterKeysFile] = reload.ClusterKeys(c.Cluster.KeyFile, *c.Cluster.Keys, n.setKeys, n.log)
		}
		n.joining.Store(true)
	}
	n.guardCustomerKey()
	n.connectShop(&o)
	n.prepareSales(ctx, &o)
	o.Scheduler, o.CustomerKey = c.Hooks.Scheduler, n.customers.key
	n.service = cart.New(o)
	n.onStop(stopTimeout, n.closeService)
	if n.database != nil {
		n.background(func(ctx context.Context) { n.watchDatabase(ctx, n.database, &c) })
	}
	if n.region == nil {
		n.onStop(stopTimeout, n.protectRetained)
		n.service.AwaitAdmission(ctx)
		n.adoptStandaloneSpills(ctx)
		if c.FullIndex {
			n.background(n.dropChangeLog)
		}
		return ctx.Err()
	}
	carts = lateCarts{applyHook(c.Hooks.Carts, replication.Carts(n.service)), n.service}
	if err := n.region.Start(ctx); err != nil {
		if l, ok := errors.AsType[*gossip.ListenError](err); ok {
			return fmt.Errorf("--%s-listen: %w", l.Port, l.Err)
		}
		return err
	}
	n.onStop(stopTimeout, n.region.Stop)
	if n.database != nil {
		n.background(func(ctx context.Context) { reportDatabaseTime(ctx, n.database, n.region.Core()) })
	}
	n.background(n.saveRegionsNote)
	if n.hasLocalStores() {
		n.loadHandovers()
	}
	rescan := n.adoptSpills()
	n.background(func(ctx context.Context) { n.cleanUpSpills(ctx, rescan) })
	n.onStop(c.Cluster.FlushTime+stopTimeout, n.flush)
	return nil
}

// setKeys switches gossip and ticket signing to a new set of cluster keys.
func (n *Node) setKeys(keys gossip.Keyring) error {
	if err := n.region.SetKeys(keys); err != nil {
		return err
	}
	n.ticketSecrets.Store(new(keys.TicketSecrets()))
	return nil
}

// lateCarts lets replication be created before the service, which needs it. It is filled in before replication starts.
type lateCarts struct {
	replication.Carts
	replication.LogCarts
}

func (n *Node) gossipOptions(carts *lateCarts) gossip.Options {
	c := n.config.Cluster
	var log replication.LogCarts
	usesLog := n.database != nil && !n.config.FullIndex
	if usesLog {
		log = carts
	}
	return gossip.Options{
		Member:        replication.Member{Region: c.Region, Zone: c.Zone, APIAddr: n.apiAddr()},
		Keys:          *c.Keys,
		GossipListen:  c.GossipListen,
		LinkListen:    c.LinkListen,
		AdvertiseHost: c.AdvertiseHost,
		Join:          c.Join,
		WANListen:     c.WANListen,
		JoinWAN:       c.JoinWAN,
		AdvertiseWAN:  c.AdvertiseWAN,
		Replicas:      c.Replicas,
		Tolerate:      c.Tolerate,
		Carts:         carts,
		Log:           log,
		LocalStore:    n.config.DatabaseURL == "",
		Database:      n.sharedDatabase(),
		Network:       n.network(),
		Logger:        n.log,
	}
}

// apiAddr returns the address of the HTTP API to advertise to other nodes, prefixed with https:// if it uses TLS. It
// returns "" if the node listens on all interfaces and has no advertised host.
func (n *Node) apiAddr() string {
	host, port, err := net.SplitHostPort(n.publicAddr.String())
	if err != nil {
		return ""
	}
	switch ip := net.ParseIP(host); {
	case n.config.Cluster.AdvertiseHost != "" && !ip.IsLoopback():
		host = n.config.Cluster.AdvertiseHost
	case ip.IsUnspecified():
		return ""
	}
	if n.config.Public.Certificate != nil {
		return "https://" + net.JoinHostPort(host, port)
	}
	return net.JoinHostPort(host, port)
}
