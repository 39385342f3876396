package postgres

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
)

// selectKeepAlives lists the number of probes, the idle time, the interval and the user timeout, with a dash for a default.
const selectKeepAlives = `SELECT string_agg(CASE source WHEN 'default' THEN '-' ELSE setting END, ' ' ORDER BY name)
	FROM pg_settings WHERE name LIKE 'tcp\_%'`

// expectInAllPools checks a query's value in the sessions of a sidecar, a store, a standby's pool and a migration.
func expectInAllPools(t *testing.T, url string, opts Options, want, query string) {
	t.Helper()
	sidecar := openSidecar(t, url, opts)
	expectValue(t, sidecar, want, query)

	var got string
	db := sidecar.OpenDB()
	defer func() { _ = db.Close() }()
	if err := db.QueryRowContext(background, query).Scan(&got); err != nil || got != want {
		t.Errorf("migration: got %s, %v, want %s", got, err, want)
	}

	s := open(t, url, opts)
	opts.onlyServer = hosts(s.source.config)[0]
	standby, err := newPool(s.source, opts.withDefaults(), 1, forReading, s.identify)
	if err != nil {
		t.Fatal(err)
	}
	defer standby.Close()
	for name, p := range map[string]*pool{"readers": s.readers, "writers": s.writers, "standby": standby} {
		if err := p.scanOnlyRow(background, []any{&got}, query); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, want)
		}
	}
}

func TestServerKeepAlives(t *testing.T) {
	t.Parallel()
	server, url := pgtest.StartOnTCP(t)
	config, err := pgx.ParseConfig(url)
	if err != nil {
		t.Fatal(err)
	}
	pooled := func(mode string) string {
		return server.Bouncer(t, "pool_mode="+mode, "[databases]", "tcp = dbname=postgres user=cartd host="+config.Host).URL("tcp")
	}
	execute(t, url, "CREATE ROLE tuned LOGIN SUPERUSER; ALTER ROLE tuned SET tcp_keepalives_interval = 7")

	node := Options{ReadsPromptly: true}
	for _, test := range []struct {
		name, url string
		opts      Options
		want      string
	}{
		{"node", url, node, "5 20 5 45000"},
		{"command", url, Options{}, "5 20 5 -"},
		{"read-only command", url, Options{ReadOnly: true}, "5 20 5 -"},
		{"set in the URL", url + "&tcp_keepalives_idle=77", node, "5 77 5 -"},
		{"turned off in the URL", url + "&options=-ctcp_user_timeout%3D0", node, "5 20 5 0"},
		{"set for the role", url + "&user=tuned", node, "5 20 7 -"},
		{"number of probes set", url + "&tcp_keepalives_count=30", node, "30 20 5 -"},
		{"Unix socket", server.URL, node, "- - - -"},
		{"proxy to a Unix socket", pgtest.NewFirewall(t, server.URL).URL, node, "- - - -"},
		{"transaction pooler", pooled("transaction"), node, "- - - -"},
		{"session pooler", pooled("session"), node, "- - - -"},
	} {
		t.Run(test.name, func(t *testing.T) { expectInAllPools(t, test.url, test.opts, test.want, selectKeepAlives) })
	}
}

func TestKeepAlivesOfTheServerWin(t *testing.T) {
	t.Parallel()
	_, url := pgtest.StartOnTCP(t, "tcp_keepalives_idle=300", "tcp_user_timeout=0")
	expectInAllPools(t, url, Options{ReadsPromptly: true}, "5 300 5 0", selectKeepAlives)
}

func TestServerRejectsKeepAlives(t *testing.T) {
	t.Parallel()
	_, url := pgtest.StartOnTCP(t)
	execute(t, url, `CREATE FUNCTION public.set_config(name TEXT, setting TEXT, local BOOLEAN) RETURNS TEXT LANGUAGE plpgsql AS $$
		BEGIN
			IF name = 'tcp_user_timeout' THEN RAISE feature_not_supported; END IF;
			RETURN pg_catalog.set_config(name, setting, local);
		END $$`)
	url += "&search_path=public,pg_catalog"

	query := "SELECT current_setting('client_min_messages') || ' ' || (" + selectKeepAlives + ")"
	expectInAllPools(t, url, Options{ReadsPromptly: true}, "warning - - - -", query)
}

// TestPausedReader stops reading in the middle of a large result. A node may lose that session, but a command must not.
func TestPausedReader(t *testing.T) {
	t.Parallel()
	_, url := pgtest.StartOnTCP(t)
	url += "&statement_timeout=0"
	startReading := func(s *Store) pgx.Rows {
		rows, err := s.readers.Query(background, "SELECT repeat('x', 10000) FROM generate_series(1, 10000)")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(rows.Close)
		return rows
	}
	command, node := open(t, url, Options{}), open(t, url, Options{ReadsPromptly: true})
	saved := saveCart(t, node)

	ofCommand, ofNode := startReading(command), startReading(node)
	<-time.After(silenceLimit + 3*keepAliveInterval) // the kernel's clock cannot be faked
	ofCommand.Close()
	ofNode.Close()

	if err := ofCommand.Err(); err != nil {
		t.Errorf("the command lost its session: %v", err)
	}
	t.Logf("the node's read, which depends on the kernel: %v", ofNode.Err())
	wantState(t, node, saved)
	wantState(t, node, saveCart(t, node))
}
