package pg

import (
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil/pgtest"
)

// selectKeepAlives lists the number of probes, the idle time, the interval and the user timeout, with a dash for a default.
const selectKeepAlives = `SELECT string_agg(CASE source WHEN 'default' THEN '-' ELSE setting END, ' ' ORDER BY name)
	FROM pg_settings WHERE name LIKE 'tcp\_%'`

// expectInAllPools checks a query's value in the sessions of a DB, a migration and each kind of pool.
func expectInAllPools(t *testing.T, url string, opts Options, want, query string) {
	t.Helper()
	expectValue(t, openDB(t, url, DBOptions{Options: opts}), want, query)

	src, err := NewSource(url, opts)
	if err != nil {
		t.Fatal(err)
	}

	var got string
	db := src.OpenDB()
	defer func() { _ = db.Close() }()
	if err := db.QueryRowContext(background, query).Scan(&got); err != nil || got != want {
		t.Errorf("migration: got %s, %v, want %s", got, err, want)
	}

	for name, open := range map[string]func() (*Pool, error){
		"readers": func() (*Pool, error) { return src.NewReaders(1, opts.checkConnection) },
		"writers": func() (*Pool, error) { return src.NewWriters(1) },
		"standby": func() (*Pool, error) { return src.NewStandbyPool(src.Hosts()[0], 1) },
	} {
		p, err := open()
		if err != nil {
			t.Fatal(err)
		}
		if err := p.ScanOnlyRow(background, []any{&got}, query); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", name, got, err, want)
		}
		p.Close()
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
