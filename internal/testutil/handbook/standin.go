//go:build unix

package handbook

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// ssh is the script of the ssh stub. It runs a command in a host's directory. Like the real ssh, it splits the
// arguments again and uses only the host's environment.
const ssh = `cd "${0%/bin/ssh}/host-$1" 2> /dev/null || { echo "ssh: no host $1" >&2; exit 255; }
shift
mapfile -t environ < .environ
exec env -i PATH="$PATH" HOME="$PWD" PGHOST="$PWD" "${environ[@]}" bash -c "$*"`

// Host creates a simulated host and returns the directory in which "ssh NAME COMMAND" runs. environ lists the host's
// environment variables as NAME=VALUE. A relative path refers to a different file on each host.
func (o *Operator) Host(name string, environ ...string) (dir string) {
	o.tb.Helper()
	dir = o.mkdir("host-" + name)
	o.must(os.WriteFile(filepath.Join(dir, ".environ"), []byte(strings.Join(environ, "\n")), 0o644))
	return dir
}

// stubScript is the script of a stub. It sends its name and arguments to the test's port. If the reply is not empty, it
// prints the reply and fails.
const stubScript = `exec 3<> /dev/tcp/127.0.0.1/%d || exit
echo "${0##*/} $*" >&3
read -r failure <&3 || exit
[[ -z $failure ]] || { echo "$failure" >&2; exit 1; }`

// StandIn replaces a program, such as systemctl, with a stub that calls act. [Job.Wait] calls act on the test's
// goroutine, so act may end the test. If act returns an error, the stub exits with code 1.
func (o *Operator) StandIn(name string, act func(args ...string) error) {
	o.tb.Helper()
	o.standIns[name] = act
	o.installScript(name, fmt.Sprintf(stubScript, o.port))
}

// installScript writes an executable script to a directory on PATH. A child process writes the file: if this process
// had it open while a parallel test forked, executing it would fail with ETXTBSY.
func (o *Operator) installScript(name, script string) {
	o.tb.Helper()
	write := exec.Command("sh", "-c", `cat > "$0" && chmod 755 "$0"`, filepath.Join(o.root, "bin", name))
	write.Stdin = strings.NewReader("#!/usr/bin/env bash\n" + script + "\n")
	o.must(write.Run())
}

// call is the connection of a stub that is waiting for its reply.
type call net.Conn

// listen accepts connections from stubs until the test ends.
func (o *Operator) listen() {
	o.tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	o.must(err)
	calls := make(chan call)
	o.calls, o.port = calls, listener.Addr().(*net.TCPAddr).Port
	var accepting sync.WaitGroup
	accepting.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			select {
			case calls <- conn:
			case <-o.tb.Context().Done():
				_ = conn.Close() // the test has ended
			}
		}
	})
	o.tb.Cleanup(func() {
		o.must(listener.Close())
		accepting.Wait()
	})
}

func (o *Operator) handleCall(c call) {
	o.tb.Helper()
	defer func() { o.must(c.Close()) }()
	line := bufio.NewScanner(c)
	line.Scan()
	name, args, _ := strings.Cut(line.Text(), " ")
	act := o.standIns[name]
	if act == nil { // a stray connection, meant for an earlier user of this port
		return
	}
	failure := ""
	if err := act(strings.Fields(args)...); err != nil {
		failure = name + ": " + oneLine(err.Error())
	}
	_, err := fmt.Fprintln(c, failure)
	o.must(err)
}
