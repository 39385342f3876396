package sqlledger

import (
	"bytes"
	"context"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"cartd/cart/checkout"
	"cartd/cart/checkout/internal/dialect"
	"cartd/cart/privacy"
)

// The hash of a checkout's email address is stored in a trailer of the column personal. Erasures, purges and backups
// therefore cover it. It consists of:
//
//   - An empty msgpack map, which a decoder takes for the extension if the row has none.
//   - The hash, which is that of "" for a checkout without an address.
//   - A copy of the column's first two bytes. No other row ends in them, because they are not valid UTF-8.
const (
	emptyMap    = 0x80
	markSize    = 2
	trailerSize = 1 + len(privacy.EmailHash{}) + markSize

	emailIndex = "cartd_ledger_offers_email"
	// emailHash is the expression of emailIndex. It is NULL for a row without a trailer.
	emailHash = "(CASE WHEN substr(personal, length(personal) - 1) = substr(personal, 1, 2) THEN substr(personal, length(personal) - 9, 8) END)"
)

// These statements yield nothing without the index, because they would read the whole table.
var (
	hasEmailIndex  = dialect.IndexExists(emailIndex)
	selectIndexed  = "SELECT id FROM cartd_ledger_offers WHERE " + hasEmailIndex + " AND personal IS NOT NULL AND " + emailHash
	selectHashed   = selectIndexed + " = @hash LIMIT (SELECT @limit)"
	selectUnhashed = selectIndexed + " IS NULL ORDER BY " + emailHash + " LIMIT @limit"
)

// withTrailer returns the column personal for a row. An erased or unreadable row gets no trailer.
func withTrailer(r checkout.Row) []byte {
	c, err := r.Checkout()
	if err != nil || len(r.Personal) < markSize {
		return r.Personal
	}
	var email string
	if c.Email != nil {
		email = *c.Email
	}
	hash := privacy.HashEmail(email)
	return slices.Concat(r.Personal, []byte{emptyMap}, hash[:], r.Personal[:markSize])
}

// withoutTrailer is the inverse of withTrailer.
func withoutTrailer(personal []byte) []byte {
	end := len(personal) - trailerSize
	if end < markSize || personal[end] != emptyMap || !bytes.HasSuffix(personal, personal[:markSize]) {
		return personal
	}
	return personal[:end]
}

// The index of email addresses has no order, so a page that uses it costs as much as the address has checkouts. With
// fewCandidates or more, a list therefore first looks for a full page among the next nearbyRows checkouts.
const fewCandidates, nearbyRows = 256, 2000

// emailCandidates is [Ledger.candidates] for an email address.
func (l *Ledger) emailCandidates(ctx context.Context, q checkout.Query) (_ []checkout.ID, complete bool, _ error) {
	var hashes [][]byte
	for _, spelling := range privacy.SpellingsOf(q.Email) {
		hash := privacy.HashEmail(spelling)
		hashes = append(hashes, hash[:])
	}

	ids, complete, err := l.indexedCandidates(ctx, hashes, fewCandidates)
	if err != nil || complete {
		return ids, complete, err
	}

	args, heads := headsStatement(q, "", nil)
	args["limit"], args["hashes"], args["enough"] = int64(nearbyRows), hashes, int64(q.Limit)+1
	nearby, err := l.run(ctx, args, "SELECT id FROM ("+heads+") AS cartd_ledger_checkouts WHERE "+mayHaveHash+
		" ORDER BY "+orderOf(q, "")+" LIMIT @enough")
	if err != nil || len(nearby) > q.Limit {
		return asIDs[checkout.ID](nearby), true, err
	}

	return l.indexedCandidates(ctx, hashes, maxCandidates)
}

// mayHaveHash is the SQL condition for a checkout that is not erased, and has one of @hashes or none.
const mayHaveHash = "(SELECT personal IS NOT NULL AND coalesce(" + emailHash + " IN @hashes, TRUE)" + itsOffer + ")"

// indexedCandidates returns the checkouts that have one of the hashes or none. They are complete if there are fewer than limit.
func (l *Ledger) indexedCandidates(ctx context.Context, hashes [][]byte, limit int) (_ []checkout.ID, complete bool, _ error) {
	args := Args{"limit": int64(limit)}
	var t Transaction
	indexed := t.add(args, "SELECT 1 WHERE "+hasEmailIndex)
	t.add(args, selectUnhashed)
	for _, hash := range hashes {
		t.add(Args{"hash": hash, "limit": int64(limit)}, selectHashed)
	}
	if err := l.db.Run(ctx, t); err != nil {
		return nil, false, err
	}
	var ids []checkout.ID
	for _, found := range t[1:] {
		ids = append(ids, asIDs[checkout.ID](found.Rows)...)
	}
	return ids, indexed.yielded() && len(ids) < limit, nil
}

// hashEmails adds trailers to up to limit rows that older releases wrote, and reports whether more may remain.
func (l *Ledger) hashEmails(ctx context.Context, limit int) (more bool, _ error) {
	ctx = checkout.WithPriority(ctx, checkout.PriorityReport)
	unhashed, err := l.run(ctx, Args{"limit": int64(limit)}, selectUnhashed)
	if len(unhashed) == 0 {
		return false, err
	}
	args := Args{"ids": list(asIDs[checkout.ID](unhashed))}
	rows, err := l.run(ctx, args, selectRows+"WHERE id IN @ids ORDER BY id")
	if err != nil {
		return false, err
	}
	var t Transaction
	t.add(args, lockCheckouts)
	for _, r := range asRows(rows) {
		if personal := withTrailer(r); len(personal) > len(r.Personal) {
			t.add(Args{"id": r.ID[:], "old": r.Personal, "new": personal}, // the row may have been erased since it was read
				"UPDATE cartd_ledger_offers SET personal = @new WHERE id = @id AND personal = @old")
			more = len(unhashed) == limit
		}
	}
	return more, l.db.Run(ctx, t)
}

// unportable matches the parts of an address that JSON may escape, or that databases may compare differently.
var unportable = regexp.MustCompile(`[^a-zA-Z0-9@.+-]+`)

// Reminders implements [checkout.Owners].
func (l *Ledger) Reminders(ctx context.Context, email string) (reminders []privacy.Reminder, _ error) {
	if l.notCreated() {
		return nil, nil
	}
	spellings := privacy.SpellingsOf(email)
	args := Args{}
	var likes []string
	for i, spelling := range spellings {
		name := "pattern" + string(rune('a'+i))
		args[name] = "%" + strings.ToLower(unportable.ReplaceAllString(spelling, "%")) + "%"
		likes = append(likes, dialect.MayBeLike("body", "@"+name))
	}
	ctx = checkout.WithPriority(ctx, checkout.PriorityReport)
	candidates, err := l.run(ctx, args,
		"SELECT subject, CAST(length(body) AS BIGINT)"+guestReminders+" AND ("+strings.Join(likes, " OR ")+") ORDER BY occurred_at, subject")
	if err != nil {
		return nil, err
	}

	// Each body is a whole cart, so they are read a page at a time.
	var page [][]byte
	var size int64
	for i, r := range candidates {
		page = append(page, as[[]byte](r[0]))
		size += as[int64](r[1])
		if size < checkout.PageBytes && i+1 < len(candidates) {
			continue
		}

		found, err := l.remindersAmong(ctx, page, spellings)
		if err != nil {
			return nil, err
		}
		reminders = append(reminders, found...)
		page, size = nil, 0
	}
	return reminders, nil
}

const guestReminders = " FROM cartd_ledger_outbox WHERE body IS NOT NULL AND customer IS NULL"

// remindersAmong returns the reminders that have one of the subjects and one of the email addresses, oldest first.
func (l *Ledger) remindersAmong(ctx context.Context, subjects [][]byte, emails privacy.Spellings) (reminders []privacy.Reminder, _ error) {
	rows, err := l.run(ctx, Args{"subjects": subjects},
		"SELECT "+eventColumns+", body"+guestReminders+" AND subject IN @subjects ORDER BY occurred_at, subject")
	for _, r := range rows {
		event, body := asEvent(r), as[[]byte](r[len(r)-1])
		var cart struct {
			Email     string `json:"email"`
			UpdatedAt string `json:"updated_at"`
		}
		if json.Unmarshal(body, &cart) == nil && emails.Has(cart.Email) {
			updated, _ := time.Parse(time.RFC3339, cart.UpdatedAt) // an invalid time must not hide the reminder from an erasure
			reminders = append(reminders, privacy.Reminder{ID: event.ID, Cart: event.Cart, UpdatedAt: updated})
		}
	}
	return reminders, err
}

// ReminderBody implements [checkout.Owners].
func (l *Ledger) ReminderBody(ctx context.Context, id string) ([]byte, error) {
	args, err := eventArgs(id)
	if err != nil {
		return nil, err
	}
	rows, err := l.run(checkout.WithPriority(ctx, checkout.PriorityReport), args,
		"SELECT body FROM cartd_ledger_outbox"+thisEvent+" AND customer IS NULL")
	if len(rows) == 0 {
		return nil, err
	}
	return as[[]byte](rows[0][0]), err
}
