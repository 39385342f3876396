//go:build release

package machine

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/ssh"

	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
	"cartd/test/internal/qemu"
)

// stepTimeout bounds a boot or a script. It allows for emulation on a busy host.
const stepTimeout = 20 * time.Minute

// machine is a virtual server. Its network lets SSH in, and nothing out.
type machine struct {
	*files
	t         *testing.T
	ram, disk string

	cutPower context.CancelFunc // loses everything that the guest has not sent to its disk
	off      chan struct{}      // closed when QEMU has exited
	ssh      *ssh.Client
}

// newMachine boots a server without cartd.
func newMachine(t *testing.T, f *files, ram string) *machine {
	t.Helper()
	m := &machine{files: f, t: t, ram: ram, disk: filepath.Join(t.TempDir(), "disk")}
	onHost(t, "unshare", "--mount", "testdata/disk", f.debian, f.home, m.disk)
	m.boot()
	return m
}

func (m *machine) boot() {
	m.t.Helper()
	began := time.Now()
	address, console := harness.FreeAddress(m.t), filetest.New(m.t, "")
	power, cutPower := context.WithCancel(context.Background())
	off := make(chan struct{})
	m.cutPower, m.off, m.ssh = cutPower, off, nil
	guest := qemu.Guest{Debian: m.debian, Disk: m.disk, RAM: m.ram, Console: console}
	emulator := guest.Command(power, m.t,
		"-accel", "tcg", "-icount", "shift=1", // a working guest's clock counts instructions, however busy the host is
		"-netdev", "user,id=net,restrict=on,ipv6=off,hostfwd=tcp:"+address+"-:22")
	must(m.t, emulator.Start())
	go func() {
		defer close(off)
		_ = emulator.Wait() // it is usually killed
	}()
	m.t.Cleanup(func() {
		isUp := power.Err() == nil && m.ssh != nil
		if m.t.Failed() && isUp {
			journal, _ := m.try("sudo journalctl --boot --lines 60 --unit 'cartd*' --unit shop --unit docker")
			m.t.Logf("the journal:\n%s", journal)
		}
		cutPower()
		<-off
	})
	defer time.AfterFunc(stepTimeout, cutPower).Stop()
	for err := m.logIn(address); err != nil; err = m.logIn(address) {
		select {
		case <-off:
			m.t.Fatalf("cannot log in: %v\n%s", err, filetest.Content(m.t, console))
		case <-time.After(time.Second):
		}
	}
	m.t.Logf("booted in %.0f s", time.Since(began).Seconds())
}

func (m *machine) logIn(address string) (err error) {
	m.ssh, err = ssh.Dial("tcp", address, &ssh.ClientConfig{
		User: "owner", Auth: []ssh.AuthMethod{ssh.PublicKeys(m.key)}, HostKeyAlgorithms: []string{ssh.KeyAlgoED25519},
		HostKeyCallback: ssh.FixedHostKey(m.hostKey()),
	})
	return err
}

func (m *machine) hostKey() ssh.PublicKey {
	key, err := ssh.ParsePrivateKey([]byte(filetest.Content(m.t, m.debian+"/etc/ssh/ssh_host_ed25519_key")))
	must(m.t, err)
	return key.PublicKey()
}

// bootAgain waits until the machine is off, boots it, and waits until the shop has started by itself.
func (m *machine) bootAgain() {
	m.t.Helper()
	select {
	case <-m.off:
	case <-time.After(stepTimeout):
		m.t.Fatal("the machine did not turn off")
	}
	m.cutPower()
	m.boot()
	m.awaitShop()
}

// try runs a script as the owner, without input, and returns its output. The script ends at its first failing command.
func (m *machine) try(script string) (string, error) {
	defer time.AfterFunc(stepTimeout, m.cutPower).Stop()
	session, err := m.ssh.NewSession()
	if err != nil {
		return "", err
	}
	defer session.Close()
	session.Stdin = strings.NewReader("{\n" + script + "\n} </dev/null 2>&1")
	output, err := session.CombinedOutput("bash --norc -eu -o pipefail")
	return string(output), err
}

// run is like try, but ends the test unless the script succeeds and prints each phrase.
func (m *machine) run(script string, phrases ...string) string {
	m.t.Helper()
	output, err := m.try(script)
	if err != nil {
		m.t.Fatalf("%.2000s\n%v:\n%s", script, err, output)
	}
	for _, phrase := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(output), " "), phrase) {
			m.t.Fatalf("%s\nwant %q in:\n%s", script, phrase, output)
		}
	}
	return output
}

// await repeats a command until it succeeds, for up to ten minutes on the guest's clock.
func (m *machine) await(command string) {
	m.t.Helper()
	m.run("until output=$({ " + command + `; } 2>&1); do ((SECONDS < 600)) || { echo "$output"; exit 1; }; sleep 3; done`)
}
