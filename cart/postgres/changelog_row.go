package postgres

import (
	"encoding/binary"
	"encoding/hex"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/logpos"
)

// The change log, its erasures and the bookmarks are rows of the fragments table; see the package comment. These SQL
// literals are stored, so they must never change.
const (
	reservedIDs = `'\xffffffffffff'::BYTEA` // the prefix of the following ids; a cart has it with a probability of 2^-48
	bookmarkID  = `'\xffffffffffff01'::BYTEA`
	erasureID   = `'\xffffffffffff02'::BYTEA`
	logStart    = `'\x` + logPrefixHex + `'::BYTEA`
	logEnd      = `'\xffffffffffff04'::BYTEA`

	logPrefixHex = "ffffffffffff03"
)

const (
	// currentEpoch changes when the server is restarted or replaced, which may reuse txids, and when the table is
	// recreated or truncated, as by a restore. No transaction that writes to the table spans two epochs.
	currentEpoch = `(` + serverStart + ` # (coalesce(pg_relation_filenode('fragments')::BIGINT, 0) << 31))`
	serverStart  = `(date_part('epoch', pg_postmaster_start_time()) * 1e6)::BIGINT`

	// transactionTime is the start of the transaction in Unix microseconds.
	transactionTime = `(date_part('epoch', now()) * 1e6)::BIGINT`
	// clockTime is the time of evaluation in Unix microseconds.
	clockTime = `(date_part('epoch', clock_timestamp()) * 1e6)::BIGINT`
)

const (
	logKeySize   = len(logPrefixHex)/2 + 8 + 8
	logEntrySize = len(rules.ID{}) + 8
)

// logKey returns the id of a row of the log.
func logKey(epoch, txid int64) []byte {
	key, _ := hex.AppendDecode(make([]byte, 0, logKeySize), []byte(logPrefixHex)) // a valid constant
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(key, uint64(epoch)), uint64(txid))
}

// logKeys returns the ids of rows of the log.
func logKeys(commits []logpos.Commit) [][]byte {
	keys := make([][]byte, len(commits))
	for i, c := range commits {
		keys[i] = logKey(c.Epoch, c.Txid)
	}
	return keys
}

// parseCommit is the inverse of logKey. key must have logKeySize bytes.
func parseCommit(key []byte, time int64) logpos.Commit {
	key = key[logKeySize-16:]
	return logpos.Commit{Epoch: int64(binary.BigEndian.Uint64(key)), Txid: int64(binary.BigEndian.Uint64(key[8:])), Time: time}
}

// parseEntries decodes the entries of a row of the log.
func parseEntries(b []byte) []store.StoredVersion {
	entries := make([]store.StoredVersion, 0, len(b)/logEntrySize)
	for ; len(b) >= logEntrySize; b = b[logEntrySize:] {
		entries = append(entries, store.StoredVersion{ID: rules.ID(b), Version: binary.BigEndian.Uint64(b[len(rules.ID{}):])})
	}
	return entries
}
