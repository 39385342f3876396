package node

import (
	"testing"
	"time"

	"cartd/internal/testutil/pgtest"
)

// requireUserTimeout lets only sessions with a tcp_user_timeout create tables. One session cannot read another's settings.
const requireUserTimeout = `CREATE FUNCTION require_timeout() RETURNS event_trigger LANGUAGE plpgsql AS $$
	BEGIN ASSERT current_setting('tcp_user_timeout') <> '0', 'the session has no tcp_user_timeout'; END $$;
	CREATE EVENT TRIGGER require_timeout ON ddl_command_start EXECUTE FUNCTION require_timeout()`

func TestNodeSetsUserTimeout(t *testing.T) {
	t.Parallel()
	_, url := pgtest.StartOnTCP(t)
	if err := pgtest.Exec(url, requireUserTimeout); err != nil {
		t.Fatal(err)
	}

	awaitLedgerInUse(t, mustStart(t, ledgerConfig(t, url, time.Second)))
	startSeed(t, url)
	await(t, "the table of carts exists", func() bool {
		_, err := pgtest.Count(url, "carts")
		return err == nil
	})
}
