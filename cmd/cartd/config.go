package main

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartd/cart"
	"cartd/cart/postgres"
)

// config is the settings of a node.
type config struct {
	listen      string
	adminListen string
	dataDir     string
	hasDataDir  bool   // it was given, and may be used beside a database
	databaseURL string // holds a password: never to be shown
	fsync       fsyncConfig
	dev         bool
	maxLines    int
	maxQuantity int64
	memory      byteSize
	access      accessConfig
	public      publicConfig
	cluster     clusterConfig
	observe     observeConfig
	seams       seams
}

const (
	dataDirFlag    = "data-dir"
	defaultDataDir = "./cartd-data"

	databaseURLFlag  = "database-url"
	databaseURLUsage = "keep carts in this PostgreSQL database, not in --data-dir: postgres://user:password@host:5432/database"
	dataDirUsage     = "directory of the store, created where it is missing; with --database-url, of what the database lacks when the node stops"
)

// flags declares the flag of each setting.
func (c *config) flags(f *pflag.FlagSet) {
	c.memory = 1 << 30
	f.StringVar(&c.listen, "listen", "127.0.0.1:8080", "address of the HTTP API")
	f.StringVar(&c.adminListen, "admin-listen", "127.0.0.1:8081", "address for operators: /livez, /readyz, /metrics, /debug/cluster, /debug/pprof/")
	f.StringVar(&c.dataDir, dataDirFlag, defaultDataDir, dataDirUsage)
	f.StringVar(&c.databaseURL, databaseURLFlag, "", databaseURLUsage)
	c.fsync.flags(f)
	f.BoolVar(&c.dev, "dev", false, "trust callers without an API key: any cart without its token, prices, and any number of requests")
	f.IntVar(&c.maxLines, "max-lines", 1000, "lines that a cart may have, 1 to 10000")
	f.Int64Var(&c.maxQuantity, "max-quantity", cart.DefaultLimits.Quantity, "units that a line may have, 1 to 1000000")
	f.Var(&c.memory, "memory", "memory for carts, as 512MiB or in bytes; carts that were not used for longest leave it")
	c.public.flags(f)
	c.access.flags(f)
	c.cluster.flags(f)
	c.observe.flags(f)
}

// load completes the flags of a command from the environment, and checks the result.
func (c *config) load(cmd *cobra.Command, environ []string) error {
	if err := fromEnvironment(cmd, environ); err != nil {
		return usageError{err}
	}
	if err := c.check(cmd.Flags().Changed); err != nil {
		return usageError{err}
	}
	return nil
}

// check refuses settings that are out of range or contradict each other. given tells of a flag
// whether it was set, by itself or by its variable.
func (c *config) check(given func(flag string) bool) error {
	if err := c.public.check(given, c.dev); err != nil {
		return err
	}
	if err := c.cluster.check(given); err != nil {
		return err
	}
	if err := c.checkListeners(); err != nil {
		return err
	}
	if err := c.observe.check(); err != nil {
		return err
	}
	if err := c.access.check(); err != nil {
		return err
	}
	c.hasDataDir = given(dataDirFlag)
	switch {
	case c.dataDir == "":
		return errNoDataDir
	case c.maxLines < 1 || c.maxLines > 10_000:
		return fmt.Errorf("--max-lines is %d, not 1 to 10000", c.maxLines)
	case c.maxQuantity < 1 || c.maxQuantity > 1_000_000:
		return fmt.Errorf("--max-quantity is %d, not 1 to 1000000", c.maxQuantity)
	case c.memory < 1<<20:
		return fmt.Errorf("--memory is %s, less than 1MiB", c.memory)
	}
	if err := c.fsync.check(given); err != nil {
		return err
	}
	if given(databaseURLFlag) {
		return checkDatabaseURL(c.databaseURL)
	}
	return nil
}

var (
	errTwoStores = errors.New("--database-url and --data-dir contradict each other: carts are kept in one of them")
	errNoDataDir = errors.New("--data-dir must not be empty")
)

// checkListeners refuses addresses that nothing can listen on, and one address for two listeners.
func (c *config) checkListeners() error {
	type listener struct{ flag, address string }
	all := []listener{{"--listen", c.listen}, {"--admin-listen", c.adminListen}}
	if c.cluster.keys != nil {
		all = append(all, listener{"--gossip-listen", c.cluster.gossipListen}, listener{"--link-listen", c.cluster.linkListen})
		if c.cluster.wanListen != "" {
			all = append(all, listener{"--" + wanListenFlag, c.cluster.wanListen})
		}
	}
	for i, l := range all {
		if _, err := net.ResolveTCPAddr("tcp", l.address); err != nil || l.address == "" {
			return fmt.Errorf("%s is %q, not an address like 127.0.0.1:8080", l.flag, l.address)
		}
		for _, other := range all[:i] {
			if l.address == other.address && !strings.HasSuffix(l.address, ":0") {
				return fmt.Errorf("%s and %s are both %s", other.flag, l.flag, l.address)
			}
		}
	}
	return nil
}

func checkDatabaseURL(url string) error {
	if err := postgres.CheckURL(url); err != nil {
		return fmt.Errorf("--database-url is %w", err) // which does not tell the password
	}
	return nil
}

// byteSize is a number of bytes, written with or without a unit.
type byteSize int64

var units = []struct {
	suffix string
	size   int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}, {"", 1}}

// Set reads 1073741824, 1GiB or 1.5GiB.
func (b *byteSize) Set(text string) error {
	for _, unit := range units {
		number, ok := strings.CutSuffix(text, unit.suffix)
		if !ok {
			continue
		}
		n, err := strconv.ParseFloat(number, 64)
		if bytes := n * float64(unit.size); err == nil && bytes >= 0 && bytes < math.MaxInt64 {
			*b = byteSize(bytes)
			return nil
		}
		break
	}
	return errors.New("a size is a number of bytes, or one with KiB, MiB, GiB or TiB")
}

func (b byteSize) String() string {
	for _, unit := range units {
		if n := int64(b); n > 0 && n%unit.size == 0 {
			return strconv.FormatInt(n/unit.size, 10) + unit.suffix
		}
	}
	return "0B"
}

// Type names the kind of value in the help text.
func (b *byteSize) Type() string { return "size" }
