//go:build release && linux

package bench

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"

	"github.com/cespare/xxhash/v2"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// storedCart is the row of a five-line cart, without the columns that depend on its id.
type storedCart struct {
	state  *crdt.State
	fields [][]byte // the values of copiedColumns, in PostgreSQL's binary format
}

const copiedColumns = "state, revision, expires_at, expires_hour, labelled_hour, kind, updated_at, hourly, filed_at, email_hour"

// createLines creates a cart in which each line has a 24-byte title, a price and an operation id.
func createLines(tb testing.TB, p *harness.Process, lines int) (id string) {
	id = p.Must("POST", "/v1/carts", `{"currency":"EUR"}`).Cart.ID
	for i := range lines {
		a := p.Must("POST", cartPath+id+addPath, fmt.Sprintf(`{"sku":"SKU-%04d","quantity":2,"title":"A title of 24 characters","unit_price":{"amount":%d,"currency":"EUR"}}`, i, 1000+i),
			"Idempotency-Key", fmt.Sprint("add-", i))
		if a.Status != http.StatusOK {
			tb.Fatalf("%d %s", a.Status, a.Body)
		}
	}
	return id
}

// newStoredCart lets a node create a cart, and returns its row.
func newStoredCart(t testing.TB) storedCart {
	url := pgtest.New(t)
	p := startStandalone(t, url)
	createLines(t, p, 5)
	p.Terminate()
	result := harness.ConnectTo(t, url).PgConn().ExecParams(t.Context(), "SELECT "+copiedColumns+" FROM carts", nil, nil, nil, []int16{1}).Read()
	harness.NoError(t, result.Err)
	state, err := crdt.DecodeState(result.Rows[0][0])
	harness.NoError(t, err)
	return storedCart{state, result.Rows[0]}
}

// startDatabase starts a server with n copies of c. Their ids are random, as is their order in the table, but are the
// same in every database.
func (c storedCart) startDatabase(t testing.TB, n int) *pgtest.Server {
	server := pgtest.Start(t, "shared_buffers=1GB", "wal_level=minimal", "max_wal_senders=0") // so that the copy writes no WAL
	if code, _, stderr := harness.Cartd(t, "migrate", "--database-url", server.URL); code != 0 {
		t.Fatal(stderr)
	}
	rows, w := io.Pipe()
	defer rows.Close()
	go func() { w.CloseWithError(c.writeCopies(w, n)) }()
	conn := harness.ConnectTo(t, server.URL)
	_, err := conn.Exec(t.Context(), "BEGIN; TRUNCATE carts")
	harness.NoError(t, err)
	_, err = conn.PgConn().CopyFrom(t.Context(), rows, fmt.Sprintf("COPY carts (id, checksum, version, %s) FROM STDIN (FORMAT binary, FREEZE)", copiedColumns))
	harness.NoError(t, err)
	for _, statement := range []string{"COMMIT", "VACUUM ANALYZE", "CHECKPOINT"} {
		_, err = conn.Exec(t.Context(), statement)
		harness.NoError(t, err)
	}
	return server
}

// writeCopies writes n rows in the binary format of COPY.
func (c storedCart) writeCopies(to io.Writer, n int) error {
	w := bufio.NewWriterSize(to, 1<<20)
	ids := rand.NewChaCha8([32]byte{})
	b := []byte("PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00" + "\x00\x00\x00\x00")
	for range n {
		var id rules.ID
		_, _ = ids.Read(id[:]) // never fails
		checksum := binary.BigEndian.AppendUint64(nil, xxhash.Sum64(slices.Concat(id[:], c.fields[0])))
		version := binary.BigEndian.AppendUint64(nil, store.VersionHash(id, c.state))
		fields := append([][]byte{id[:], checksum, version}, c.fields...)
		b = binary.BigEndian.AppendUint16(b, uint16(len(fields)))
		for _, f := range fields {
			b = append(binary.BigEndian.AppendUint32(b, uint32(len(f))), f...)
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
		b = b[:0]
	}
	_, _ = w.Write(append(b, 0xff, 0xff)) // Flush returns the error
	return w.Flush()
}
