package postgres

import "cartd/cart/internal/stored"

// Releases up to 0.3.0 labeled rows without the hash of the email address. The store labels such rows again in the background.

const (
	// isUnhashed is the SQL condition for a row whose email_hash is missing or stale, and the predicate of the index
	// carts_awaiting_email. It works like isUnlabeled: a write with a hash stores hashedHour as expires_hour and copies it to
	// email_hour, and any other write stores a different expires_hour.
	isUnhashed = "email_hour IS DISTINCT FROM coalesce(expires_hour, 0)"
	hashedHour = "coalesce(expires_at / 3600000, " + lastHour + ") - 2"

	// upsertHashed is upsertLabeled for a table that also has the email columns.
	upsertHashed = `INSERT INTO carts (id, revision, state, checksum, version, expires_at, expires_hour,
			labelled_hour, kind, updated_at, hourly, filed_at, email_hour, email_hash)
		SELECT id, revision, state, checksum, version, expires_at, ` + hashedHour + `,
			` + hashedHour + `, kind, updated_at, filed_at <> updated_at, filed_at, ` + hashedHour + `, email_hash
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BYTEA[], $4::BIGINT[], $5::BIGINT[], $6::BIGINT[],
				$7::BIGINT[], $8::BIGINT[], $9::BIGINT[], $10::BIGINT[])
			AS w (id, revision, state, checksum, version, expires_at, kind, updated_at, filed_at, email_hash)
		` + setSnapshot + setLabel + `, email_hour = excluded.email_hour, email_hash = excluded.email_hash` + ifUnchanged

	// selectUnhashed and updateHashes are the equivalents of selectUnlabeled and updateLabels.
	selectUnhashed = "SELECT " + staleColumns + "FROM carts WHERE " + isUnhashed +
		" ORDER BY email_hour LIMIT (SELECT $1::BIGINT)"
	updateHashes = `UPDATE carts SET kind = w.kind, updated_at = w.updated_at, hourly = FALSE, filed_at = w.updated_at,
			expires_hour = ` + hashedHour + `, labelled_hour = ` + hashedHour + `, email_hour = ` + hashedHour + `, email_hash = w.email_hash
		FROM unnest($1::BYTEA[], $2::BIGINT[], $3::BIGINT[], $4::BIGINT[], $5::BIGINT[]) AS w (id, checksum, kind, updated_at, email_hash)
		WHERE carts.id = w.id AND carts.checksum = w.checksum AND coalesce(labelled_hour <> expires_hour OR email_hour <> expires_hour, TRUE)
			AND ` + isUnlocked

	// selectByEmail is like selectListed, for the rows with the hash $7. The addition keeps the planner from using the index
	// of labels.
	selectByEmail = `SELECT ` + listedColumns + `FROM carts
		WHERE email_hash = $7 AND kind + 0 = $1 AND (updated_at, id) > ($2, $3) AND (updated_at, id) < ($4, $5)
		ORDER BY updated_at %[1]s, id %[1]s` + hiddenLimit
)

// hashesOf converts the email hashes of labels to an array argument.
func hashesOf(labels []stored.Label) []*int64 {
	hashes := make([]*int64, len(labels))
	for i := range labels {
		if hash := &labels[i].Email; hash.Valid {
			hashes[i] = &hash.Int64
		}
	}
	return hashes
}
