package chaos

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"cartd/internal/testutil/pgtest"
)

// pooledRole is the PostgreSQL role that nodes use behind a pooler. It is not a superuser, so its privileges can be
// revoked.
const pooledRole = "clerk"

const poolerPort = 6432

// rejectQueries keeps the database running but makes the nodes' queries fail, for three different reasons in turn. No
// error may make a node exit.
func rejectQueries(c *cluster) {
	r := c.regions[0]
	for i, fault := range []func(*region, func()){revokePrivileges, restoreOverLiveTables, restartPooler} {
		until := c.faultStart.Add(c.duration * time.Duration(i+1) / 3)
		fault(r, func() { c.sleep(time.Until(until)) })
		for _, n := range r.nodes {
			if n.hasExited() {
				c.t.Errorf("%s exited unexpectedly: %v", n.name, n.cmd.ProcessState)
				n.start() // as a process supervisor would
				n.awaitReady()
			}
		}
	}
	r.checkLogged(r.serverLog(), "permission denied for table carts")
	r.checkLogged(r.poolerLog(), "got SIGTERM")
}

// revokePrivileges gives the carts table to another owner until wait returns, as a manual migration might.
func revokePrivileges(r *region, wait func()) {
	r.t.Helper()
	r.execute("ALTER TABLE carts OWNER TO cartd; REVOKE ALL ON carts FROM " + pooledRole)
	wait()
	r.execute("ALTER TABLE carts OWNER TO " + pooledRole)
}

// restoreOverLiveTables restores a dump into the database while it is in use. For a short time, the tables are missing
// or have no primary keys.
func restoreOverLiveTables(r *region, wait func()) {
	r.t.Helper()
	dump := filepath.Join(r.server.Dir(), "dump")
	r.server.Run(r.t, "pg_dump", "-h", r.server.Dir(), "-U", "cartd", "-Fc", "-f", dump, "postgres")
	r.server.Run(r.t, "pg_restore", "-h", r.server.Dir(), "-U", "cartd", "--clean", "--if-exists", "-d", "postgres", dump)
	wait()
}

// restartPooler stops PgBouncer and starts it again.
func restartPooler(r *region, wait func()) {
	r.t.Helper()
	r.stopPooler()
	r.startPooler()
	wait()
}

func (r *region) execute(statements string) {
	r.t.Helper()
	if err := pgtest.Exec(r.server.URL, statements); err != nil {
		r.t.Fatal(err)
	}
}

func (r *region) poolerLog() string { return filepath.Join(r.server.Dir(), "pooler.log") }

// setUpPooler starts PgBouncer on the database's host. The region's nodes then connect through it.
func (r *region) setUpPooler() {
	r.t.Helper()
	r.execute("CREATE ROLE " + pooledRole + " LOGIN; GRANT ALL ON SCHEMA public TO " + pooledRole)
	settings := fmt.Sprintf(`[databases]
postgres = host=%s port=%d user=%s
[pgbouncer]
listen_addr = %s
listen_port = %d
unix_socket_dir =
auth_type = any
pool_mode = transaction
logfile = %s
`, r.host.address, pgtest.Port, pooledRole, r.host.address, poolerPort, r.poolerLog())
	if *chaosCartd != "" { // another build may not support transaction pooling
		settings = strings.Replace(settings, "transaction", "session", 1) + "ignore_startup_parameters = statement_timeout\n"
	}
	if err := os.WriteFile(r.poolerSettings(), []byte(settings), 0o644); err != nil { //nolint:gosec // the pooler's user reads it
		r.t.Fatal(err)
	}
	r.startPooler()
	r.t.Cleanup(r.stopPooler)
}

func (r *region) poolerSettings() string { return filepath.Join(r.server.Dir(), "pooler.ini") }

func (r *region) startPooler() {
	r.t.Helper()
	r.pooler = r.host.namespace.Command("pgbouncer", "-u", "postgres", r.poolerSettings())
	r.pooler.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // keep Ctrl-C from reaching it; the test stops it during cleanup
	if err := r.pooler.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.cluster.await("the pooler accepts connections", func() bool {
		conn, err := net.Dial("tcp", netip.AddrPortFrom(r.host.address, poolerPort).String())
		if err == nil {
			_ = conn.Close()
		}
		return err == nil
	})
}

func (r *region) stopPooler() {
	_ = r.pooler.Process.Signal(syscall.SIGTERM) // an error means that it has already exited
	_ = r.pooler.Wait()
}
