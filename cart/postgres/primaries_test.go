package postgres

import (
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/internal/base/pg"
	"cartd/internal/base/pg/primary"
	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

func hostOf(server *pgtest.Server) string {
	return net.JoinHostPort(server.Dir(), strconv.Itoa(pgtest.Port))
}

// listOf joins the URLs of proxies or poolers into one.
func listOf(t *testing.T, urls ...string) string {
	t.Helper()
	var names, ports []string
	for _, text := range urls {
		src, err := pg.NewSource(text, pg.Options{})
		if err != nil {
			t.Fatal(err)
		}
		name, port, _ := strings.Cut(src.Hosts()[0], ":")
		names = append(names, strings.Replace(name, "127.0.0.1", "localhost", 1))
		ports = append(ports, port)
	}
	query := url.Values{"host": {strings.Join(names, ",")}, "port": {strings.Join(ports, ",")}, "sslmode": {"disable"}}
	return "postgres://cartd@/postgres?" + query.Encode()
}

// saveCart stores a new cart as a node does, and waits for the end of an outage if necessary.
func saveCart(t *testing.T, s *Store) *basket {
	t.Helper()
	b := newBasket()
	commitWithRetry(t, s, b.add(t, "apples"))
	await(t, "the inspection fails", func() bool { return s.Inspect(background) == nil })
	return b
}

// startPair returns a server with the tables of carts, and its standby.
func startPair(t *testing.T, settings ...string) (first, second *pgtest.Server) {
	t.Helper()
	first = pgtest.Start(t, settings...)
	if _, err := Migrate(background, first.URL, pg.Options{}); err != nil {
		t.Fatal(err)
	}
	execute(t, first.URL, "CREATE ROLE shop LOGIN; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO shop")
	return first, first.Standby(t)
}

// unprivileged returns url for the role of startPair that may only use the tables.
func unprivileged(url string) string { return strings.Replace(url, "cartd@", "shop@", 1) }

func wantRivals(t *testing.T, s *Store, want ...primary.Rival) {
	t.Helper()
	s.source.Chooser().Review(background)
	got := s.Rivals()
	for i := range got {
		got[i].Incarnation = "" // it depends on the server's start time
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the rivals %+v, want %+v", got, want)
	}
}

func wantMissing(t *testing.T, s *Store, b *basket) {
	t.Helper()
	if _, err := s.Load(background, b.id); !errors.Is(err, rules.ErrNotFound) {
		t.Errorf("got %v, want %v", err, rules.ErrNotFound)
	}
}

// exhaustConnections makes a server refuse new connections of the unprivileged role with SQLSTATE 53300.
func exhaustConnections(t *testing.T, server *pgtest.Server) {
	t.Helper()
	for range unreservedConns {
		conn, err := pgx.Connect(background, server.URL)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close(background) })
	}
}

const unreservedConns = 15

var fewConnections = []string{"max_connections=45", "superuser_reserved_connections=30"}

func TestOldPrimaryReturns(t *testing.T) {
	t.Parallel()
	old, promoted := startPair(t)
	url := unprivileged(old.Either(promoted))
	s, idle := open(t, url, Options{}), open(t, url, Options{})
	saveCart(t, s)
	wantRivals(t, s)
	old.Kill(t)
	promoted.Promote(t)
	b := saveCart(t, s)
	old.Restart(t)

	s.reset()
	wantState(t, s, b)
	wantRivals(t, s, primary.Rival{Host: hostOf(old), InUse: hostOf(promoted)})
	awaitReachable(t, idle)
	wantState(t, idle, b)
	for _, attrs := range []string{"", "&target_session_attrs=read-write", "&target_session_attrs=primary"} {
		wantState(t, open(t, url+attrs, Options{}), b)
		wantState(t, open(t, url+attrs, Options{ReadOnly: true}), b)
	}
	wantState(t, open(t, url+"&default_transaction_read_only=on", Options{ReadOnly: true}), b)
	wantMissing(t, open(t, url+"&target_session_attrs=any", Options{}), b)

	byAddress := listOf(t, newProxy(t, old.URL).url, newProxy(t, promoted.URL).url) + "&hostaddr=127.0.0.1,127.0.0.1"
	wantState(t, open(t, byAddress, Options{}), b)

	promoted.Stop(t)
	awaitOutage(t, s)
	await(t, "the error does not say how to accept the old primary", func() bool {
		return strings.Contains(s.Reachable().Error(), "remove "+hostOf(promoted)+" from the URL and restart every node")
	})
	restarted := open(t, url, Options{})
	wantMissing(t, restarted, b)
	saveCart(t, restarted)

	promoted.Restart(t)
	awaitReachable(t, s)
	wantState(t, s, b)
	before := restarted.Incarnation()
	restarted.source.Chooser().Review(background)
	wantState(t, restarted, b)
	if restarted.Incarnation() == before {
		t.Error("the incarnation is unchanged, so the node would not resave its writes")
	}
}

func TestOldPrimaryReturnsBehindPoolers(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	old, promoted := startPair(t)
	settings := []string{"pool_mode=transaction", "server_login_retry=0"}
	url := listOf(t, old.Bouncer(t, settings...).URL("postgres"), promoted.Bouncer(t, settings...).URL("postgres"))
	s := open(t, url, Options{})
	saveCart(t, s)
	old.Kill(t)
	promoted.Promote(t)
	b := saveCart(t, s)
	old.Restart(t)

	s.reset()
	wantState(t, s, b)
	wantState(t, open(t, url, Options{}), b)
	await(t, "the old primary is not reported", func() bool { return len(s.Rivals()) == 1 })
}

func TestMistakenPromotion(t *testing.T) {
	t.Parallel()
	current, mistaken := startPair(t, fewConnections...)
	url := unprivileged(mistaken.Either(current))
	s := open(t, url, Options{})
	saveCart(t, s)
	awaitRecord(t, mistaken)
	mistaken.Promote(t)
	b := saveCart(t, s)

	s.reset()
	wantState(t, s, b)
	wantState(t, open(t, url, Options{}), b)
	wantRivals(t, s, primary.Rival{Host: hostOf(mistaken), InUse: hostOf(current), Unused: true})

	exhaustConnections(t, current)
	s.reset()
	if _, err := s.Load(background, b.id); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("beside a full server: got %v, want %v", err, store.ErrUnavailable)
	}
	if _, err := Open(background, url, Options{}); !errors.Is(err, primary.ErrNotChosen) {
		t.Errorf("a start beside a full server: got %v, want %v", err, primary.ErrNotChosen)
	}

	current.Kill(t)
	saveCart(t, s)
	wantRivals(t, s)
}

// A node that lists only a promoted standby, as one in a drill does, leaves probes and updates the ledger there. A node of an
// earlier release that lists both servers records its timeline.
func TestNodeOfAnEarlierReleaseIsFollowed(t *testing.T) {
	t.Parallel()
	current, promoted := startPair(t)
	execute(t, current.URL, `CREATE TABLE cartd_ledger (timeline TEXT, promoted_at TIMESTAMPTZ);
		INSERT INTO cartd_ledger VALUES ('00000001', NULL);
		GRANT SELECT ON cartd_ledger TO shop`)
	url := unprivileged(promoted.Either(current))
	s := open(t, url, Options{StandbyLag: time.Minute})
	b := saveCart(t, s)
	awaitRecord(t, promoted)
	promoted.Promote(t)

	saveCart(t, open(t, promoted.URL, Options{}))
	execute(t, promoted.URL, `INSERT INTO cartd_probes VALUES (1, now() + INTERVAL '6 seconds');
		UPDATE cartd_ledger SET timeline = '00000002', promoted_at = now()`)
	wantRivals(t, s, primary.Rival{Host: hostOf(promoted), InUse: hostOf(current), Unused: true})
	wantState(t, open(t, url, Options{ReadOnly: true}), b)

	execute(t, promoted.URL, primary.InsertTimeline)
	wantRivals(t, s, primary.Rival{Host: hostOf(current), InUse: hostOf(promoted)})
}

// awaitRecord waits until a standby has the record of its primary's timeline.
func awaitRecord(t *testing.T, standby *pgtest.Server) {
	t.Helper()
	await(t, "the standby lacks the record", func() bool {
		rows, _ := pgtest.Count(standby.URL, "cartd_timelines")
		return rows == 1
	})
}

func TestLedgerCountsWithoutAUsableRecord(t *testing.T) {
	t.Parallel()
	old, promoted := startPair(t)
	promoted.Promote(t)
	b := saveCart(t, open(t, promoted.URL, Options{}))
	execute(t, promoted.URL, "CREATE TABLE cartd_ledger AS SELECT '00000002' AS timeline, now() AS promoted_at")
	wantState(t, open(t, old.Either(promoted), Options{ReadOnly: true}), b)

	// A dump of a later timeline has been restored.
	execute(t, promoted.URL, "INSERT INTO cartd_timelines SELECT system_identifier, 7, now() FROM pg_control_system()")
	wantState(t, open(t, old.Either(promoted), Options{ReadOnly: true}), b)
}

func TestTwoPromotionsToOneTimeline(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	lost, first := startPair(t)
	second := lost.Standby(t) // so first has the longer uptime
	lost.Kill(t)
	first.Promote(t)
	execute(t, first.URL, primary.InsertTimeline)
	second.Promote(t)
	execute(t, second.URL, primary.InsertTimeline)
	b := saveCart(t, open(t, second.URL, Options{}))

	s := open(t, unprivileged(first.Either(second)), Options{})
	wantState(t, s, b)
	wantRivals(t, s, primary.Rival{Host: hostOf(first), InUse: hostOf(second)})
}

// follow restarts a stopped primary as a standby of leader, and waits until it has b.
func follow(t *testing.T, server, leader *pgtest.Server, b *basket) {
	t.Helper()
	data := filepath.Join(server.Dir(), "data")
	err := errors.Join(
		os.WriteFile(filepath.Join(data, "standby.signal"), nil, 0o644),
		os.WriteFile(filepath.Join(data, "postgresql.auto.conf"), []byte("primary_conninfo = 'user=cartd host="+leader.Dir()+"'\n"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	server.Restart(t)
	backup := open(t, server.Either(leader), Options{ReadOnly: true})
	await(t, "the standby does not catch up", func() bool {
		_, err := backup.Load(background, b.id)
		return err == nil
	})
	var standby bool
	if err := backup.readers.ScanOnlyRow(background, []any{&standby}, "SELECT pg_is_in_recovery()"); err != nil || !standby {
		t.Fatalf("a read-only store does not use the standby that is listed first; error: %v", err)
	}
}

func TestSwitchoverAndItsReversal(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	leader, standby := startPair(t)
	s := open(t, leader.Either(standby), Options{})
	b := saveCart(t, s)
	for range 2 {
		await(t, "the standby does not stream", func() bool {
			rows, _ := pgtest.Count(leader.URL, "pg_stat_replication WHERE state = 'streaming'")
			return rows == 1
		})
		leader.Stop(t)
		standby.Promote(t)
		leader, standby = standby, leader
		next := saveCart(t, s)
		wantState(t, s, b)
		b = next
		follow(t, standby, leader, b)
		wantRivals(t, s)
	}
}

func TestOlderTimelineAtTheSameHostIsARestore(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	old, promoted := startPair(t)
	old.Stop(t)
	promoted.Promote(t)
	s := open(t, old.Either(promoted), Options{})
	lost := saveCart(t, s)
	promoted.Stop(t)
	data := filepath.Join(promoted.Dir(), "data")
	if err := errors.Join(os.RemoveAll(data), os.Rename(filepath.Join(old.Dir(), "data"), data)); err != nil {
		t.Fatal(err)
	}
	promoted.Restart(t)
	saveCart(t, s)
	wantMissing(t, s, lost)
}

func TestIncomparableServersAreUsedInOrder(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, start := range map[string]func(t *testing.T) (first, second *pgtest.Server){
		"different systems": func(t *testing.T) (first, second *pgtest.Server) {
			first, _ = startPair(t)
			_, second = startPair(t)
			second.Promote(t)
			// The test servers are copies of one data directory.
			execute(t, first.URL, `CREATE FUNCTION public.pg_control_system() RETURNS TABLE (system_identifier BIGINT) AS 'SELECT 7' LANGUAGE SQL;
				ALTER ROLE shop SET search_path = public, pg_catalog`)
			return first, second
		},
		"unreadable timelines": func(t *testing.T) (first, second *pgtest.Server) {
			first, second = startPair(t)
			second.Promote(t)
			for _, server := range []*pgtest.Server{first, second} {
				execute(t, server.URL, "REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn FROM PUBLIC")
			}
			return first, second
		},
	} {
		t.Run(name, func(t *testing.T) {
			first, second := start(t)
			s := open(t, unprivileged(first.Either(second)), Options{})
			b := saveCart(t, s)
			first.Stop(t)
			saveCart(t, s)
			first.Restart(t)
			s.reset()
			wantState(t, s, b)
			wantRivals(t, s)
		})
	}
}

func TestSilentFirstHostIsSkipped(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for _, name := range []string{"a promoted standby", "a second proxy"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, second := startPair(t)
			if name == "a second proxy" {
				second = first
			}
			silent := newProxy(t, first.URL)
			s := open(t, listOf(t, silent.url, newProxy(t, second.URL).url), Options{})
			saveCart(t, s)
			wantRivals(t, s)
			defer silent.freeze()()
			if second != first {
				second.Promote(t)
			}
			s.reset()
			b := saveCart(t, s)

			s.reset()
			ctx, cancel := context.WithTimeout(background, s.opts.ConnectTimeout) // ends before an attempt at the first host would
			defer cancel()
			if _, err := s.Load(ctx, b.id); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestStandbyStaysInUseWhileThePrimaryIsFull(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	for name, disconnect := range map[string]func(*Store){
		"no connection is left": (*Store).reset,
		"a reader is left":      func(s *Store) { s.writers.Reset() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const lag = 3 * time.Second
			full, standby := startPair(t, fewConnections...)
			s := open(t, unprivileged(full.Either(standby)), Options{StandbyLag: lag})
			b := saveCart(t, s)
			wantState(t, s, b)
			await(t, "the standby is not read", func() bool { return standbyHas(s, b) })

			exhaustConnections(t, full)
			disconnect(s)
			began := time.Now()
			await(t, "the standby is not read after twice the lag", func() bool {
				_, _ = s.Load(background, b.id)
				return time.Since(began) > 2*lag && standbyHas(s, b)
			})
			if err := s.WriteProbe(background, 1); !primary.IsFull(err) {
				t.Errorf("got %v, want too many connections", err)
			}
		})
	}
}
