package pg

import "strings"

// DurableCommit is an SQL expression that makes the current transaction's commit wait for the server's disk. Every transaction
// that writes must evaluate it, unless it chooses another level on purpose.
//
// It raises synchronous_commit from off to local, the weakest durable level. A higher one would make the commit wait for a
// standby that the server's other clients do without, and which may be gone. Any other level is set to itself, so that a
// reload of the configuration cannot turn it off before the commit.
//
// The setting ends with the transaction. It therefore stays out of a pooler's shared sessions, and an open connection follows a
// reload, as when an operator stops waiting for a lost standby.
const DurableCommit = "set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'local'), TRUE)"

// SelectDurableCommit is [DurableCommit] as a statement.
const SelectDurableCommit = "SELECT " + DurableCommit

// SkipStandby is a true SQL condition that keeps its transaction from waiting for a synchronous standby.
const SkipStandby = "set_config('synchronous_commit', 'local', TRUE) IS NOT NULL"

// choosesCommitLevel reports whether a statement makes its own commit durable.
func choosesCommitLevel(sql string) bool {
	return strings.Contains(sql, DurableCommit) || strings.Contains(sql, SkipStandby)
}
