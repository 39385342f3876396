package pgbatch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

var allBinary = []int16{pgx.BinaryFormatCode}

// Sender sends the batches of one connection, and keeps track of the statements that it has prepared there. It is not safe
// for concurrent use.
type Sender struct {
	conn     *pgx.Conn
	tracer   pgx.BatchTracer // may be nil
	capacity int             // how many statements stay prepared; 0 if all are unnamed

	prepared map[string]*pgconn.StatementDescription // by SQL
	obsolete []string                                // names of the statements that the next batch closes
	lastName int
	args     pgx.ExtendedQueryBuilder
}

// NewSender returns a Sender for conn. It uses named prepared statements only if the connection's query mode does.
func NewSender(conn *pgx.Conn) *Sender {
	config := conn.Config()
	s := &Sender{conn: conn, prepared: make(map[string]*pgconn.StatementDescription)}
	s.tracer, _ = config.Tracer.(pgx.BatchTracer)
	if config.DefaultQueryExecMode == pgx.QueryExecModeCacheStatement {
		s.capacity = config.StatementCacheCapacity
	}
	return s
}

// Send runs the statements of b and calls their callbacks, until one of either fails. It returns that error.
func (s *Sender) Send(ctx context.Context, b *pgx.Batch) error {
	if s.tracer != nil {
		ctx = s.tracer.TraceBatchStart(ctx, s.conn, pgx.TraceBatchStartData{Batch: b})
	}
	if len(s.prepared) > s.capacity {
		s.forgetAll()
	}
	pipeline := s.conn.PgConn().StartPipeline(ctx)
	steps, err := s.write(pipeline, b)
	if err == nil {
		err = s.read(ctx, pipeline, steps)
	}
	err = cmp.Or(err, pipeline.Close())
	if isStale(err) {
		s.forgetAll() // the same change has probably affected others
	}
	if s.tracer != nil {
		s.tracer.TraceBatchEnd(ctx, s.conn, pgx.TraceBatchEndData{Err: err})
	}
	return err
}

// isStale reports whether err may mean that a prepared statement is unusable. The server plans a statement again after a
// change of the schema, but rejects it if the types of its results have changed.
func isStale(err error) bool {
	const resultTypeChanged, noSuchStatement = "0A000", "26000"
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && (e.Code == resultTypeChanged || e.Code == noSuchStatement)
}

func (s *Sender) forgetAll() {
	for _, statement := range s.prepared {
		s.obsolete = append(s.obsolete, statement.Name)
	}
	clear(s.prepared)
}

// step is a statement that has been sent.
type step struct {
	query      *pgx.QueuedQuery
	preparesAs string // the statement's new name, if this step prepares it
}

// write sends the whole batch, without waiting for a response.
func (s *Sender) write(pipeline *pgconn.Pipeline, b *pgx.Batch) ([]step, error) {
	for _, name := range s.obsolete {
		pipeline.SendDeallocate(name)
	}
	steps := make([]step, len(b.QueuedQueries))
	newNames := make(map[string]string) // by SQL, because a batch may repeat a statement
	for i, q := range b.QueuedQueries {
		steps[i].query = q
		known := s.prepared[q.SQL]
		types, err := s.encode(q.Arguments, known)
		if err != nil {
			return nil, err
		}
		values, formats := s.args.ParamValues, s.args.ParamFormats
		switch {
		case known != nil:
			pipeline.SendQueryStatement(known, values, formats, allBinary)
		case s.capacity == 0:
			pipeline.SendQueryParams(q.SQL, values, types, formats, allBinary)
		default:
			if newNames[q.SQL] == "" {
				s.lastName++
				name := "cartd_" + strconv.Itoa(s.lastName)
				newNames[q.SQL], steps[i].preparesAs = name, name
				pipeline.SendPrepare(name, q.SQL, types)
			}
			pipeline.SendQueryPrepared(newNames[q.SQL], values, formats, allBinary)
		}
	}
	return steps, pipeline.Sync()
}

// encode puts args into s.args, and returns the OIDs of their types. known is nil unless the statement is prepared.
func (s *Sender) encode(args []any, known *pgconn.StatementDescription) (types []uint32, err error) {
	if known != nil {
		types = known.ParamOIDs
	} else {
		types, err = s.typesOf(args)
		if err != nil {
			return nil, err
		}
	}
	return types, s.args.Build(s.conn.TypeMap(), &pgconn.StatementDescription{ParamOIDs: types}, args)
}

func (s *Sender) typesOf(args []any) ([]uint32, error) {
	types := make([]uint32, len(args))
	for i, arg := range args {
		if arg == nil {
			continue // OID 0 lets the server infer the type
		}
		t, ok := s.conn.TypeMap().TypeForValue(arg)
		if !ok {
			return nil, fmt.Errorf("parameter $%d: no PostgreSQL type for %T", i+1, arg)
		}
		types[i] = t.OID
	}
	return types, nil
}

// read receives the responses to write. After an error the server skips the rest of the batch. It knows nothing of a
// callback's error, so read then continues, to record the statements that the server has still prepared.
func (s *Sender) read(ctx context.Context, pipeline *pgconn.Pipeline, steps []step) error {
	closed := len(s.obsolete)
	s.obsolete = nil
	for range closed {
		if _, err := next[*pgconn.CloseComplete](pipeline); err != nil {
			return err
		}
	}
	var errCallback error
	for _, step := range steps {
		q := step.query
		trace := pgx.TraceBatchQueryData{SQL: q.SQL, Args: q.Arguments, ReadStartTime: time.Now()}
		reader, err := s.readStart(pipeline, step)
		if err == nil {
			if q.Fn != nil && errCallback == nil {
				errCallback = call(q, pgx.RowsFromResultReader(s.conn.TypeMap(), reader))
			}
			trace.CommandTag, err = reader.Close()
		}
		if s.tracer != nil {
			trace.Err = err
			s.tracer.TraceBatchQuery(ctx, s.conn, trace)
		}
		if err != nil {
			return cmp.Or(errCallback, err)
		}
	}
	return errCallback
}

// readStart receives the responses to a step up to its rows.
func (s *Sender) readStart(pipeline *pgconn.Pipeline, step step) (*pgconn.ResultReader, error) {
	if step.preparesAs != "" {
		statement, err := next[*pgconn.StatementDescription](pipeline)
		if err != nil {
			return nil, err
		}
		statement.Name = step.preparesAs
		s.prepared[step.query.SQL] = statement
	}
	return next[*pgconn.ResultReader](pipeline)
}

// next returns the next response, which must be a T.
func next[T any](pipeline *pgconn.Pipeline) (T, error) {
	response, err := pipeline.GetResults()
	expected, ok := response.(T)
	if err == nil && !ok {
		err = fmt.Errorf("got a response of type %T instead of %T", response, expected)
	}
	return expected, err
}
