//go:build release

// Package kubernetes runs the Helm chart on a real Kubernetes cluster, whose only worker is an emulated machine.
package kubernetes

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/internal/testutil/released"
	"cartd/test/internal/harness"
	"cartd/test/internal/kube"
	"cartd/test/internal/qemu"
)

var (
	dist = flag.String("kubernetes.dist", "", "the output of make dist, with the version of docs/kubernetes.md")
	only = flag.String("kubernetes.only", "", "the steps that follow the installation of the latest release, separated by commas (default: all)")
)

// filesVariable passes the files, as JSON, to the process that runs in the network namespace.
const filesVariable = "KUBERNETES_TEST_FILES"

// files has the paths of everything that may need a download.
type files struct {
	Debian, Emulator               string
	Archive, Image                 string // of this build; the archive is unpacked
	PreviousSources, PreviousImage string
}

// step is something that happens to a running installation.
type step struct {
	name string
	run  func(*shop)
	// verifies is set if cartload verify runs beside the shoppers.
	verifies bool
	// afterLoad is optional. It is for commands that would time out on a busy worker.
	afterLoad func(*shop)
}

var steps = []step{
	{name: "upgrade", run: (*shop).upgrade, verifies: true, afterLoad: (*shop).checkUpgradedNodes},
	{name: "replace", run: (*shop).replacePods, verifies: true},
	{name: "scale", run: (*shop).scaleOutAndIn, verifies: true},
	{name: "password", run: (*shop).rollBackWrongPassword, verifies: true},
	{name: "outage", run: (*shop).reinstallWithoutDatabase},
	{name: "old-volume", run: (*shop).returnOldVolume},
}

// TestKubernetes prepares the files, and then runs itself again in a network namespace that has no route out.
func TestKubernetes(t *testing.T) {
	if *dist == "" {
		t.Skip("run make kubernetes-check")
	}
	chosen := chosenSteps(t)

	prepared := os.Getenv(filesVariable)
	if prepared == "" {
		runIsolated(t, prepareFiles(t))
		return
	}

	var f files
	harness.NoError(t, json.Unmarshal([]byte(prepared), &f))
	runSteps(t, f, chosen)
}

func chosenSteps(t *testing.T) []step {
	if *only == "" {
		return steps
	}

	var chosen []step
	for name := range strings.SplitSeq(*only, ",") {
		i := slices.IndexFunc(steps, func(s step) bool { return s.name == name })
		if i < 0 {
			t.Fatalf("there is no step %q", name)
		}
		chosen = append(chosen, steps[i])
	}
	return chosen
}

func prepareFiles(t *testing.T) files {
	f := files{
		Debian:          qemu.Debian(t, workerPackages...),
		Emulator:        qemu.Emulator(t),
		Archive:         t.TempDir(),
		Image:           filepath.Join(*dist, "image"),
		PreviousSources: released.Latest().Sources(t),
		PreviousImage:   released.Latest().Image(t),
	}

	archives, _ := filepath.Glob(filepath.Join(*dist, "cartd_*_linux_amd64.tar.gz")) // a malformed path has no match either
	if len(archives) != 1 {
		t.Fatalf("got the archives %q in %s, want one", archives, *dist)
	}
	onHost(t, "tar", "--extract", "--file", archives[0], "--directory", f.Archive)
	return f
}

func runIsolated(t *testing.T, f files) {
	encoded, err := json.Marshal(f)
	harness.NoError(t, err)

	self := exec.CommandContext(t.Context(), "/proc/self/exe", os.Args[1:]...)
	self.Env = append(os.Environ(), filesVariable+"="+string(encoded))
	self.Stdout, self.Stderr = os.Stdout, os.Stderr
	self.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	harness.NoError(t, self.Run())
}

func runSteps(t *testing.T, f files, chosen []step) {
	c := startCluster(t, f)

	scenario := handbook.Scenario{Run: func(_ *testing.T, o *handbook.Operator) {
		s := newShop(o, c, f)
		defer s.logStateIfFailed()

		s.installPrevious()
		for _, step := range chosen {
			s.runUnderLoad(step)
		}
	}}
	if *only == "" {
		scenario.Sections = append([]string{"Secrets and products", "Install", "Scaling"}, kube.SectionsWithPods...)
	}

	page := handbook.Read(t, testutil.Path("docs", "kubernetes.md"))
	page.Follow(t, scenario, f.Archive, filepath.Dir(testutil.PinnedTool(t, "helm")))
}

// onHost runs a program, and returns its standard output.
func onHost(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &stderr

	output, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s%s", program, args, err, output, &stderr)
	}
	return string(output)
}
