package pgtest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"cartd/internal/testutil"
)

// ErrNoBinaries means that the PostgreSQL server binaries were not found.
var ErrNoBinaries = errors.New("PostgreSQL is not installed, and TEST_DATABASE_URL is not set")

// waitTimeout limits every wait for a server.
const waitTimeout = 60 * time.Second

// Server is a temporary PostgreSQL server.
type Server struct {
	// URL connects to the server's default database as a superuser, without a password.
	URL string

	bin, dir string
	options  Options
	attr     *syscall.SysProcAttr
	cmd      *exec.Cmd // nil while it is not running
	paused   []int     // pids that Pause suspended
}

// Options configures a [Server].
type Options struct {
	// Settings are added to the default configuration, for example "fsync=off".
	Settings []string
	// Dir is the directory for all of the server's files. It is created at the start and removed with the server. If it
	// is empty, a temporary directory is used.
	Dir string
	// Log is the file that the server's output is appended to. If it is empty, a file in Dir is used.
	Log string
	// Data is a directory created by [Init], which is copied as the initial data. If it is empty, the server starts
	// with an empty database.
	Data string
	// Namespace is the ip-netns(8) name of the network namespace to run in, which requires Linux and root. If it is
	// empty, the server runs in the test's namespace.
	Namespace string
	// Address is an IP address to listen on, at [Port]. All clients in its subnet are trusted. If it is empty, the
	// server listens only on a Unix socket.
	Address string
}

// Port is the TCP port of a server that has an [Options.Address].
const Port = 5432

// Pid returns the pid of the postmaster. The server must be running.
func (s *Server) Pid() int { return s.cmd.Process.Pid }

// Start starts a dedicated server for a test. settings, such as "fsync=off", are added to the defaults.
func Start(tb testing.TB, settings ...string) *Server {
	tb.Helper()
	return StartWith(tb, Options{Settings: settings})
}

// StartWith starts a dedicated server for a test. In the default tier it skips the test, because a dedicated server is
// too slow.
func StartWith(tb testing.TB, o Options) *Server {
	tb.Helper()
	if _, benchmark := tb.(*testing.B); !benchmark {
		testutil.SkipUnlessLong(tb)
	}
	s, err := create(o)
	if errors.Is(err, ErrNoBinaries) {
		testutil.Missing(tb, err)
	}
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := s.remove(); err != nil {
			tb.Error(err)
		}
	})
	return s
}

// BinDir returns the directory of initdb and postgres, for tests in which another program starts the server.
func BinDir(tb testing.TB) string {
	tb.Helper()
	dir, err := binaries()
	if err != nil {
		testutil.Missing(tb, err)
	}
	return dir
}

// binaries returns the directory that contains initdb and postgres.
func binaries() (string, error) {
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb") // the pattern is well-formed
	if path, err := exec.LookPath("initdb"); err == nil {
		path, err = filepath.EvalSymlinks(path)
		if err != nil {
			return "", err
		}
		found = append(found, path)
	}
	for _, f := range slices.Backward(found) {
		dir := filepath.Dir(f)
		if _, err := os.Stat(filepath.Join(dir, "postgres")); err == nil {
			return dir, nil
		}
	}
	return "", ErrNoBinaries
}

// Init creates dir and initializes a database in it, for use as [Options.Data]. args, such as "--wal-segsize=1", are
// passed to initdb.
func Init(dir string, args ...string) error {
	s, err := newServer(Options{Dir: dir})
	if err != nil {
		return err
	}
	return s.init(dir, args...)
}

func create(o Options) (*Server, error) {
	s, err := newServer(o)
	if err != nil {
		return nil, err
	}
	if err := s.initData(); err != nil {
		return nil, errors.Join(err, s.remove())
	}
	if err := s.start(); err != nil {
		return nil, errors.Join(err, s.remove())
	}
	return s, nil
}

// newServer creates a server's directory. It neither initializes nor starts the server.
func newServer(o Options) (s *Server, err error) {
	s = &Server{options: o}
	s.bin, err = binaries()
	if err != nil {
		return nil, err
	}
	s.dir = o.Dir
	if s.dir == "" {
		s.dir, err = os.MkdirTemp("", "pg") // short, because a socket path is limited to 107 bytes
	} else {
		err = os.Mkdir(s.dir, 0o700)
	}
	if err != nil {
		return nil, err
	}
	s.URL = fmt.Sprintf("postgres://cartd@/postgres?host=%s&port=%d", url.QueryEscape(s.dir), Port)
	s.attr, err = runAs(s.dir)
	if err != nil {
		return nil, errors.Join(err, s.remove())
	}
	return s, nil
}

// initData fills the data directory from Options.Data or with an empty database.
func (s *Server) initData() error {
	data := s.data()
	if s.options.Data == "" {
		if err := s.initEmpty(); err != nil {
			return err
		}
	} else if out, err := exec.Command("cp", "-a", s.options.Data, data).CombinedOutput(); err != nil {
		return fmt.Errorf("copy %s: %w\n%s", s.options.Data, err, out)
	}
	if s.options.Address == "" {
		return nil
	}
	hba, err := os.OpenFile(filepath.Join(data, "pg_hba.conf"), os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = hba.WriteString("host all all samenet trust\nhost replication all samenet trust\n")
	return errors.Join(err, hba.Close())
}

func (s *Server) init(data string, args ...string) error {
	args = append([]string{"-D", data, "-U", "cartd", "-A", "trust", "-E", "UTF8", "--no-locale", "--no-sync"}, args...)
	if out, err := s.command("initdb", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("initdb: %w\n%s", err, out)
	}
	return nil
}

func (s *Server) data() string { return filepath.Join(s.dir, "data") }

func (s *Server) log() string { return cmp.Or(s.options.Log, filepath.Join(s.dir, "log")) }

func (s *Server) command(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.bin, name), args...)
	cmd.Dir = s.dir
	cmd.SysProcAttr = s.attr
	return cmd
}

// Restart starts a stopped or killed server on its existing data, and waits until it accepts connections.
func (s *Server) Restart(tb testing.TB) {
	tb.Helper()
	if err := s.start(); err != nil {
		tb.Fatal(err)
	}
}

func (s *Server) start() error {
	args := []string{"-D", s.data(), "-k", s.dir, "-p", strconv.Itoa(Port), "-c", "listen_addresses=" + s.options.Address}
	for _, setting := range s.options.Settings {
		args = append(args, "-c", setting)
	}
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	for {
		logs, err := os.OpenFile(s.log(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		s.cmd = inNamespace(s.options.Namespace, s.command("postgres", args...))
		s.cmd.Stdout, s.cmd.Stderr = logs, logs // a file needs no goroutine to copy the output
		err = errors.Join(s.cmd.Start(), logs.Close())
		if err != nil {
			s.cmd = nil
			return err
		}
		ended, err := s.awaitStartup(ctx)
		if err == nil {
			return nil
		}
		if !ended || ctx.Err() != nil {
			out, _ := os.ReadFile(s.log()) // only used in the error message
			return fmt.Errorf("pgtest: server did not start: %w\n%s", err, out)
		}
		// PostgreSQL exits if processes of a killed server still use its shared memory. Try again.
	}
}

// awaitStartup waits until the server accepts connections or exits.
func (s *Server) awaitStartup(ctx context.Context) (ended bool, err error) {
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for {
		var conn *pgx.Conn
		conn, err = pgx.Connect(ctx, s.URL)
		if err == nil {
			return false, conn.Close(ctx)
		}
		if s.hasEnded() {
			return true, err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return false, errors.Join(ctx.Err(), err)
		}
	}
}

// Ended reports whether the server is not running, because it was stopped or killed, or exited by itself.
func (s *Server) Ended() bool { return s.cmd == nil || s.hasEnded() }

// Stop performs a fast shutdown, which does not wait for clients to disconnect.
func (s *Server) Stop(tb testing.TB) {
	tb.Helper()
	if err := s.end(syscall.SIGINT); err != nil {
		tb.Fatal(err)
	}
}

// Kill kills the server, to simulate a crash.
func (s *Server) Kill(tb testing.TB) {
	tb.Helper()
	if s.cmd == nil {
		return
	}
	if err := errors.Join(s.resume(), s.killAll()); err != nil {
		tb.Fatal(err)
	}
	s.wait()
}

func (s *Server) end(signal syscall.Signal) error {
	if s.cmd == nil {
		return nil
	}
	if err := errors.Join(s.resume(), s.cmd.Process.Signal(signal)); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return err
	}
	s.wait()
	return nil
}

func (s *Server) wait() {
	_ = s.cmd.Wait() // only reports the signal
	s.cmd = nil
}

// remove shuts the server down and deletes its files. It retries the deletion, because processes of a killed server may
// keep writing for a moment.
func (s *Server) remove() error {
	err := s.end(syscall.SIGQUIT)
	for range 100 {
		if e := os.RemoveAll(s.dir); e == nil {
			break
		}
	}
	return errors.Join(err, os.RemoveAll(s.dir))
}

// template returns a tar archive of an empty database. Unpacking it takes an eighth of the time of initdb. It is kept
// in memory, so it needs no cleanup.
var template = sync.OnceValues(func() (archive []byte, err error) {
	s, err := newServer(Options{})
	if err != nil {
		return nil, err
	}
	if err = s.init(s.data()); err == nil {
		archive, err = exec.Command("tar", "-cf", "-", "-C", s.dir, "data").Output()
	}
	return archive, errors.Join(err, s.remove())
})

// initEmpty fills the data directory with an empty database.
func (s *Server) initEmpty() error {
	if !testutil.Long() { // the default tier starts only the shared server, so a template would not pay off
		return s.init(s.data())
	}
	archive, err := template()
	if err != nil {
		return err
	}
	tar := exec.Command("tar", "-xf", "-", "-C", s.dir)
	tar.Stdin = bytes.NewReader(archive)
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack an empty database: %w\n%s", err, out)
	}
	return nil
}

// AddUser creates a superuser that needs a password, and returns the server's URL for that user, without the password.
// It restarts the server.
func (s *Server) AddUser(tb testing.TB, name, password string) (url string) {
	tb.Helper()
	if err := Exec(s.URL, "CREATE ROLE "+name+" LOGIN SUPERUSER PASSWORD '"+password+"'"); err != nil {
		tb.Fatal(err)
	}
	file := filepath.Join(s.data(), "pg_hba.conf")
	rules, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, append([]byte("local all "+name+" scram-sha-256\n"), rules...), 0o600)
	}
	if err != nil {
		tb.Fatal(err)
	}
	s.Stop(tb) // unlike a reload, a restart has taken effect when it returns
	s.Restart(tb)
	return strings.Replace(s.URL, "cartd@", name+"@", 1)
}
