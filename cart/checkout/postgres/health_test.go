package postgres

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

func TestFullDiskIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var w watched
		full := &pgconn.PgError{Code: diskFull}
		w.noteFullDisk(full)

		synctest.Sleep(diskFullFor - time.Second)
		w.noteFullDisk(nil)
		if w.diskErr() == nil {
			t.Error("a write that still fitted has ended the report")
		}

		synctest.Sleep(time.Second)
		if err := w.diskErr(); err != nil {
			t.Errorf("got %v a minute after the last failure", err)
		}
	})
}
