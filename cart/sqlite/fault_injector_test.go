package sqlite

import (
	"syscall"

	sqlite3 "modernc.org/sqlite/lib"
)

// operation is a kind of file operation or SQL statement that can fail.
type operation string

const (
	opWriteHeader operation = "write-header"
	opWriteFrame  operation = "write-frame"
	opPreallocate operation = "preallocate"
	opSync        operation = "sync"
	opTruncate    operation = "truncate"

	opBegin      operation = "begin"
	opCommit     operation = "commit"
	opRollback   operation = "rollback"
	opRead       operation = "read"
	opInsert     operation = "insert"
	opUpdate     operation = "update"
	opMove       operation = "move"
	opEnqueue    operation = "enqueue"
	opEmptyTable operation = "empty-table"
	opCarry      operation = "carry"
)

var (
	fileOperations  = []operation{opWriteHeader, opWriteFrame, opPreallocate, opSync, opTruncate}
	roundStatements = []operation{opBegin, opCommit, opRead, opInsert, opUpdate, opMove, opEnqueue, opEmptyTable, opCarry}
)

// faultMode says how operations fail.
type faultMode struct {
	name       string
	diskFull   bool // the error is that of a full disk, and not an I/O error
	persistent bool // all later operations fail too
	applied    bool // a failing COMMIT takes effect, as it can if only its sync fails
}

// injector records operations, and decides which of them fail.
type injector struct {
	faultMode
	failAt int // number of the first operation that fails, counted from 1; 0 for none

	trace      []operation
	fired      bool
	fatal      bool // a fault has occurred after which the store must accept no writes
	mustReport bool // a fault has occurred that the store cannot work around

	beforeCommit func() // called once, before the next COMMIT
}

// failAfterCommit makes the operation after the next COMMIT fail as on a full disk.
func (in *injector) failAfterCommit() {
	in.diskFull = true
	in.beforeCommit = func() { in.failAt = len(in.trace) + 2 }
}

// fails records an operation and reports whether it should fail.
func (in *injector) fails(op operation) bool {
	in.trace = append(in.trace, op)
	isFirst := len(in.trace) == in.failAt
	isRepeat := in.fired && in.persistent
	if !isFirst && !isRepeat {
		return false
	}

	in.fired = true
	if !in.diskFull || op == opSync {
		in.fatal = true
		in.mustReport = true
	}
	return true
}

func (in *injector) fileError(op operation) error {
	switch {
	case !in.fails(op):
		return nil
	case in.diskFull:
		return errDiskFull
	default:
		return syscall.EIO
	}
}

func (in *injector) statementError(op operation) error {
	if hook := in.beforeCommit; hook != nil && op == opCommit {
		in.beforeCommit = nil
		hook()
	}
	if !in.fails(op) {
		return nil
	}

	in.mustReport = true
	if in.diskFull {
		return coded(sqlite3.SQLITE_FULL)
	}
	return coded(sqlite3.SQLITE_IOERR_FSYNC)
}
