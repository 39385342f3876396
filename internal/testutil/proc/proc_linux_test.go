package proc

import (
	"os/exec"
	"syscall"
	"testing"
)

func TestSignalsHaveTakenEffect(t *testing.T) {
	cmd := exec.Command("sh", "-c", "while :; do :; done")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer cmd.Wait()
	defer cmd.Process.Kill()
	pid := cmd.Process.Pid
	statusAfter := func(signal func(...int) error) (status syscall.WaitStatus) {
		if err := signal(pid); err != nil {
			t.Fatal(err)
		}
		if _, err := syscall.Wait4(pid, &status, syscall.WNOHANG|syscall.WUNTRACED, nil); err != nil {
			t.Fatal(err)
		}
		return status
	}

	if !statusAfter(Suspend).Stopped() {
		t.Error("the process has not stopped")
	}
	if !statusAfter(Kill).Signaled() {
		t.Error("the process has not exited")
	}
}
