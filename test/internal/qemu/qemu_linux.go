// Package qemu runs Debian in an emulated machine. It needs root, but no KVM.
package qemu

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// Those after "quiet" save time under emulation.
const kernelOptions = "root=/dev/nvme0n1 rootwait rw console=ttyS0 panic=-1 quiet norandmaps nokaslr init_on_alloc=0 " +
	"transparent_hugepage=never audit=0 lsm=capability mitigations=off nowatchdog cryptomgr.notests no_timer_check tsc=reliable"

// Debian returns a directory with Debian and the given packages, which it keeps in the user's cache.
func Debian(t *testing.T, packages ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	harness.NoError(t, err)

	const script = "test/internal/qemu/testdata/debian"
	recipe := sha256.Sum256(fmt.Append(nil, testutil.ReadFile(t, script), packages))
	dir := filepath.Join(cache, "cartd-machine", fmt.Sprintf("%x", recipe[:6]))
	if _, err := os.Stat(dir); err == nil {
		return dir
	}

	testutil.Tool(t, "mmdebstrap")
	partial := dir + ".part"
	harness.NoError(t, os.RemoveAll(partial))
	harness.NoError(t, os.MkdirAll(partial, 0o755))

	install := exec.CommandContext(t.Context(), testutil.Path(script), append([]string{partial}, packages...)...)
	if output, err := install.CombinedOutput(); err != nil {
		t.Fatalf("cannot install Debian: %v\n%s", err, output)
	}
	harness.NoError(t, os.Rename(partial, dir))
	return dir
}

// Emulator returns a directory with the QEMU of the guests' Debian. Unlike QEMU 7.2 of Debian 12, it can give each processor a thread
// without making the kernel panic.
func Emulator(t *testing.T) string {
	t.Helper()
	return Debian(t, "kmod", "qemu-system-x86") // every installation needs kmod
}

// Guest describes an emulated machine.
type Guest struct {
	Debian        string // a result of [Debian], which has the kernel
	Emulator      string // a result of [Emulator], or empty for the host's QEMU
	Disk          string // path of the root file system's image
	RAM           string
	Console       string // path of the file that receives the serial console
	KernelOptions string // besides the usual ones
}

// Command returns a command that runs the guest until ctx is done. args must choose the accelerator, and define the network "net".
func (g Guest) Command(ctx context.Context, t *testing.T, args ...string) *exec.Cmd {
	t.Helper()
	args = append(args,
		"-m", g.RAM, "-nodefaults", "-no-reboot", "-display", "none", "-serial", "file:"+g.Console,
		"-kernel", g.Debian+"/boot/vmlinuz", "-append", kernelOptions+" "+g.KernelOptions,
		"-drive", "id=disk,if=none,format=raw,cache=unsafe,file="+g.Disk, "-device", "nvme,drive=disk,serial=1",
		"-device", "virtio-net-pci,netdev=net,romfile=")

	cmd := g.emulator(ctx, t)
	cmd.Args = append(cmd.Args, args...)
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (g Guest) emulator(ctx context.Context, t *testing.T) *exec.Cmd {
	t.Helper()
	if g.Emulator == "" {
		return exec.CommandContext(ctx, testutil.Tool(t, "qemu-system-x86_64"))
	}

	// The program needs its own Debian's loader, libraries and firmware.
	usr := g.Emulator + "/usr"
	libraries := usr + "/lib/x86_64-linux-gnu"
	return exec.CommandContext(ctx, libraries+"/ld-linux-x86-64.so.2", "--library-path", libraries,
		usr+"/bin/qemu-system-x86_64", "-L", usr+"/share/qemu", "-L", usr+"/share/seabios")
}
