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

// clerk is the role that nodes have behind a pooler. It is no superuser, so that it can lose its rights.
const pooledRole = "clerk"

const poolerPort = 6432

// refuseAll: the database answers all the time, and refuses what nodes ask, for one reason after the other. No answer ends
// a node.
func rejectQueries(c *cluster) {
	r := c.regions[0]
	for i, fault := range []func(*region, func()){revokePrivileges, restoreOverLiveTables, restartPooler} {
		until := c.faultStart.Add(c.duration * time.Duration(i+1) / 3)
		fault(r, func() { c.sleep(time.Until(until)) })
		for _, n := range r.nodes {
			if n.hasExited() {
				c.t.Errorf("%s exited unexpectedly: %v", n.name, n.cmd.ProcessState)
				n.start() // as whatever looks after it would do
				n.awaitReady()
			}
		}
	}
	r.checkLogged(r.serverLog(), "permission denied for table carts")
	r.checkLogged(r.poolerLog(), "got SIGTERM")
}

// revokeRights: the tables become somebody else's, as after a migration that was run by hand.
func revokePrivileges(r *region, wait func()) {
	r.t.Helper()
	r.execute("ALTER TABLE carts OWNER TO cartd; REVOKE ALL ON carts FROM " + pooledRole)
	wait()
	r.execute("ALTER TABLE carts OWNER TO " + pooledRole)
}

// restoreOverLiveTables: somebody restores a dump into the database while it is in use, and for a while its tables are
// missing, or have no keys.
func restoreOverLiveTables(r *region, wait func()) {
	r.t.Helper()
	dump := filepath.Join(r.server.Dir(), "dump")
	r.server.Run(r.t, "pg_dump", "-h", r.server.Dir(), "-U", "cartd", "-Fc", "-f", dump, "postgres")
	r.server.Run(r.t, "pg_restore", "-h", r.server.Dir(), "-U", "cartd", "--clean", "--if-exists", "-d", "postgres", dump)
	wait()
}

// restartPooler: the pooler ends, and is started again.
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

// pool has the nodes of the region reach their database by a pooler, on the same host.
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
	if *chaosCartd != "" { // it may know no pooler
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
	r.pooler = r.host.exec("pgbouncer", "-u", "postgres", r.poolerSettings())
	r.pooler.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // an interrupted test ends it in its own order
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
	_ = r.pooler.Process.Signal(syscall.SIGTERM) // an error means that it has ended
	_ = r.pooler.Wait()
}
