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

// ssh runs a command in the folder of a host. As with the real one, the words are split again there, and the
// variables are those of the host.
const ssh = `cd "${0%/bin/ssh}/host-$1" 2> /dev/null || { echo "ssh: no host $1" >&2; exit 255; }
shift
mapfile -t environ < .environ
exec env -i PATH="$PATH" HOME="$PWD" PGHOST="$PWD" "${environ[@]}" bash -c "$*"`

// Host returns the folder in which "ssh NAME COMMAND" runs its command, and sets the variables that it has there, as
// NAME=VALUE. A relative path names another file on each host.
func (o *Operator) Host(name string, environ ...string) (dir string) {
	o.tb.Helper()
	dir = o.folder("host-" + name)
	o.must(os.WriteFile(filepath.Join(dir, ".environ"), []byte(strings.Join(environ, "\n")), 0o644))
	return dir
}

// caller sends its name and arguments to a port, and fails with the answer unless that is empty.
const caller = `exec 3<> /dev/tcp/127.0.0.1/%d || exit
echo "${0##*/} $*" >&3
read -r failure <&3 || exit
[[ -z $failure ]] || { echo "$failure" >&2; exit 1; }`

// StandIn has a function act in the place of a program, such as systemctl. It is called by [Job.Wait], so it may
// end the test. With an error the program exits with 1.
func (o *Operator) StandIn(name string, act func(args ...string) error) {
	o.tb.Helper()
	o.standIns[name] = act
	o.program(name, fmt.Sprintf(caller, o.port))
}

// program puts a script on the PATH. Another process writes it: a file that this one has open while a parallel test
// forks cannot be executed (ETXTBSY).
func (o *Operator) program(name, script string) {
	o.tb.Helper()
	write := exec.Command("sh", "-c", `cat > "$0" && chmod 755 "$0"`, filepath.Join(o.root, "bin", name))
	write.Stdin = strings.NewReader("#!/usr/bin/env bash\n" + script + "\n")
	o.must(write.Run())
}

// call is the connection of a stand-in that waits for its answer.
type call net.Conn

// listen takes the calls of stand-ins until the test ends.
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
				_ = conn.Close() // nobody waits for it
			}
		}
	})
	o.tb.Cleanup(func() {
		o.must(listener.Close())
		accepting.Wait()
	})
}

func (o *Operator) answer(c call) {
	o.tb.Helper()
	defer func() { o.must(c.Close()) }()
	line := bufio.NewScanner(c)
	line.Scan()
	name, args, _ := strings.Cut(line.Text(), " ")
	act := o.standIns[name]
	if act == nil { // somebody looks for a process that had this port before
		return
	}
	failure := ""
	if err := act(strings.Fields(args)...); err != nil {
		failure = name + ": " + oneLine(err.Error())
	}
	_, err := fmt.Fprintln(c, failure)
	o.must(err)
}
