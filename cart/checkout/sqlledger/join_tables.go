package sqlledger

import "context"

// tableCopy describes how to join the rows of one table into another ledger.
type tableCopy struct {
	table
	args   func(row []any) Args
	insert string
}

var cartsCopy = tableCopy{
	table{"cartd_ledger_carts", []string{"cart"}, "cart, touched_at, abandoned_at, erased"},
	func(r []any) Args {
		return Args{"cart": r[0], "now": r[1], "abandoned": as[int64](r[2]), "erased": asBool(r[3])}
	},
	`INSERT INTO cartd_ledger_carts (cart, touched_at, abandoned_at, erased) VALUES (@cart, @now, nullif(@abandoned, 0), @erased)
	ON CONFLICT (cart) DO UPDATE SET erased = cartd_ledger_carts.erased OR @erased, abandoned_at =
		CASE WHEN cartd_ledger_carts.abandoned_at > @abandoned THEN cartd_ledger_carts.abandoned_at ELSE excluded.abandoned_at END, ` + touch,
}

// otherCopies lists the tables that are joined after the checkouts. They skip rows that refer to a checkout that was
// opened or completed after the checkouts were read.
var otherCopies = []tableCopy{
	{
		table{"cartd_ledger_openings", []string{"opening"}, "opening, checkout, created, opened_at"},
		func(r []any) Args { return Args{"key": r[0], "id": r[1], "created": asBool(r[2]), "now": r[3]} },
		`INSERT INTO cartd_ledger_openings (opening, checkout, created, opened_at)
		SELECT @key, id, @created, @now FROM cartd_ledger_checkouts WHERE id = @id ON CONFLICT DO NOTHING`,
	},
	{ // a cart's last sale number may outlive its checkout
		table{"cartd_ledger_turns", []string{"cart", "turn"}, "cart, turn, checkout, sold_at"},
		func(r []any) Args { return Args{"of": r[0], "turn": r[1], "id": r[2], "now": r[3]} },
		`INSERT INTO cartd_ledger_turns (cart, turn, checkout, sold_at)
		SELECT @of, @turn, @id, @now WHERE NOT EXISTS (SELECT 1 FROM cartd_ledger_checkouts WHERE id = @id) ON CONFLICT DO NOTHING`,
	},
	{
		table{"cartd_ledger_uncleared", []string{"id"}, "id, sold_at"},
		func(r []any) Args { return Args{"id": r[0], "now": r[1]} },
		insertUncleared + "FROM cartd_ledger_checkouts WHERE id = @id AND state = 'completed' ON CONFLICT DO NOTHING",
	},
	{
		table{
			"(SELECT * FROM cartd_ledger_searches WHERE region NOT LIKE '" + markPrefix + "%') AS searches",
			[]string{"region"},
			"region, through",
		},
		func(r []any) Args { return Args{"region": r[0], "through": r[1]} },
		advanceSearch,
	},
	{ // before the outbox, whose abandoned carts may have been deleted
		deferredTable.with("cart, requested_at"),
		func(r []any) Args { return Args{"cart": r[0], "now": r[1]} },
		insertDeferred + "VALUES (@cart, @now) ON CONFLICT DO NOTHING",
	},
	{
		outboxTable.with(eventColumns + ", customer, body"),
		func(r []any) Args {
			return Args{
				"subject": r[0], "type": r[1], "occurred": r[2], "cart": r[3], "tries": r[4], "failure": as[string](r[5]),
				"due": as[int64](r[6]), "customer": as[string](r[7]), "body": as[[]byte](r[8]),
			}
		},
		"INSERT INTO cartd_ledger_outbox (" + eventColumns + `, customer, body)
		SELECT @subject, @type, @occurred, @cart, @tries, @failure, nullif(@due, 0), nullif(@customer, ''), @body
		WHERE @body IS NOT NULL AND NOT EXISTS (` + selectErased + `) AND NOT ` + isDeferred + ` OR EXISTS (SELECT 1 FROM cartd_ledger_checkouts
			WHERE id = @subject AND @type IN ('checkout.opened', 'checkout.expired', 'checkout.' || state))
		ON CONFLICT DO NOTHING`,
	},
}

// copy joins one table of another ledger into l, and applies the erasures of the carts that its rows refer to. It calls
// read after each page.
func (l *Ledger) copy(ctx context.Context, from *Ledger, c tableCopy, read func(rows int)) error {
	return from.scan(ctx, c.table, func(page [][]any) error {
		defer read(len(page))
		var t Transaction
		var carts [][]byte
		for _, r := range page {
			args := c.args(r)
			t.add(args, c.insert)
			if id, ok := args["cart"].([]byte); ok {
				carts = append(carts, id)
			}
		}
		if len(carts) > 0 {
			t.addErasure(carts, keepUnsold)
		}
		return l.db.Run(ctx, t)
	})
}
