//go:build release

package machine

import (
	"crypto/ed25519"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/crypto/ssh"

	"cartd/internal/testutil/released"
	"cartd/test/internal/qemu"
	"cartd/test/internal/variant"
)

var debianPackages = []string{
	"systemd", "systemd-sysv", "dbus", "kmod", "iproute2", "procps", "openssh-server", "sudo", "curl", "jq", "ca-certificates",
	"caddy", "docker.io", "docker-cli", "skopeo",
}

// files has the contents of a new machine.
type files struct {
	debian string     // the root file system
	home   string     // the owner's home directory
	key    ssh.Signer // logs the owner in
}

func prepareFiles(t *testing.T) *files {
	t.Helper()
	f := &files{debian: qemu.Debian(t, debianPackages...), home: t.TempDir()}
	_, private, err := ed25519.GenerateKey(nil)
	must(t, err)
	f.key, err = ssh.NewSignerFromKey(private)
	must(t, err)
	must(t, os.Mkdir(f.home+"/.ssh", 0o700))
	must(t, os.WriteFile(f.home+"/.ssh/authorized_keys", ssh.MarshalAuthorizedKey(f.key.PublicKey()), 0o600))
	must(t, os.WriteFile(f.home+"/products.csv", []byte("sku,title,price,currency\nMUG,Enamel mug,14.00,EUR\n"), 0o644))
	must(t, os.CopyFS(f.home, os.DirFS(*dist)))
	must(t, os.Symlink(released.Latest().DebianPackage(t), f.home+"/previous.deb"))

	t.Setenv("CGO_ENABLED", "0")
	onHost(t, "go", "build", "-tags=release", "-o", f.home, "./backend")
	if *unsynced != "" {
		variant.Unsynced(t, *unsynced).Build("cmd/cartd", f.home+"/cartd-unsynced")
	}
	return f
}

func onHost(t *testing.T, program string, args ...string) {
	t.Helper()
	if output, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %q: %v\n%s", program, args, err, output)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
