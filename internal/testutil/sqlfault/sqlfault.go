// Package sqlfault wraps a driver of database/sql, to make chosen statements fail.
package sqlfault

import (
	"context"
	"database/sql/driver"
	"errors"
	"sync"
)

var errInjected = errors.New("injected fault")

// Mode says when a statement fails.
type Mode int

const (
	// Early fails a statement without running it. A COMMIT rolls its transaction back.
	Early Mode = iota
	// Late runs a query first, and fails it in place of its first row. A COMMIT takes effect, as it can if only its sync fails.
	Late
)

// Injector is a [driver.Connector] that can fail BEGIN, COMMIT and prepared queries.
type Injector struct {
	driver driver.Driver
	name   string

	mu     sync.Mutex
	mode   Mode
	choose func(sql string) bool
}

// New returns an injector for a data source. The driver's connections and statements must support contexts.
func New(d driver.Driver, name string) *Injector { return &Injector{driver: d, name: name} }

// During calls run, and meanwhile fails the statements for which choose returns true. Calls of choose do not overlap.
func (in *Injector) During(run func(), mode Mode, choose func(sql string) bool) {
	in.set(mode, choose)
	defer in.set(mode, nil)
	run()
}

func (in *Injector) set(mode Mode, choose func(sql string) bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mode, in.choose = mode, choose
}

func (in *Injector) faultOf(sql string) (mode Mode, fails bool) {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.mode, in.choose != nil && in.choose(sql)
}

// Driver implements [driver.Connector].
func (in *Injector) Driver() driver.Driver { return in.driver }

// Connect implements [driver.Connector].
func (in *Injector) Connect(context.Context) (driver.Conn, error) {
	c, err := in.driver.Open(in.name)
	if err != nil {
		return nil, err
	}
	return conn{c, in}, nil
}

type conn struct {
	driver.Conn
	injector *Injector
}

func (c conn) BeginTx(ctx context.Context, opts driver.TxOptions) (driver.Tx, error) {
	if _, fails := c.injector.faultOf("BEGIN"); fails {
		return nil, errInjected
	}

	t, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, opts)
	if err != nil {
		return nil, err
	}
	return tx{t, c.injector}, nil
}

func (c conn) Prepare(sql string) (driver.Stmt, error) {
	s, err := c.Conn.Prepare(sql)
	if err != nil {
		return nil, err
	}
	return stmt{s, sql, c.injector}, nil
}

type tx struct {
	driver.Tx
	injector *Injector
}

func (t tx) Commit() error {
	mode, fails := t.injector.faultOf("COMMIT")
	switch {
	case !fails:
		return t.Tx.Commit()
	case mode == Late:
		return errors.Join(errInjected, t.Tx.Commit())
	}
	return errors.Join(errInjected, t.Rollback())
}

type stmt struct {
	driver.Stmt
	sql      string
	injector *Injector
}

func (s stmt) QueryContext(ctx context.Context, args []driver.NamedValue) (driver.Rows, error) {
	mode, fails := s.injector.faultOf(s.sql)
	if fails && mode == Early {
		return nil, errInjected
	}

	rows, err := s.Stmt.(driver.StmtQueryContext).QueryContext(ctx, args)
	if fails && err == nil {
		return failingRows{rows}, nil
	}
	return rows, err
}

type failingRows struct{ driver.Rows }

func (failingRows) Next([]driver.Value) error { return errInjected }
