package sqlledger

import (
	"context"

	"cartd/cart/hold"
)

// HoldUsages implements [checkout.Holds].
func (l *Ledger) HoldUsages(ctx context.Context, keys []hold.Hash) (map[hold.Hash]hold.Usage, error) {
	const pending = "SELECT CAST(sum(quantity) AS BIGINT) FROM cartd_ledger_holds WHERE hold = counter.id AND NOT sold"
	usages := make(map[hold.Hash]hold.Usage)
	if l.notCreated() {
		return usages, nil
	}
	var t Transaction
	tables := t.add(nil, "SELECT "+hasHoldTables)
	counters := t.add(Args{"keys": list(keys)},
		"SELECT id, taken, ("+pending+") FROM (SELECT hold AS id, taken FROM cartd_ledger_hold_counters WHERE hold IN @keys) AS counter")
	if err := l.db.Run(ctx, t); err != nil {
		return nil, err
	}
	if !asBool(tables.Rows[0][0]) {
		return nil, hold.ErrNoTables
	}
	for i, key := range asIDs[hold.Hash](counters.Rows) {
		taken, pending := as[int64](counters.Rows[i][1]), as[int64](counters.Rows[i][2])
		usages[key] = hold.Usage{Sold: taken - pending, Pending: pending}
	}
	return usages, nil
}
