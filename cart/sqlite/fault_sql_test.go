package sqlite

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"io"
	"testing"
)

// interceptStatements routes the statements of a round through faults.
func interceptStatements(t *testing.T, w *writer, faults *injector) {
	t.Helper()
	proxy := proxyConn{}
	db := sql.OpenDB(proxy)
	t.Cleanup(func() { _ = db.Close() })

	for op, field := range map[operation]**sql.Stmt{
		opBegin: &w.begin, opCommit: &w.commit, opRollback: &w.rollback,
		opRead: &w.read, opInsert: &w.insert, opUpdate: &w.update, opMove: &w.move,
		opEnqueue: &w.enqueue, opEmptyTable: &w.truncate, opCarry: &w.carry,
	} {
		proxy[op] = proxyStmt{op, *field, faults}

		var err error
		*field, err = db.Prepare(string(op)) //nolint:sqlclosecheck // closed with db
		if err != nil {
			t.Fatal(err)
		}
	}
}

// proxyConn is a database driver whose queries are the names of statements that were prepared on another connection.
type proxyConn map[operation]proxyStmt

func (c proxyConn) Driver() driver.Driver                        { return c }
func (c proxyConn) Open(string) (driver.Conn, error)             { return c, nil }
func (c proxyConn) Connect(context.Context) (driver.Conn, error) { return c, nil }
func (c proxyConn) Prepare(name string) (driver.Stmt, error)     { return c[operation(name)], nil }
func (proxyConn) Begin() (driver.Tx, error)                      { return nil, errors.ErrUnsupported }
func (proxyConn) Close() error                                   { return nil }

type proxyStmt struct {
	op     operation
	target *sql.Stmt
	faults *injector
}

func (proxyStmt) NumInput() int { return -1 }
func (proxyStmt) Close() error  { return nil }

func (s proxyStmt) Exec(values []driver.Value) (driver.Result, error) {
	fault := s.faults.statementError(s.op)
	takesEffect := fault == nil || s.faults.applied || s.op == opRollback // even a failed ROLLBACK ends the transaction
	if !takesEffect {
		return nil, fault
	}

	result, err := s.target.Exec(asArguments(values)...)
	return result, cmp.Or(fault, err)
}

// Query supports only selectRow.
func (s proxyStmt) Query(values []driver.Value) (driver.Rows, error) {
	if err := s.faults.statementError(s.op); err != nil {
		return nil, err
	}

	r := new(proxyRow)
	v := &r.values
	r.err = s.target.QueryRow(asArguments(values)...).Scan(&v[0], &v[1], &v[2], &v[3], &v[4])
	return r, nil
}

func asArguments(values []driver.Value) (args []any) {
	for _, v := range values {
		args = append(args, v)
	}
	return args
}

// proxyRow is a result of selectRow.
type proxyRow struct {
	values [5]any
	err    error // the result of the next call to Next
}

func (r *proxyRow) Columns() []string { return make([]string, len(r.values)) }
func (*proxyRow) Close() error        { return nil }

func (r *proxyRow) Next(dest []driver.Value) error {
	for i, v := range r.values {
		dest[i] = v
	}

	err := r.err
	r.err = io.EOF
	return err
}
