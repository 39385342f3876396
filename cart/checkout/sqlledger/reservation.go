package sqlledger

import (
	"time"

	"cartd/cart/checkout"
)

const (
	insertReservation = "INSERT INTO cartd_ledger_reservations (claim, checkout, started_at, expires_at) "
	release           = "DELETE FROM cartd_ledger_reservations WHERE checkout = @id"
	releaseIfFailed   = release + " AND NOT " + unfailed
	// hasReservation counts, because PostgreSQL would scan the table for EXISTS, expecting an early match.
	hasReservation = "((SELECT count(*) FROM cartd_ledger_reservations WHERE checkout = @id) > 0)"

	// binding selects the reservations that are in force. The others wait for the purge: either the period for late
	// payments has ended, or an older release has closed or deleted the checkout.
	binding = `expires_at >= @lapsed AND
		coalesce((SELECT state FROM cartd_ledger_checkouts WHERE id = cartd_ledger_reservations.checkout), '') IN ('open', 'expired')`

	// holders yields the checkouts other than @id that have reserved any of @claims.
	holders = `(SELECT (SELECT checkout FROM cartd_ledger_reservations WHERE claim = value AND checkout <> @id AND ` +
		binding + ` LIMIT 1) AS holder
		FROM @claims) AS holders WHERE holder IS NOT NULL`
	selectHolder = "SELECT holder, (SELECT started FROM cartd_ledger_payments WHERE checkout = holder) FROM " + holders + " LIMIT 1"
)

// lapsed returns the expiry time before which a checkout's period for late payments has ended by now.
func lapsed(now time.Time) int64 { return millis(now.Add(-checkout.LatePayment)) }

// claims returns what an attempt to pay for s reserves: its carts and entries. A whole cart stands for its next sale
// number, which can change when ledgers are merged. Entries have a prefix, so that none can equal a cart id.
func claims(s checkout.Sale) [][]byte {
	all := make([][]byte, 0, len(s.Turns)+len(s.Keys))
	for i := range s.Turns {
		all = append(all, s.Turns[i].Cart[:])
	}
	for _, key := range s.Keys {
		all = append(all, append([]byte{'e'}, key[:]...))
	}
	return all
}

// failIfReserved returns a statement that fails the transaction with ErrDuplicate if the given WHERE clause holds and
// another checkout has reserved any of @claims. Portable SQL cannot raise an error, so the statement inserts the
// checkout's offer a second time.
func failIfReserved(where string) string {
	return "INSERT INTO cartd_ledger_offers (id, goods) SELECT @id, @id " + where + " AND EXISTS (SELECT 1 FROM " + holders + ")"
}
