package cli

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/pflag"

	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/ops/restore"
)

const (
	dataDirFlag    = "data-dir"
	dataDirVar     = envPrefix + "DATA_DIR"
	defaultDataDir = "./cartd-data"
	// imageDataDir is the value that the container image gives dataDirVar.
	imageDataDir = "/data"

	databaseURLFlag  = "database-url"
	databaseURLUsage = "store carts in this PostgreSQL database instead of --data-dir: postgres://user:password@host:5432/database"
	dataDirUsage     = "directory of the SQLite store, created if missing. With a database in CARTD_DATABASE_URL, " +
		"set CARTD_DATA_DIR instead of this flag"
)

var (
	errTwoStores = errors.New("--database-url and --data-dir contradict each other; set only one of them")
	errNoDataDir = errors.New("--data-dir must not be empty")
)

// checkPlatformStore returns an error if a node on a platform has neither a database nor a directory that its operator chose.
// The image's variable is no such choice, because it is set whether or not the directory is a volume.
func (c *config) checkPlatformStore(dirOnCommandLine bool) error {
	if !c.platformEnv || c.databaseURL != "" || dirOnCommandLine {
		return nil
	}
	if c.hasDataDir && c.dataDir != imageDataDir {
		return nil
	}

	return fmt.Errorf("--%s needs a database, because a platform discards the carts and orders in %s at each deploy; "+
		"attach PostgreSQL as %s, or if that directory is on a volume, add --%s %[2]s to the command line",
		platformEnvFlag, c.dataDir, platformDatabaseVar, dataDirFlag)
}

// storeConfig holds the flags of commands that open a store or ledger directly, without a node.
type storeConfig struct {
	dataDir     string
	databaseURL string // may contain a password; never print or log it
	urlFiles    urlFiles
	fsync       fsyncConfig

	ledgerURL   string
	ledgerOnly  bool
	customerKey secretConfig
}

func (p *storeConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&p.dataDir, dataDirFlag, defaultDataDir, "directory of the store")
	f.StringVar(&p.databaseURL, databaseURLFlag, "", "PostgreSQL database: postgres://user:password@host:5432/database")
}

// check returns an error unless the flags select exactly one store.
func (p *storeConfig) check(given func(flag string) bool) error {
	if err := p.fsync.check(given); err != nil {
		return err
	}
	switch {
	case given(databaseURLFlag) && given(dataDirFlag):
		return errTwoStores
	case given(databaseURLFlag):
		return checkDatabaseURL(p.databaseURL)
	case p.dataDir == "":
		return errNoDataDir
	}
	return nil
}

func (p *storeConfig) target() restore.Target {
	return restore.Target{
		DataDir: p.dataDir, DatabaseURL: p.databaseURL, FsyncElsewhere: p.fsync.elsewhere,
		LedgerURL: p.ledgerURL, LedgerOnly: p.ledgerOnly, CustomerKeyFile: p.customerKey.file,
		DatabaseURLFile: p.urlFiles.database, LedgerURLFile: p.urlFiles.ledger,
	}
}

// inlineCustomerKey returns the key in --customer-key, or nil. It leaves --customer-key-file to the command, because a
// restore may create that file.
func (p *storeConfig) inlineCustomerKey() (*rules.CustomerKey, error) {
	if !p.customerKey.value.given {
		return nil, nil
	}
	return readSecret(&p.customerKey, keyfile.Source.CustomerKey, "")
}

// warnIfRetired prints a warning if a command is about to use the ledger in a data directory that PostgreSQL has replaced.
func warnIfRetired(w io.Writer, dir string) {
	if sqlite.Retired(dir) {
		fmt.Fprintln(w, "the node in", dir, "has moved to PostgreSQL, so this ledger is out of date; use --database-url or --ledger-url")
	}
}

func checkDatabaseURL(url string) error {
	if err := pg.CheckURL(url); err != nil {
		return fmt.Errorf("--database-url is %w", err) // err never contains the password
	}
	return nil
}

const fsyncElsewhereFlag = "database-fsync-elsewhere"

// fsyncConfig holds --database-fsync-elsewhere, which declares that PostgreSQL's commits are durable even with
// fsync=off.
type fsyncConfig struct{ elsewhere bool }

func (c *fsyncConfig) flags(f *pflag.FlagSet) {
	f.BoolVar(&c.elsewhere, fsyncElsewhereFlag, false,
		"accept a PostgreSQL server with fsync=off because its storage makes commits durable, as in some managed services")
}

func (c *fsyncConfig) check(given func(flag string) bool) error {
	usesPostgres := given(databaseURLFlag) || given(ledgerURLFlag)
	if c.elsewhere && !usesPostgres {
		return errors.New("--" + fsyncElsewhereFlag + " needs --" + databaseURLFlag + " or --" + ledgerURLFlag)
	}
	return nil
}

const (
	databaseURLFileFlag = databaseURLFlag + "-file"
	ledgerURLFileFlag   = ledgerURLFlag + "-file"
)

// urlFiles holds the flags that name a file with a database URL. readURLFiles copies each file's URL to the flag that it
// stands for, so only code that opens connections needs these.
type urlFiles struct{ database, ledger string }

func (u *urlFiles) flags(f *pflag.FlagSet) {
	u.databaseFlag(f)
	f.StringVar(&u.ledger, ledgerURLFileFlag, "", urlFileUsage(ledgerURLFlag))
}

func (u *urlFiles) databaseFlag(f *pflag.FlagSet) {
	f.StringVar(&u.database, databaseURLFileFlag, "", urlFileUsage(databaseURLFlag))
}

// ofLedger returns the file of the ledger's URL, which is that of the carts if ledgerURL is empty.
func (u *urlFiles) ofLedger(ledgerURL string) string {
	if ledgerURL == "" {
		return u.database
	}
	return u.ledger
}

func urlFileUsage(flag string) string {
	return "file that contains --" + flag + "; its user and password are read again for each new connection"
}

// urlTwins maps each URL flag to its file flag, and the reverse. Either one on the command line overrides the other's
// variable.
var urlTwins = map[string]string{
	databaseURLFlag: databaseURLFileFlag, databaseURLFileFlag: databaseURLFlag,
	ledgerURLFlag: ledgerURLFileFlag, ledgerURLFileFlag: ledgerURLFlag,
}

// readURLFiles sets each URL flag from its file, if one is named.
func readURLFiles(flags *pflag.FlagSet) error {
	for _, flag := range []string{databaseURLFlag, ledgerURLFlag} {
		fileFlag := urlTwins[flag]
		if !flags.Changed(fileFlag) {
			continue
		}
		file := flags.Lookup(fileFlag).Value.String()
		switch {
		case flags.Changed(flag):
			return fmt.Errorf("--%s and --%s contradict each other; set only one of them", flag, fileFlag)
		case file == "":
			return fmt.Errorf("--%s must not be empty", fileFlag)
		}
		url, err := pg.ReadURLFile(file)
		if err != nil {
			return fmt.Errorf("--%s: %w", fileFlag, err)
		}
		if err := pg.CheckURL(url); err != nil {
			return fmt.Errorf("--%s: the URL in %s is %w", fileFlag, file, err)
		}
		if err := flags.Set(flag, url); err != nil {
			return err
		}
	}
	return nil
}

// durabilityConfig holds --durability and --database-lag, which determine the failures that a write survives.
type durabilityConfig struct {
	text  string
	level store.Durability
	lag   time.Duration
}

func (c *durabilityConfig) flags(f *pflag.FlagSet) {
	f.StringVar(&c.text, "durability", "default",
		"durability of requests without a Cart-Durability header: default, database, zones=2, regions=2 or regions=all")
	f.DurationVar(&c.lag, "database-lag", node.Defaults().DatabaseLag,
		"how far a standby may lag: saved writes are kept this long for a failover, and a region without a primary reads "+
			"from a standby within this lag; 0 disables both")
}

func (c *durabilityConfig) check(cluster node.Cluster, databaseURL string) (err error) {
	c.level, err = store.ParseDurability(c.text)
	switch {
	case err != nil:
		return fmt.Errorf("--durability is %q; it must be default, database, zones=2, regions=N or regions=all", c.text)
	case c.level.Regions() > 1 && cluster.WANListen == "":
		return fmt.Errorf("--durability %s needs several regions; set --%s", c.text, wanListenFlag)
	case c.level.NeedsZones() && cluster.Zone == "" && databaseURL == "":
		return fmt.Errorf("--durability %s needs PostgreSQL or nodes in other zones; set --%s or --zone", c.text, databaseURLFlag)
	case c.lag < 0:
		return fmt.Errorf("--database-lag is %v; it must not be negative", c.lag)
	}
	return nil
}
