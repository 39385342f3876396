package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartd/cart/sqlite"
	"cartd/internal/base/fileutil"
	"cartd/internal/base/program"
	"cartd/internal/ops/restore"
)

func backupCommand(environ []string) *cobra.Command {
	var p storeConfig
	var retired bool
	var keep int
	cmd := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up a data directory to a file",
		Long: "Write a point-in-time copy of the carts in --data-dir to FILE. The node can keep running during the backup.\n" +
			"The copy is verified before it is renamed to FILE, and an existing file is never overwritten. To back up\n" +
			"PostgreSQL, use pg_dump or WAL archiving; see docs/backup.md.\n\n" +
			"The backup also includes the directory's ledger and the customer key. If the node has --customer-key-file, as it does\n" +
			"after cartd init, give this command the same setting. The node's settings and other key files are not included.\n\n" +
			"With --keep, FILE is an existing directory. The backup is named after the time in UTC, as in cartd-20260701T030000Z.db.\n" +
			"Once it is verified, the oldest files with such names are deleted.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}
			switch {
			case cmd.Flags().Changed(databaseURLFlag):
				return usageError{errors.New("backup supports only --data-dir; back up a PostgreSQL database with pg_dump, see docs/backup.md")}
			case p.dataDir == "":
				return usageError{errNoDataDir}
			case cmd.Flags().Changed("keep") && keep < 1:
				return usageError{fmt.Errorf("--keep is %d; it must be at least 1", keep)}
			case sqlite.Retired(p.dataDir) && !retired:
				return fmt.Errorf("the node in %s has moved to PostgreSQL, so the SQLite store there is out of date; "+
					"back up the database with pg_dump, see docs/backup.md; to copy the old store anyway, add --retired", p.dataDir)
			}
			if slices.ContainsFunc(environ, namesLedger) {
				commandLogger(cmd).Warn("the backup lacks the ledger in CARTD_LEDGER_URL, which has the orders; back up that database too")
			}
			if keep > 0 {
				return backupAndPrune(cmd, p, args[0], keep)
			}
			_, err := backup(cmd, p, args[0])
			return err
		},
	}
	p.flags(cmd.Flags())
	p.urlFiles.databaseFlag(cmd.Flags())
	p.customerKey.flags(cmd.Flags(), customerKeyFlag, "customer key to include in the backup (default: the node's own, in --data-dir)")
	cmd.Flags().BoolVar(&retired, "retired", false, "back up the store even though its node has moved to PostgreSQL")
	cmd.Flags().IntVar(&keep, "keep", 0, "write a dated backup into the directory FILE, and keep only this many there")
	program.NoVariable(cmd.Flags().Lookup("retired"))
	program.NoVariable(cmd.Flags().Lookup("keep"))
	return cmd
}

// namesLedger reports whether an environment variable gives the node a ledger outside its data directory.
func namesLedger(variable string) bool {
	name, value, _ := strings.Cut(variable, "=")
	isLedger := name == "CARTD_LEDGER_URL" || name == "CARTD_LEDGER_URL_FILE"
	return isLedger && value != ""
}

// backupAndPrune adds a backup to dir, and then deletes all but keep of them. A failed or incomplete backup deletes nothing.
func backupAndPrune(cmd *cobra.Command, p storeConfig, dir string, keep int) error {
	if info, err := os.Stat(dir); err != nil || !info.IsDir() {
		return usageError{fmt.Errorf("--keep needs an existing directory, and %s is not one", dir)}
	}
	file := restore.DatedFile(dir, time.Now())
	saved, err := backup(cmd, p, file)
	if err != nil {
		return err
	}
	if !saved.Complete() {
		return errors.New("the new backup is incomplete, so no older one was deleted; correct the fault that is reported above")
	}
	deleted, err := restore.Prune(file, keep)
	for _, name := range deleted {
		fmt.Fprintln(cmd.OutOrStdout(), "deleted", name)
	}
	return err
}

func backup(cmd *cobra.Command, p storeConfig, file string) (saved restore.Saved, err error) {
	begin := time.Now()
	from := p.target()
	from.CustomerKey, err = p.inlineCustomerKey()
	if err != nil {
		return saved, usageError{err}
	}
	defer limitHeapForCopying()()
	saved, err = restore.Backup(cmd.Context(), from, file, commandLogger(cmd))
	if err != nil {
		return saved, err
	}
	for _, id := range saved.Damaged {
		fmt.Fprintln(cmd.ErrOrStderr(), "cart is damaged in both the store and the backup:", id)
	}
	for _, id := range saved.Newer {
		fmt.Fprintln(cmd.ErrOrStderr(), "cart was written by a newer release and was copied unchanged:", id)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %d carts, %d bytes, checked, in %v\n", file, saved.Carts, saved.Bytes, sinceRounded(begin))
	return saved, err
}

// sinceRounded returns the time elapsed since begin, rounded to milliseconds for display.
func sinceRounded(begin time.Time) time.Duration { return time.Since(begin).Round(time.Millisecond) }

func restoreCommand(environ []string) *cobra.Command {
	var p storeConfig
	cmd := &cobra.Command{
		Use:   "restore FILE|postgres://…",
		Short: "Merge the carts and checkouts of a backup into a store",
		Long: "Merge the carts of a backup into the store in --data-dir or --database-url. The backup is a file from cartd backup\n" +
			"or a PostgreSQL database. Nothing is overwritten: newer data in the store is kept, and so are removals and erasures\n" +
			"on either side. A restore is safe to repeat, and can move a shop between SQLite and PostgreSQL.\n" +
			"A spill file (cartd-unsaved-…), left by a node that stopped without its database, is restored the same way.\n" +
			"An emptied database counts as complete again once a whole backup has been restored into it.\n\n" +
			"Checkouts are merged into the ledger. A data directory also receives the backup's customer key. Customer carts that\n" +
			"were created with another key are merged into the ids that the backup's key, or --customer-key-file, derives.\n\n" +
			"Only the ledger is restored if the source is a ledger.db, a database without carts, or --database-url itself. The\n" +
			"last case moves that database's ledger to --ledger-url.\n\n" +
			"Stop the node before you restore into a data directory. Nodes that use PostgreSQL can keep running. Pass the source\n" +
			"database's password in PGPASSWORD or ~/.pgpass, because arguments are visible in the process list.",
		Args: usageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			dirOnCommandLine := cmd.Flags().Changed(dataDirFlag)
			if err := fromEnvironment(cmd, environ); err != nil {
				return usageError{err}
			}

			given := func(flag string) bool {
				if flag == dataDirFlag { // as for a node, the variable does not contradict a database
					return dirOnCommandLine
				}
				return cmd.Flags().Changed(flag)
			}
			if err := p.check(given); err != nil {
				return usageError{err}
			}
			if cmd.Flags().Changed(ledgerURLFlag) {
				if err := checkLedgerURL(p.ledgerURL); err != nil {
					return usageError{err}
				}
			}
			into := p.target()
			into.IsDefaultDir = !cmd.Flags().Changed(dataDirFlag)
			var err error
			into.CustomerKey, err = p.inlineCustomerKey()
			if err != nil {
				return usageError{err}
			}
			if err := into.CheckSource(args[0]); err != nil {
				return usageError{err}
			}
			if p.databaseURL == "" {
				defer warnIfOwnedByRoot(cmd.ErrOrStderr(), p.dataDir)
			}
			if into.IsAccidental() {
				defer warnIfStoreWasCreated(cmd.ErrOrStderr(), p.dataDir)
			}
			log := commandLogger(cmd)
			defer limitHeapForCopying()()
			return restore.Run(cmd.Context(), args[0], into, cmd.OutOrStdout(), log)
		},
	}
	p.flags(cmd.Flags())
	p.urlFiles.flags(cmd.Flags())
	p.fsync.flags(cmd.Flags())
	cmd.Flags().StringVar(&p.ledgerURL, ledgerURLFlag, "", "the ledger to restore checkouts into (default: the carts' store)")
	cmd.Flags().BoolVar(&p.ledgerOnly, "ledger-only", false, "restore only the ledger, even if the source has carts")
	program.NoVariable(cmd.Flags().Lookup("ledger-only"))
	p.customerKey.flags(cmd.Flags(), customerKeyFlag, "the nodes' customer key; if the file is missing, the backup's key is written to it")
	return cmd
}

// warnIfStoreWasCreated prints a warning if the default directory dir, which had no store before the restore, has one now.
func warnIfStoreWasCreated(w io.Writer, dir string) {
	if sqlite.Exists(dir) {
		fmt.Fprintf(w, "warning: no store was named, so the restore created one in %s; if your nodes use another store, "+
			"delete this one, and repeat the restore with their CARTD_DATABASE_URL or --data-dir\n", dir)
	}
}

// warnIfOwnedByRoot prints a warning if the process runs as root and dir belongs to root. A node that runs as another
// user could not open the restored files.
func warnIfOwnedByRoot(w io.Writer, dir string) {
	info, err := os.Stat(dir)
	ownedByRoot := err == nil && os.Geteuid() == 0 && fileutil.Owns(info)
	if ownedByRoot {
		fmt.Fprintln(w, dir, "is owned by root; if the node runs as another user, change the owner with chown -R")
	}
}
