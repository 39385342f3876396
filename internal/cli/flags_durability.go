package cli

import (
	"fmt"
	"time"

	"github.com/spf13/pflag"

	"cartd/cart/store"
	"cartd/internal/node"
)

// durabilityConfig holds --durability and --database-lag, which determine the failures that a write survives.
type durabilityConfig struct {
	text  string
	level store.Durability
	lag   time.Duration
}

func (c *durabilityConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.text, "durability", "default",
		"durability of requests without a Cart-Durability header: default, database, regions=2 or regions=all")
	f.DurationVar(&c.lag, "database-lag", node.Defaults().DatabaseLag,
		"how long saved writes are kept, to save them again after a failover to a lagging standby; 0 disables")
}

func (c *durabilityConfig) check(cluster node.Cluster) (err error) {
	c.level, err = store.ParseDurability(c.text)
	switch {
	case err != nil:
		return fmt.Errorf("--durability is %q; it must be default, database, regions=N or regions=all", c.text)
	case c.level.Regions() > 1 && cluster.WANListen == "":
		return fmt.Errorf("--durability %s needs several regions; set --%s", c.text, wanListenFlag)
	case c.lag < 0:
		return fmt.Errorf("--database-lag is %v; it must not be negative", c.lag)
	}
	return nil
}
