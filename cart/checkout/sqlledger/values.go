package sqlledger

import (
	"time"

	"cartd/cart/checkout"
)

// as converts a result value to T. Like the other conversions in this file, it maps NULL to the zero value.
func as[T int64 | string | []byte](value any) T {
	v, _ := value.(T)
	return v
}

func asBool(value any) bool { return value == true || value == int64(1) }

func asID(value any) (id [16]byte) {
	copy(id[:], as[[]byte](value))
	return id
}

func asTime(value any) time.Time {
	if value == nil {
		return time.Time{}
	}
	return time.UnixMilli(as[int64](value)).UTC()
}

// first returns the first value of a result, or nil.
func first(rows [][]any) any {
	if len(rows) == 0 {
		return nil
	}
	return rows[0][0]
}

// asIDs returns the first column of a result.
func asIDs[T ~[16]byte](rows [][]any) (ids []T) {
	for _, r := range rows {
		ids = append(ids, asID(r[0]))
	}
	return ids
}

// list converts ids to a list parameter.
func list[T ~[16]byte](ids []T) [][]byte {
	all := make([][]byte, len(ids))
	for i := range ids {
		all[i] = ids[i][:]
	}
	return all
}

// optional converts a hash to a parameter, which is NULL for the zero hash.
func optional(h checkout.Hash) []byte {
	if h == (checkout.Hash{}) {
		return nil
	}
	return h[:]
}

// millis converts a time to Unix milliseconds, or to 0 for the zero time.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

const (
	headColumns = "id, cart, customer, state, order_id, created_at, expires_at, completed_at"
	rowColumns  = headColumns + ", (SELECT goods" + itsOffer + "), (SELECT personal" + itsOffer + "), " +
		itsAttempts + ", " + itsEarlierAttempts + ", " + itsWatches + ", " + isProcessing
	itsAttempts = "(SELECT " + packedAttempts + " FROM cartd_ledger_payments WHERE cartd_ledger_payments.checkout = cartd_ledger_checkouts.id)"
	itsOffer    = " FROM cartd_ledger_offers WHERE cartd_ledger_offers.id = cartd_ledger_checkouts.id"
	selectRows  = "SELECT " + rowColumns + " FROM cartd_ledger_checkouts "

	// selectRow reads the offer once instead of twice. With one id, the plan of the join is two key lookups at any table size.
	selectRow = "SELECT " + headColumns + ", goods, personal, " + itsAttempts + ", " + itsEarlierAttempts + ", " + itsWatches + ", " + isProcessing +
		" FROM cartd_ledger_checkouts LEFT JOIN cartd_ledger_offers USING (id) WHERE id = @id"
)

// asHead converts a result row of headColumns to a checkout.Head without attempts.
func asHead(r []any) checkout.Head {
	return checkout.Head{
		ID: asID(r[0]), Cart: asID(r[1]), Customer: as[string](r[2]),
		State: checkout.State(as[string](r[3])), OrderID: as[string](r[4]),
		CreatedAt: asTime(r[5]), ExpiresAt: asTime(r[6]), CompletedAt: asTime(r[7]),
	}
}

// asRow converts a result row of rowColumns to a checkout.Row.
func asRow(r []any) checkout.Row {
	head := asHead(r)
	head.Attempts = asAttempts(r[10])
	head.Processing = asBool(r[13])
	return checkout.Row{
		Head: head, Goods: as[[]byte](r[8]), Personal: withoutTrailer(as[[]byte](r[9])), EarlierAttempts: asEarlierAttempts(r[11]),
		Watches: asWatches(r[12]),
	}
}

func asRows(rows [][]any) (all []checkout.Row) {
	for _, r := range rows {
		all = append(all, asRow(r))
	}
	return all
}

// rowArgs returns the parameters of insertCheckout and insertOffer.
func rowArgs(r checkout.Row, digest checkout.Hash) Args {
	return Args{
		"id": r.ID[:], "cart": r.Cart[:], "customer": r.Customer, "state": string(r.State), "order": r.OrderID,
		"created": millis(r.CreatedAt), "expires": millis(r.ExpiresAt), "completed": millis(r.CompletedAt),
		"digest": optional(digest), "goods": r.Goods, "personal": withTrailer(r),
	}
}
