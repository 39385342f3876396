package cli

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartd/internal/base/loopback"
	"cartd/internal/demo"
	"cartd/internal/demo/database"
)

// demoConfig holds the flags of cartd demo.
type demoConfig struct {
	regionNames string
	regions     []demo.Region
	nodes       int
	latency     time.Duration
	loss        float64
	seed        uint64
	port        int
	hosts       loopback.Hosts
	noLoad      bool
	dataDir     string
	open        bool
	databaseURL string
	server      *database.Server // nil on SQLite
}

// maxDemoNodes limits the nodes per region, because all nodes of the demo share one machine.
const maxDemoNodes = 5

func (c *demoConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.regionNames, "regions", "3", fmt.Sprintf("number of regions, 1 to %d, or a list of names from %s",
		len(demo.Regions), strings.Join(demoRegionNames(demo.Regions), ",")))
	f.IntVar(&c.nodes, "nodes-per-region", 2, fmt.Sprintf("nodes in each region, 1 to %d", maxDemoNodes))
	f.DurationVar(&c.latency, "latency", 0, "round-trip time between regions, up to 1s (default: realistic for their locations)")
	f.Float64Var(&c.loss, "loss", 0, "fraction of packets lost between regions, 0 to 0.5")
	f.Uint64Var(&c.seed, "seed", 0, "seed for latencies, packet loss and load (default: random)")
	f.IntVar(&c.port, "port", 8080, "port of the page on 127.0.0.1; 0 picks a free one")
	devHostFlag(f, &c.hosts, "the page accepts")
	f.BoolVar(&c.noLoad, "no-load", false, "start without background shoppers")
	f.BoolVar(&c.open, "open", false, "open the page in a browser")
	f.StringVar(&c.dataDir, dataDirFlag, "", "directory that keeps the carts between runs (default: they are discarded)")
	f.StringVar(&c.databaseURL, databaseURLFlag, "",
		"PostgreSQL server on which each region gets a temporary database (default: each node uses SQLite)")
}

func demoRegionNames(regions []demo.Region) (names []string) {
	for _, r := range regions {
		names = append(names, r.Name)
	}
	return names
}

// check validates the flags, and picks a random seed unless --seed is set.
func (c *demoConfig) check(given func(flag string) bool) error {
	switch {
	case c.nodes < 1 || c.nodes > maxDemoNodes:
		return fmt.Errorf("--nodes-per-region is %d; it must be 1 to %d", c.nodes, maxDemoNodes)
	case c.latency < 0 || c.latency > time.Second:
		return fmt.Errorf("--latency is %v; it must be 0 to 1s", c.latency)
	case !(c.loss >= 0 && c.loss <= 0.5):
		return fmt.Errorf("--loss is %v; it must be 0 to 0.5", c.loss)
	case c.port < 0 || c.port > 65535:
		return fmt.Errorf("--port is %d; it must be 0 to 65535", c.port)
	case given(dataDirFlag) && c.dataDir == "":
		return errNoDataDir
	case given(dataDirFlag) && given(databaseURLFlag):
		return errors.New("--data-dir and --database-url contradict each other: the demo drops its databases when it stops")
	}
	if given(databaseURLFlag) {
		var err error
		c.server, err = database.ParseServer(c.databaseURL)
		if err != nil {
			return fmt.Errorf("--database-url is %w", err)
		}
	}
	if err := c.hosts.Check(); err != nil {
		return fmt.Errorf("--dev-host is %w", err)
	}
	if !given("latency") {
		c.latency = -1
	}
	if !given("seed") {
		c.seed = uint64(rand.Uint32())
	}
	if err := c.chooseRegions(); err != nil {
		return err
	}
	if c.nodes*len(c.regions) < 2 {
		return errors.New("--nodes-per-region 1 needs a second region, because two nodes must hold each write")
	}
	return nil
}

// chooseRegions parses --regions, which is either a count or a list of names, into c.regions.
func (c *demoConfig) chooseRegions() error {
	if n, err := strconv.Atoi(c.regionNames); err == nil {
		if n < 1 || n > len(demo.Regions) {
			return fmt.Errorf("--regions is %d; it must be 1 to %d", n, len(demo.Regions))
		}
		c.regions = demo.Regions[:n]
		return nil
	}
	c.regions = nil
	for name := range strings.SplitSeq(c.regionNames, ",") {
		i := slices.Index(demoRegionNames(demo.Regions), strings.TrimSpace(name))
		if i < 0 {
			return fmt.Errorf("--regions has the unknown region %q; choose from %s", name, strings.Join(demoRegionNames(demo.Regions), ", "))
		}
		if slices.Contains(c.regions, demo.Regions[i]) {
			return fmt.Errorf("--regions has %s twice", name)
		}
		c.regions = append(c.regions, demo.Regions[i])
	}
	return nil
}
