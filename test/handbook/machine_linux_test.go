package handbook

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

// isolatedVariable is set in the test process that runs inside a machine's namespaces.
const isolatedVariable = "HANDBOOK_ISOLATED"

// isIsolated reports whether this process was started by rerunIsolated, so that it may change the system's directories.
func isIsolated() bool { return os.Getenv(isolatedVariable) != "" && os.Getpid() == 1 }

// rerunIsolated runs the subtest t again in new mount, network and PID namespaces. There it can use a page's paths and
// ports, nothing can reach another host, and no process outlives it.
func rerunIsolated(t *testing.T) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Fatal("namespaces need root")
	}
	harness.Build(t)
	self, err := os.Executable()
	harness.NoError(t, err)
	only := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := exec.CommandContext(t.Context(), testutil.Tool(t, "unshare"), "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
		self, "-test.v", "-test.timeout=5m", "-test.run", only)
	cmd.Env = append(os.Environ(), isolatedVariable+"=1", "TEST_PROGRAMS="+harness.Dir())
	output, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(output), "--- PASS: "+t.Name()) {
		t.Fatalf("the scenario did not pass: %v\n%s", err, output)
	}
}

// machine simulates a Debian server with the cartd package. Its files are overlays on the real system's directories, and
// its systemctl runs the commands of the units, without their sandbox.
type machine struct {
	t         *testing.T
	o         *handbook.Operator
	authority *authority
	services  map[string]*handbook.Job
}

var machineDirs = []string{"/etc", "/var"}

func newMachine(t *testing.T, o *handbook.Operator) *machine {
	t.Helper()
	if !isIsolated() {
		t.Fatal("a machine would change this system's files; use rerunIsolated")
	}
	m := &machine{t: t, o: o, authority: newAuthority(t), services: make(map[string]*handbook.Job)}
	t.Cleanup(func() {
		for name, job := range m.services {
			t.Logf("%s:\n%s", name, job.Output())
		}
	})
	m.write(filepath.Join(harness.Dir(), "sudo"), `#!/bin/sh
[ "$1" = -u ] || exec "$@"
user=$2
shift 2
exec setpriv --reuid "$user" --regid "$user" --clear-groups "$@"
`)
	o.Start("chmod 755 " + harness.Dir() + "/sudo; " + testutil.Tool(t, "ip") + " link set lo up").Succeeds()
	o.StandIn("systemctl", m.systemctl)
	m.install()
	return m
}

// install gives the machine empty overlays, and what a new server and the cartd package would have.
func (m *machine) install() {
	layers := m.t.TempDir()
	harness.NoError(m.t, syscall.Mount("tmpfs", layers, "tmpfs", 0, "")) // an overlay cannot write to another overlay
	m.t.Cleanup(func() { harness.NoError(m.t, syscall.Unmount(layers, syscall.MNT_DETACH)) })
	for _, dir := range machineDirs {
		upper, work := layers+dir, layers+dir+".work"
		harness.NoError(m.t, os.Mkdir(upper, 0o755))
		harness.NoError(m.t, os.Mkdir(work, 0o755))
		harness.NoError(m.t, syscall.Mount("overlay", dir, "overlay", 0, "lowerdir="+dir+",upperdir="+upper+",workdir="+work))
	}
	m.o.Start("rm -rf /etc/cartd /var/lib/cartd /var/lib/cartd-backups /etc/hosts /etc/resolv.conf").Succeeds()
	m.write("/etc/hosts", "127.0.0.1 localhost "+shopHost+" "+cartsHost+"\n")
	m.write("/etc/ssl/certs/ca-certificates.crt", m.authority.certificate)
	m.write("/etc/sysusers.d/cartd.conf", testutil.ReadFile(m.t, "deploy/package/cartd.sysusers"))
	m.write("/etc/cartd/cartd.env", testutil.ReadFile(m.t, "deploy/package/cartd.env"))
}

// replace kills the machine's services, discards all its files, and installs it again.
func (m *machine) replace() {
	for name, job := range m.services {
		m.o.Start("kill -KILL -- -$(< " + name + ".pid)").Succeeds()
		job.Wait()
	}
	clear(m.services)
	for _, dir := range machineDirs {
		harness.NoError(m.t, syscall.Unmount(dir, syscall.MNT_DETACH))
	}
	m.install()
}

// stop sends SIGTERM to the last command of a service's script, and waits until the script has exited.
func (m *machine) stop(name string) {
	m.o.Start("pid=$(< " + name + ".pid); child=$(< /proc/$pid/task/$pid/children); kill ${child:-$pid}").Succeeds()
	m.services[name].Succeeds()
	delete(m.services, name)
}

func (m *machine) write(name, text string) {
	m.t.Helper()
	harness.NoError(m.t, os.MkdirAll(filepath.Dir(name), 0o755))
	harness.NoError(m.t, os.WriteFile(name, []byte(text), 0o644))
}

func (m *machine) systemctl(args ...string) error {
	switch command := strings.Join(args, " "); command {
	case "stop cartd":
		m.stop("cartd")
	case "start cartd", "enable --now cartd", "enable --now cartd cartd-backup.timer":
		m.start("cartd", m.unitScript("cartd.service"), func() bool {
			_, code := m.o.Start("curl -fs 127.0.0.1:8081/readyz").Wait()
			return code == 0
		})
	case "enable --now cartd-backup.timer", "enable --now cartd-heartbeat.timer": // deploy/package/check verifies the timers
	case "start cartd-heartbeat":
		m.heartbeat().Succeeds()
	case "start cartd-backup":
		if output := m.o.Start(m.unitScript("cartd-backup.service")).Succeeds(); strings.Contains(output, "customer") {
			return fmt.Errorf("the backup warns: %s", output)
		}
	case "reload-or-restart caddy":
		m.startProxy("caddy", "HOME=/var/lib/caddy exec %s run --config /etc/caddy/Caddyfile")
	case "reload-or-restart nginx":
		// Debian's unit keeps systemd's default limit on open files.
		m.startProxy("nginx", "ulimit -Sn 1024; sed -i 's|/run/nginx.pid|/var/nginx.pid|' /etc/nginx/nginx.conf; exec %s -g 'daemon off;'")
	case "reload-or-restart haproxy":
		m.startProxy("haproxy", "exec %s -db -n 1000 -f /etc/haproxy/haproxy.cfg")
	default:
		return fmt.Errorf("unexpected command %q", command)
	}
	return nil
}

// startProxy runs script, in which %s stands for the proxy's program, and waits until cartd is reachable through it.
func (m *machine) startProxy(name, script string) {
	m.start(name, fmt.Sprintf(script, testutil.Tool(m.t, name)), func() bool {
		response, err := m.authority.client(m.t, net.IPv4(127, 0, 0, 1)).Get(cartsURL + "/readyz")
		if err != nil {
			return false
		}
		response.Body.Close()
		return response.StatusCode < 300
	})
}

func (m *machine) start(name, script string, ready func() bool) {
	job := m.o.Start("echo $$ > " + name + ".pid\n" + script)
	m.services[name] = job
	harness.Await(m.t, name+" is ready", func() bool {
		if job.Ended() {
			m.t.Fatalf("%s did not start", name)
		}
		return ready()
	})
}

// unitScript returns a script that runs the commands of one of the package's units, with its user and its environment.
func (m *machine) unitScript(unit string) string {
	var script strings.Builder
	script.WriteString("set -a; cd /\n")
	user := ""
	for line := range strings.Lines(testutil.ReadFile(m.t, "deploy/package", unit)) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch key {
		case "User":
			user = value
		case "StateDirectory":
			fmt.Fprintf(&script, "install -d -m 700 -o %[1]s -g %[1]s /var/lib/%s\n", user, value)
		case "Environment":
			fmt.Fprintln(&script, value)
		case "EnvironmentFile":
			file, optional := strings.CutPrefix(value, "-")
			if optional {
				fmt.Fprintf(&script, "[[ ! -e %s ]] || ", file)
			}
			fmt.Fprintln(&script, ".", file)
		case "ExecStartPre", "ExecStart":
			fmt.Fprintf(&script, "setpriv --reuid %[1]s --regid %[1]s --clear-groups %s\n", user, strings.TrimPrefix(value, "/usr/bin/"))
		}
	}
	return script.String()
}
