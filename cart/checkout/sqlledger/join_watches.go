package sqlledger

import (
	"context"

	"cartd/cart/checkout"
)

// A joined watch is due at once if it is live in the other ledger. A needless check does no harm.

// mergeWatch inserts a watch, or adds a reference or the mark of an erasure to it and resumes it.
const mergeWatch = insertWatch + `VALUES (@id, @attempt, @started_at, @expires, @reference, '', nullif(@due, 0), @erased, FALSE)
	ON CONFLICT (checkout, attempt) DO UPDATE SET
		reference = CASE WHEN cartd_ledger_watches.reference = '' THEN @reference ELSE cartd_ledger_watches.reference END,
		erased = cartd_ledger_watches.erased OR @erased,
		due_at = coalesce(nullif(@due, 0), cartd_ledger_watches.due_at)`

func joinedWatchArgs(id checkout.ID, w checkout.Watch) Args {
	args := Args{
		"id": id[:], "attempt": int64(w.Attempt), "started_at": millis(w.StartedAt), "expires": int64(0), "reference": w.Reference,
		"due": int64(0), "erased": false,
	}
	if w.Live {
		args["due"] = millis(w.StartedAt)
	}
	return args
}

// addJoinedWatches adds the statements that merge the watches of a row. They must follow those that join its state.
func (t *Transaction) addJoinedWatches(row checkout.Row) {
	if len(row.Watches) == 0 {
		return
	}
	for _, w := range row.Watches {
		args := joinedWatchArgs(row.ID, w)
		args["expires"] = millis(row.ExpiresAt)
		t.add(args, mergeWatch)
		if w.Processing {
			args["refunding"] = false // the next check finds out
			t.add(args, insertProcessing)
		}
	}
	// The join has left the checkout out if an erasure deleted it here.
	t.add(Args{"id": row.ID[:]},
		updateWatch+"erased = TRUE WHERE checkout = @id AND "+isOrphan,
		"DELETE FROM "+watchesTable+" WHERE checkout = @id AND due_at IS NULL AND "+isOrphan)
}

// copyLiveWatches joins the live watches of the other ledger, including those whose checkouts an erasure has deleted. It fails
// if l cannot store them, because nothing else would end their payments.
func (l *Ledger) copyLiveWatches(ctx context.Context, from *Ledger, read func(rows int)) error {
	live := table{
		from: "(SELECT checkout, attempt, expires_at, erased, " + packedWatch + " AS packed, " + isOrphan + " AS orphan " +
			"FROM cartd_ledger_watches WHERE due_at IS NOT NULL) AS live",
		key:     []string{"checkout", "attempt"},
		columns: "checkout, attempt, expires_at, erased, packed, orphan",
	}
	return from.scan(ctx, live, func(page [][]any) error {
		defer read(len(page))
		var t Transaction
		t.add(Args{"ids": list(asIDs[checkout.ID](page))}, lockCheckouts)
		for _, r := range page {
			if !asBool(r[5]) {
				continue // it was joined with its checkout
			}
			args := joinedWatchArgs(asID(r[0]), asWatch(as[string](r[4])))
			args["expires"], args["erased"] = r[2], asBool(r[3])
			t.add(args, mergeWatch)
		}
		stored := t.add(nil, "SELECT "+hasWatchTable)
		if err := l.db.Run(ctx, t); err != nil {
			return err
		}
		if !asBool(first(stored.Rows)) {
			return checkout.ErrNoWatchTable
		}
		return nil
	})
}
