package postgres

import (
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
)

// Under a strict default isolation level, the server aborts a statement whose row has changed while it waited.
func TestNoteWritesRaceIfTheDefaultIsSerializable(t *testing.T) {
	t.Parallel()
	server := pgtest.Start(t, "default_transaction_isolation=serializable")
	s := open(t, server.URL, Options{})

	for name, test := range map[string]struct {
		write func() error
		want  string
	}{
		"a put replaces the rival's note": {
			write: func() error { return s.PutRegionsNote(background, []byte("mine")) },
			want:  "mine",
		},
		"a swap keeps the rival's note": {
			write: func() error {
				_, err := s.SwapRegionsNote(background, []byte("first"), []byte("mine"))
				return err
			},
			want: "rival",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if err := s.PutRegionsNote(background, []byte("first")); err != nil {
				t.Fatal(err)
			}

			if err := raceRegionsNote(t, server.URL, test.write); err != nil {
				t.Error(err)
			}

			if got, err := s.RegionsNote(background); string(got) != test.want || err != nil {
				t.Errorf("got %q, %v, want %q", got, err, test.want)
			}
		})
	}
}

// raceRegionsNote calls write while a rival changes the note to "rival". The rival commits once write waits for it.
func raceRegionsNote(t *testing.T, url string, write func() error) (writeErr error) {
	t.Helper()
	var writing sync.WaitGroup
	defer writing.Wait()

	rival, err := pgx.Connect(background, url)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = rival.Close(background) }()

	run := func(statement string, args ...any) (rows int64) {
		tag, err := rival.Exec(background, statement, args...)
		if err != nil {
			t.Fatal(err)
		}
		return tag.RowsAffected()
	}
	run("BEGIN")
	run("UPDATE fragments SET delta = 'rival' WHERE id = '' AND checksum = $1", int(regionsNote))

	writing.Go(func() { writeErr = write() })
	await(t, "the write does not wait for the rival", func() bool { return run("SELECT FROM pg_locks WHERE NOT granted") > 0 })
	run("COMMIT")

	writing.Wait()
	return writeErr
}
