package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/spill"
	"cartd/cart/store"
)

// reconcileAdvice follows the summary. A restore cannot know whether the shop has sold anything since the backup.
const reconcileAdvice = "if checkouts since the backup were lost, reconcile your provider's payments and your sales limits; " +
	`see "The ledger has lost sales" in docs/recovery.md`

// Run joins a source into the target, and writes a summary to out. The source is a backup file, a database, a ledger or
// a spill file.
func Run(ctx context.Context, from string, into Target, out io.Writer, log *slog.Logger) (err error) {
	if spill.Is(from) {
		return restoreUnsaved(ctx, from, into, out, log)
	}
	ledgerOnly := into.LedgerOnly || into.hasOnlyLedger(ctx, from)
	if err := into.checkNamed(from, ledgerOnly); err != nil {
		return err
	}
	if ledgerOnly {
		return restoreLedgerOnly(ctx, from, into, out, log)
	}
	source, name, err := openBackup(ctx, from, log)
	lacksSpace := !isDatabaseURL(from) && errors.Is(err, store.ErrUnavailable)
	switch {
	case err == nil:
		defer func() { err = errors.Join(err, source.Close()) }()
	case !lacksSpace:
		return err
	case into.DatabaseURL != "":
		return fmt.Errorf("%w; set TMPDIR to a directory with space for a copy of the backup", err)
	default:
		log.Info("the temporary directory cannot take a copy of the backup; using the data directory", "reason", err)
	}
	target, targetName, err := into.open(ctx, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	if lacksSpace {
		name = from
		source.local, err = target.local.OpenBackup(ctx, from)
		if err != nil {
			return err
		}
		source.Store = source.local
		defer func() { err = errors.Join(err, source.Close()) }()
	}
	if err := source.unloadJournal(ctx); err != nil {
		return err
	}

	begin := time.Now()
	r := restoration{from: source.Store, into: target.Store, database: target.database, now: begin, log: log}
	r.keys, err = into.customerKeys(ctx, from, source.database)
	if err != nil {
		return err
	}
	if err := r.useTargetsStoredKey(ctx); err != nil {
		return err
	}
	if err := r.run(ctx); err != nil {
		return fmt.Errorf("stopped after %d carts: %w; restored carts are kept, and it is safe to run the same restore again", r.read, err)
	}
	r.report(out, name, targetName, time.Since(begin).Round(time.Millisecond))
	if err := errors.Join(r.restoreLedger(ctx, from, into, out), r.eraseInLedger(ctx, into)); err != nil {
		return fmt.Errorf("restore the ledger: %w; it is safe to run the same restore again", err)
	}
	if err := r.settleKey(ctx, out); err != nil {
		return fmt.Errorf("restore the customer key: %w; it is safe to run the same restore again", err)
	}
	fmt.Fprintln(out, reconcileAdvice)
	if err := r.skippedError(name); err != nil {
		return err
	}
	if target.database != nil {
		err = acceptRestored(ctx, target.database, out)
	}
	return cmp.Or(err, r.doubleSalesError())
}

// doubleSalesError returns an error if the joined ledgers have sold the same units.
func (r *restoration) doubleSalesError() error {
	if r.soldTwice == 0 {
		return nil
	}
	return fmt.Errorf("the restore is complete, but the units of %d sales were sold twice; check the orders of the checkouts logged above",
		r.soldTwice)
}

// restoreUnsaved joins a spill file, which holds a stopped node's unsaved changes, into the target.
func restoreUnsaved(ctx context.Context, from string, into Target, out io.Writer, log *slog.Logger) (err error) {
	target, targetName, err := into.open(ctx, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, target.Close()) }()
	r := restoration{into: target.Store, log: log}
	for c, err := range spill.Read(from) {
		if err == nil {
			err = r.join(ctx, c)
		}
		if err != nil {
			err = errors.Join(err, r.commit(ctx))
			return fmt.Errorf("stopped after %d changes: %w; restored changes are kept, and it is safe to run the same restore again", r.read, err)
		}
	}
	if err := r.commit(ctx); err != nil {
		return err
	}
	fmt.Fprintf(out, "restored %s into %s: %d unsaved changes of a stopped node\n", from, targetName, r.read)
	return r.skippedError(from)
}

// acceptRestored marks the database as complete, so that its nodes stop treating it as emptied.
func acceptRestored(ctx context.Context, db *postgres.Store, out io.Writer) error {
	emptied, err := db.Accept(ctx)
	if err != nil {
		return fmt.Errorf("the restore is complete, but the nodes could not be notified (run cartd database accept): %w", err)
	}
	if emptied {
		_, err = fmt.Fprintln(out, "the database is no longer marked as emptied")
	}
	return err
}

// skippedError returns an error if any carts were skipped because they are damaged, newer or rejected.
func (r *restoration) skippedError(from string) error {
	var errs []error
	if r.damaged > 0 {
		errs = append(errs, fmt.Errorf("%d carts in %s are damaged and were skipped", r.damaged, from))
	}
	if r.newer > 0 {
		errs = append(errs, fmt.Errorf("%d carts were written by a later release and were skipped; "+
			"run the same restore with the release that wrote them", r.newer))
	}
	if r.rejected > 0 {
		errs = append(errs,
			fmt.Errorf("%d carts were rejected by the store and not restored; it is safe to run the same restore again", r.rejected))
	}
	return errors.Join(errs...)
}

// report writes the number of carts with each outcome to w.
func (r *restoration) report(w io.Writer, from, into string, took time.Duration) {
	fmt.Fprintf(w, "restored %s into %s: %d carts in %v\n", from, into, r.read, took)
	for _, line := range []struct {
		n    int
		what string
	}{
		{r.changed, "changed: missing or outdated in the store"},
		{r.unchanged, "unchanged: already up to date"},
		{r.expired, "skipped: expired long ago"},
		{r.damaged, "skipped: damaged in the backup"},
		{r.erased, "of the total are erased"},
	} {
		fmt.Fprintf(w, "%9d %s\n", line.n, line.what)
	}
	if r.newer > 0 {
		fmt.Fprintf(w, "%9d skipped: written by a later release\n", r.newer)
	}
}
