package sqlledger

import (
	"context"
	"slices"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/rules"
)

// taken holds the entries and sale numbers that completed checkouts have claimed.
type taken struct {
	entries map[checkout.Key]checkout.ID
	turns   map[rules.ID][]takenTurn // sorted by sale number
	merged  int64                    // see markMerged
}

type takenTurn struct {
	number, soldAt int64
	by             checkout.ID
}

// addTaken adds a statement that reads everything that could conflict with the sales. Call result after it has run.
func (t *Transaction) addTaken(sales ...checkout.Sale) (result func() taken) {
	var keys []checkout.Key
	var carts []rules.ID
	for _, s := range sales {
		keys = append(keys, s.Keys...)
		for _, turn := range s.Turns {
			carts = append(carts, turn.Cart)
		}
	}
	args := Args{"entries": list(keys), "carts": list(carts)}
	read := t.add(args, `SELECT 'turn', cart, turn, sold_at, checkout FROM cartd_ledger_turns WHERE cart IN @carts
		UNION ALL SELECT 'entry', entry, 0, 0, checkout FROM cartd_ledger_sold WHERE entry IN @entries
		UNION ALL SELECT 'merged', NULL, 0, through, NULL FROM cartd_ledger_searches WHERE region = '`+markMerged+"' ORDER BY 3")
	return func() taken {
		result := taken{entries: make(map[checkout.Key]checkout.ID), turns: make(map[rules.ID][]takenTurn)}
		for _, r := range read.Rows {
			id, at, by := asID(r[1]), as[int64](r[3]), asID(r[4])
			switch r[0] {
			case "turn":
				result.turns[id] = append(result.turns[id], takenTurn{as[int64](r[2]), at, by})
			case "entry":
				result.entries[id] = by
			case "merged":
				result.merged = at
			}
		}
		return result
	}
}

// rival returns the completed checkout that prevents the sale of a checkout opened at the given time. If there is none,
// it returns the zero ID and the sale numbers that the sale can claim.
//
// Each ledger numbers sales independently. After two ledgers were merged, a checkout's sale number may belong to a sale
// from before its opening, which does not compete with it. Timestamps decide only in that case, because the clocks of
// nodes differ.
func (result taken) rival(s checkout.Sale, opened time.Time) (checkout.ID, []checkout.Turn) {
	for _, key := range s.Keys {
		if by, ok := result.entries[key]; ok && by != s.ID {
			return by, nil
		}
	}
	free := slices.Clone(s.Turns)
	for i, turn := range s.Turns {
		sales := result.turns[turn.Cart]
		holder := slices.IndexFunc(sales, func(t takenTurn) bool { return t.number == turn.Number && t.by != s.ID })
		if holder < 0 {
			continue
		}
		if millis(opened) > result.merged {
			return sales[holder].by, nil
		}
		if later := slices.IndexFunc(sales, func(t takenTurn) bool { return t.soldAt >= millis(opened) }); later >= 0 {
			return sales[later].by, nil
		}
		free[i].Number = sales[len(sales)-1].number + 1
	}
	return checkout.ID{}, free
}

// SoldBy implements [checkout.Sales].
func (l *Ledger) SoldBy(ctx context.Context, rows []checkout.Row) (map[checkout.ID]checkout.ID, error) {
	sales := make([]checkout.Sale, len(rows))
	for i, row := range rows {
		sales[i], _ = row.Sale() // a row that cannot be decoded has no known competitor
	}
	var t Transaction
	result := t.addTaken(sales...)
	if err := l.db.Run(ctx, t); err != nil {
		return nil, err
	}
	find := func() map[checkout.ID]checkout.ID {
		result, rivals := result(), make(map[checkout.ID]checkout.ID)
		for i, row := range rows {
			if by, _ := result.rival(sales[i], row.CreatedAt); by != (checkout.ID{}) {
				rivals[row.ID] = by
			}
		}
		return rivals
	}
	if len(find()) > 0 { // the result reveals a sale, so confirm that it is durable; this is rare
		if err := l.runConfirmed(ctx, t); err != nil {
			return nil, err
		}
	}
	return find(), nil
}

// BeingPaid implements [checkout.Payments].
func (l *Ledger) BeingPaid(ctx context.Context, carts []rules.ID, now time.Time) ([]rules.ID, error) {
	rows, err := l.run(ctx, withLapses(Args{"carts": list(carts), "now": millis(now)}, now),
		`SELECT cart FROM cartd_ledger_checkouts WHERE cart IN @carts AND `+unindexedState+` = 'open' AND expires_at > @now
		UNION SELECT claim FROM cartd_ledger_reservations WHERE claim IN @carts AND `+binding)
	return asIDs[rules.ID](rows), err
}
