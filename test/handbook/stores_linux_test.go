package handbook

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"cartd/cart/rules"
	"cartd/internal/node"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

// Drills for database and disk failures.

func databaseIsDown(in *incident) {
	s := in.site(3)
	cold := in.coldCarts(s, 1)[0]
	in.start(s)
	s.Server.Kill(in.t)
	in.awaitStatus("unreachable for 3.6s: failed to connect")
	in.awaitFiring("CartdDatabaseDown")
	in.awaitResponse(s.Machines[0].Process, cold, http.StatusServiceUnavailable, "cart-unavailable")
	in.shoppers.Served()

	in.goToSection("Carts are under-replicated")
	s.Machines[2].Kill()
	in.awaitOutput(in.statusOf(s.Machines[0].Host+harness.AdminPort), "carts with unsaved writes that fewer than 2 live nodes are known to hold")
	in.awaitFiring("CartdUnderReplicated")
	s.Machines[2].Start()
	in.awaitCleared("CartdUnderReplicated")

	in.startDatabase(s)
	in.awaitResponse(s.Machines[0].Process, cold, http.StatusOK, "")
}

func databaseIsEmptied(in *incident) {
	s := in.site(3)
	cold := in.coldCarts(s, 1)[0]
	s.Administer("CREATE DATABASE cartd_backup TEMPLATE cartd")
	lost := in.coldCarts(s, 1)[0]
	in.start(s)
	p := s.Machines[0].Process
	empty := func(statement string) {
		in.t.Helper()
		s.SQL(statement)
		in.awaitStatus("was emptied 5s ago")
		in.awaitFiring("CartdDatabaseEmptied")
		in.awaitResponse(p, lost, http.StatusServiceUnavailable, "cart-unavailable")
		p.Create(1)
	}
	empty("DROP TABLE carts, fragments, goose_db_version")
	in.o.Set("BACKUP", s.URL+"_backup")
	in.Shows(in.Inline("cartd restore …").Succeeds(), "the database is no longer marked as emptied")
	in.awaitResponse(p, cold, http.StatusOK, "")
	in.awaitResolved()

	empty("TRUNCATE carts, fragments")
	in.Inline("cartd database accept").Succeeds()
	in.awaitResponse(p, lost, http.StatusNotFound, "")
}

// startDatabase restarts PostgreSQL by following the runbook entry for a database outage.
func (in *incident) startDatabase(s *harness.Site) {
	in.t.Helper()
	in.goToSection("The database is down")
	in.o.StandIn("systemctl", func(args ...string) error {
		if !slices.Equal(args, []string{"restart", "postgresql"}) {
			return fmt.Errorf("unknown command %q", args)
		}
		s.Server.Stop(in.t)
		s.Server.Restart(in.t)
		return nil
	})
	const noResponse = 2 // the exit code of pg_isready
	in.Shows(in.Inline("pg_isready …").Exits(noResponse), "no response")
	in.Inline("systemctl restart postgresql").Succeeds()
}

// holdTransaction runs statement in a transaction that it leaves open, like a forgotten session. It returns the
// backend's process id.
func (in *incident) holdTransaction(s *harness.Site, statement string) (pid string) {
	in.t.Helper()
	conn, err := pgx.Connect(in.t.Context(), s.Root)
	harness.NoError(in.t, err)
	in.t.Cleanup(func() { _ = conn.Close(context.Background()) })
	_, err = conn.Exec(in.t.Context(), "BEGIN; "+statement)
	harness.NoError(in.t, err)
	return fmt.Sprint(conn.PgConn().PID())
}

// endSession terminates the session with the given pid by following the runbook entry for a slow database.
func (in *incident) endSession(s *harness.Site, pid string) {
	in.t.Helper()
	entry := in.o.Section("The database is slow")
	in.o.Set("CARTD_DATABASE_URL", s.Root)
	if sessions := entry.Run("pg_stat_activity"); !slices.Contains(strings.Fields(sessions), pid) {
		in.t.Errorf("session %s is not listed:\n%s", pid, sessions)
	}
	in.o.Set("PID", pid)
	entry.Inline("psql …").Succeeds()
}

func databaseIsSlow(in *incident) {
	s := in.site(3)
	stored := in.coldCarts(s, 2)
	in.start(s)
	in.awaitResponse(s.Machines[0].Process, stored[0], http.StatusOK, "")
	pid := in.holdTransaction(s, "LOCK TABLE carts")
	in.awaitResponse(s.Machines[1].Process, stored[0], http.StatusOK, "")
	in.awaitResponse(s.Machines[1].Process, stored[1], http.StatusServiceUnavailable, "")
	in.awaitStatus("commits failing", "carts with unsaved writes: 4")
	in.awaitFiring("CartdBacklogGrowing")
	in.shoppers.Served()
	in.endSession(s, pid)
	in.awaitResolved()

	// A trigger simulates a slow disk.
	s.SQL(`CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1.05); RETURN NULL; END';
		CREATE TRIGGER slow BEFORE INSERT ON carts EXECUTE FUNCTION slow()`)
	p := s.Machines[0].Process
	in.repeatPost(p, p.Create(1)+"/line-items", oneUnit, "Cart-Durability", "database")
	in.awaitFiring("CartdDatabaseSlow", "CartdRequestsSlow")
	in.goToSection("Requests are slow")
	in.awaitOutput(p.Output, "request", "seconds")
	// An add can outlast a scrape window, so the alert may have fired for other requests.
	in.awaitResult(in.Block("histogram_quantile")+" > 1", "route", "/v1/carts/{cart_id}/line-items")
	s.SQL("CREATE OR REPLACE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
}

func databaseDiskIsFull(in *incident) {
	disk, log := mountDisk(in.t, in.o.Dir, "128m"), filepath.Join(in.o.Dir, "postgres.log")
	s := harness.NewSite(in.t, in.key, 3)
	// By default, PostgreSQL attempts crash recovery, which occasionally finds enough space.
	s.Install(pgtest.Options{Dir: disk.path("pg"), Log: log, Settings: []string{"restart_after_crash=off"}})
	in.start(s)

	disk.fill(in.t)
	var posting []func()
	for _, m := range s.Machines {
		posting = append(posting, in.repeatPost(m.Process, "/v1/carts", bulkyCart()))
	}
	in.awaitText(in.status, "at 3 of 3 nodes: commits failing")
	for _, stop := range posting {
		stop()
	}
	in.awaitStatus("commits failing", "space left on device")
	in.awaitFiring("CartdStoreStalled")
	disk.freeSpace(in.t)
	in.awaitResolved()

	// Now force a new WAL file. Connect first, because a full disk may prevent logins.
	conn, err := pgx.Connect(in.t.Context(), s.Root)
	harness.NoError(in.t, err)
	defer func() { _ = conn.Close(in.t.Context()) }()
	harness.Eventually(in.t, func() error {
		disk.fill(in.t)
		if s.Server.Ended() {
			return nil
		}
		_, err := conn.Exec(in.t.Context(), "SELECT pg_switch_wal(), txid_current()")
		return fmt.Errorf("PostgreSQL is still running: %w", err)
	})
	in.Shows(filetest.Content(in.t, log), "PANIC")
	disk.freeSpace(in.t)
	in.awaitStatus("unreachable for")
	in.awaitFiring("CartdDatabaseDown") // freeing space is not enough
	in.startDatabase(s)
}

func diskSpaceRunsLow(in *incident) {
	disk := mountDisk(in.t, in.o.Dir, "64m")
	in.startSingleNode(disk.path("cartd"))
	harness.NoError(in.t, os.WriteFile(disk.path("ballast"), make([]byte, 58<<20), 0o600))
	// Extending the journal with a hole simulates many carts. Repeat it, because the node may truncate the file.
	in.repeat(func() { _ = os.Truncate(disk.path("cartd/cartd.journal-1"), 1<<30) })
	in.awaitFiring("CartdDiskFilling", "CartdStoreGrowing")
	in.awaitOK()
	in.shoppers.Served()
	disk.freeSpace(in.t)
}

func localDiskIsFull(in *incident) {
	disk := mountDisk(in.t, in.o.Dir, "64m")
	p := in.startSingleNode(disk.path("cartd"))
	path := p.Create(1)
	disk.fill(in.t)
	stop := in.repeatPost(p, "/v1/carts", bulkyCart())
	in.awaitStatus("commits failing", "space left on device")
	in.awaitText(in.status, "failing")
	in.awaitFiring("CartdStoreStalled")
	stop()
	in.awaitResponse(p, "/readyz", http.StatusServiceUnavailable, "")
	in.awaitResponse(p, path, http.StatusOK, "")
	disk.freeSpace(in.t)
}

func databaseRejectsAllWrites(in *incident) {
	s := in.startRegion()
	const endSessions = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'cartd'"
	fix := func(do func(string), statement string) {
		in.t.Helper()
		in.shoppers.Served()
		in.Says("`" + statement + "`")
		do(statement)
		in.awaitOK()
	}
	s.SQL("REVOKE ALL ON carts FROM cartd")
	in.awaitStatus("commits failing")
	in.awaitSQLState(s, "42501")
	fix(s.SQL, "GRANT ALL ON carts, fragments, goose_db_version TO cartd")

	s.SQL("ALTER TABLE carts DROP CONSTRAINT carts_pkey")
	in.awaitSQLState(s, "42P10")
	s.SQL("ALTER TABLE carts ADD PRIMARY KEY (id)")
	in.awaitOK()

	s.Administer("ALTER ROLE cartd NOLOGIN")
	s.Administer(endSessions)
	in.awaitSQLState(s, "28000")
	fix(s.Administer, "ALTER ROLE cartd LOGIN")

	s.Administer("ALTER DATABASE cartd ALLOW_CONNECTIONS false")
	s.Administer(endSessions)
	in.awaitSQLState(s, "55000")
	in.awaitStatus("unreachable for")
	s.Administer("ALTER DATABASE cartd RENAME TO other")
	in.awaitSQLState(s, "3D000")
	s.Administer("ALTER DATABASE other RENAME TO cartd")
	fix(s.Administer, "ALTER DATABASE cartd ALLOW_CONNECTIONS true")

	s.Administer("ALTER ROLE cartd PASSWORD 'other'")
	s.Administer(endSessions)
	in.awaitSQLState(s, "28P01")
	s.Administer("ALTER ROLE cartd PASSWORD 'secret'")
	in.awaitOK()

	in.goToSection("The disk is full")
	s.Administer("ALTER DATABASE cartd SET default_transaction_read_only = on")
	s.Administer(endSessions)
	in.awaitStatus("the server does not accept writes")
	s.Administer("ALTER DATABASE cartd RESET default_transaction_read_only")
}

// awaitSQLState waits until the node's store check reports an SQLSTATE, which the current entry must mention.
func (in *incident) awaitSQLState(s *harness.Site, state string) {
	in.t.Helper()
	in.Says("`" + state + "`")
	harness.Eventually(in.t, func() error {
		if output := s.Machines[0].Status().Checks["store"]; !strings.Contains(output, "SQLSTATE "+state) {
			return fmt.Errorf("the store check reports %q, want SQLSTATE %s", output, state)
		}
		return nil
	})
}

// rowOf returns an SQL condition that selects the row of the cart at path.
func (in *incident) rowOf(path string) string {
	in.t.Helper()
	id, err := rules.ParseID(filepath.Base(path))
	harness.NoError(in.t, err)
	return fmt.Sprintf(`id = '\x%x'`, id[:])
}

func databaseRejectsCarts(in *incident) {
	s := in.site(3)
	path := in.coldCarts(s, 1)[0]
	in.start(s)
	m := s.Machines[0]
	in.repeatPost(m.Process, path+"/line-items", oneUnit)
	s.SQL("ALTER TABLE carts ADD CONSTRAINT small CHECK (NOT " + in.rowOf(path) + ") NOT VALID")
	in.awaitOutput(in.statusOf(m.Host+harness.AdminPort), "carts that the database rejects while it accepts the others")
	in.awaitFiring("CartdCartsRefused")
	s.SQL("ALTER TABLE carts DROP CONSTRAINT small")
	in.awaitResolved()

	pid := in.holdTransaction(s, "SELECT FROM carts WHERE "+in.rowOf(path)+" FOR UPDATE")
	in.awaitStatus("the cart's row is locked by another transaction")
	in.endSession(s, pid)
}

func writesAreSpilled(in *incident) {
	s := in.startRegion("--flush-time", "1s")
	spillFiles := func() (all []string) {
		for _, m := range s.Machines {
			found, err := filepath.Glob(filepath.Join(m.Dir, node.UnsavedPrefix+"*"))
			harness.NoError(in.t, err)
			all = append(all, found...)
		}
		return all
	}
	outage := func() {
		s.Server.Stop(in.t)
		in.shoppers.Served()
		s.StopAll()
		in.awaitOutput(s.Machines[0].Output, "wrote them to a spill file, which the next start will load")
	}
	outage()
	s.StartAll()
	in.awaitOutput(s.Machines[0].Output, "loaded unsaved writes from a spill file")
	s.Server.Restart(in.t)
	harness.Await(in.t, "all spill files are gone", func() bool { return len(spillFiles()) == 0 })
	in.awaitOK()

	// This time, restore the spill files by hand, as if no node started on those machines.
	outage()
	s.Server.Restart(in.t)
	for _, file := range spillFiles() {
		in.o.Set("FILE", file)
		in.Inline("cartd restore …").Succeeds()
	}
	if files := spillFiles(); len(files) > 0 {
		in.t.Errorf("spill files remain after the restore: %v", files)
	}
	s.StartAll()
}

func cartIsDamaged(in *incident) {
	s := in.site(3)
	saved := in.coldCarts(s, 1)[0]
	s.Administer("CREATE DATABASE cartd_backup TEMPLATE cartd")
	later := in.coldCarts(s, 2)
	held, lost := later[0], later[1]
	in.start(s)
	a, b := s.Machines[0].Process, s.Machines[1].Process
	in.awaitResponse(a, held, http.StatusOK, "")
	for _, path := range []string{saved, held, lost} {
		s.SQL("UPDATE carts SET checksum = checksum # 1 WHERE " + in.rowOf(path))
	}
	in.awaitResponse(b, held, http.StatusOK, "")
	in.awaitResponse(b, saved, http.StatusServiceUnavailable, "")
	in.awaitResponse(b, lost, http.StatusServiceUnavailable, "")
	in.awaitStatus("stored carts that fail their checksum")
	in.awaitFiring("CartdCartInDoubt")

	harness.NoError(in.t, os.WriteFile(filepath.Join(in.o.Dir, "node-2.log"), []byte(b.Output()), 0o600))
	if named := in.Inline(`grep '"a stored cart is damaged' node-*.log`).Succeeds(); !strings.Contains(named, `"cart":"`+filepath.Base(lost)) {
		in.t.Errorf("the log does not name the damaged cart %s:\n%s", lost, named)
	}
	b.Must("POST", held+"/line-items", oneUnit)
	in.o.Set("BACKUP", s.URL+"_backup")
	in.Inline("cartd restore …").Succeeds()
	in.awaitResponse(b, saved, http.StatusOK, "")
	in.o.Set("ID", filepath.Base(lost))
	in.Run("DELETE FROM")
	in.awaitResponse(b, lost, http.StatusNotFound, "")
}
