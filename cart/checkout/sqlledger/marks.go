package sqlledger

import (
	"strconv"
	"strings"
)

// Marks are named times that describe the ledger as a whole. They are rows of cartd_ledger_searches whose names no region can
// have, so they need no migration and no new rights.
const (
	markPrefix   = "cartd:"
	markMerged   = markPrefix + "merged"    // when checkouts were last joined from another source
	markJoining  = markPrefix + "joining"   // when a join of a whole ledger last began; it may not have ended
	markAccepted = markPrefix + "accepted"  // the operator accepted all earlier losses
	markSenders  = markPrefix + "senders"   // a process with webhooks was running
	markMissing  = markPrefix + "missing:"  // plus a ledger's id: checkouts of that ledger up to this time are missing
	markRestored = markPrefix + "restored:" // plus a ledger's id: that ledger was restored into this one

	fromMarks   = "FROM cartd_ledger_searches WHERE region LIKE '" + markPrefix + "%'"
	selectMarks = "SELECT region, through " + fromMarks
)

// marks maps names to Unix milliseconds.
type marks map[string]int64

func asMarks(rows [][]any) marks {
	m := make(marks, len(rows))
	for _, r := range rows {
		m[as[string](r[0])] = as[int64](r[1])
	}
	return m
}

// packedMarks yields all marks as one value, with a line for each.
const packedMarks = "(SELECT string_agg(through || ' ' || region, '\n') " + fromMarks + ")"

// unpackMarks converts a value of packedMarks.
func unpackMarks(value any) marks {
	m := make(marks)
	for line := range strings.Lines(as[string](value)) {
		through, name, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		m[name], _ = strconv.ParseInt(through, 10, 64) // the column is an integer
	}
	return m
}

// addMark sets a mark, unless it already has a later time.
func (t *Transaction) addMark(name string, at int64) {
	t.add(Args{"region": name, "through": at}, advanceSearch)
}

// resolved reports whether the loss of a ledger's checkouts up to a time was restored or accepted.
func (m marks) resolved(ledger string, through int64) bool {
	return max(m[markRestored+ledger], m[markAccepted]) >= through
}

// missing returns the losses that were neither restored nor accepted, by the id of the ledger or a [recentLoss].
func (m marks) missing() map[string]int64 {
	missing := make(map[string]int64)
	for name, through := range m {
		if ledger, ok := strings.CutPrefix(name, markMissing); ok && !m.resolved(ledger, through) {
			missing[ledger] = through
		}
	}
	return missing
}

// hasMarkedLoss is an SQL condition that is true if [marks.missing] would return any loss.
var hasMarkedLoss = "EXISTS (SELECT 1 FROM cartd_ledger_searches AS loss WHERE region LIKE '" + markMissing + "%' AND NOT EXISTS (" +
	"SELECT 1 FROM cartd_ledger_searches WHERE through >= loss.through AND region IN ('" + markAccepted + "', '" +
	markRestored + "' || substr(loss.region, " + strconv.Itoa(len(markMissing)+1) + "))))"
