package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/cart/sqlite"
	"cartd/internal/keyfile"
	"cartd/internal/ops/restore"
)

const (
	dataDirFlag    = "data-dir"
	defaultDataDir = "./cartd-data"

	databaseURLFlag  = "database-url"
	databaseURLUsage = "store carts in this PostgreSQL database instead of --data-dir: postgres://user:password@host:5432/database"
	dataDirUsage     = "directory of the SQLite store, created if missing; with --database-url, a stopping node leaves unsaved writes here"
)

var (
	errTwoStores = errors.New("--database-url and --data-dir contradict each other; set only one of them")
	errNoDataDir = errors.New("--data-dir must not be empty")
)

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
	if err := postgres.CheckURL(url); err != nil {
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
