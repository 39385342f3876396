package sqlledger

import (
	"context"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/privacy"
	"cartd/cart/rules"
)

const (
	mergesTable  = "cartd_ledger_customer_merges"
	mergeColumns = "id, from_customer, into_customer, merged_at"
	insertMerge  = "INSERT INTO " + mergesTable + " (" + mergeColumns + ") SELECT @cart, @from, @into, @now "

	// isObsoleteMerge is true for an old merge that leads to no checkout and to no other merge.
	isObsoleteMerge = `merged_at < @before AND (SELECT count(*) FROM cartd_ledger_checkouts WHERE customer = from_customer) = 0
		AND (SELECT count(*) FROM (SELECT into_customer AS target FROM ` + mergesTable + `) AS others WHERE target = from_customer) = 0`
)

// mergesCopy passes a merge's id as a cart, so that [Ledger.copy] applies its erasure.
var mergesCopy = tableCopy{
	table{from: mergesTable, key: []string{"id"}, columns: mergeColumns},
	func(r []any) Args { return Args{"cart": r[0], "from": r[1], "into": r[2], "now": r[3]} },
	insertMerge + "WHERE TRUE ON CONFLICT (id) DO UPDATE SET merged_at = @now WHERE " + mergesTable + ".merged_at < @now",
}

// RecordMerge implements [checkout.Owners].
func (l *Ledger) RecordMerge(ctx context.Context, from, into string, now time.Time) error {
	const isLatest = " WHERE from_customer = @from AND into_customer = @into AND merged_at = " +
		"(SELECT max(merged_at) FROM " + mergesTable + " WHERE from_customer = @from)"
	if l.notCreated() {
		return checkout.ErrNoMerges
	}
	id := rules.NewID()
	var t Transaction
	hasTable := t.add(Args{"cart": id[:], "from": from, "into": into, "now": millis(now)},
		"UPDATE "+mergesTable+" SET merged_at = @now"+isLatest+" AND merged_at < @now",
		insertMerge+"WHERE NOT EXISTS (SELECT 1 FROM "+mergesTable+isLatest+")",
		"SELECT 1 WHERE "+dialect.Exists(mergesTable))
	if err := l.runConfirmed(ctx, t); err != nil {
		return err
	}
	if !hasTable.yielded() {
		return checkout.ErrNoMerges
	}
	return nil
}

// Merges implements [checkout.Owners].
func (l *Ledger) Merges(ctx context.Context, customer string) (merges []privacy.Merge, _ error) {
	if l.notCreated() {
		return nil, nil
	}
	rows, err := l.run(ctx, Args{"customer": customer},
		"SELECT "+mergeColumns+" FROM "+mergesTable+" WHERE from_customer = @customer OR into_customer = @customer ORDER BY merged_at, id")
	for _, r := range rows {
		merges = append(merges, privacy.Merge{ID: asID(r[0]), From: as[string](r[1]), Into: as[string](r[2]), At: asTime(r[3])})
	}
	return merges, err
}
