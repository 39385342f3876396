//go:build release

package kubernetes

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
	"cartd/test/internal/kube"
	"cartd/test/internal/netns"
	"cartd/test/internal/qemu"
)

// The files in testdata repeat these addresses.
const (
	hostAddress   = "10.200.0.1" // of the control plane, DNS, PostgreSQL and the load
	workerAddress = "10.200.0.2"
	podNetwork    = "10.244.0.0/24"
)

const (
	namespace = "shop"
	tapDevice = "worker"
	// volumeCount allows for five pods, and for one volume whose claim is deleted. Nothing makes that available again.
	volumeCount = 6
)

var workerPackages = []string{
	"busybox-static", "conntrack", "containerd", "containernetworking-plugins", "e2fsprogs", "iproute2", "kmod", "mount", "nftables",
	"procps", "runc", "util-linux",
}

// cluster is a Kubernetes cluster, and a database beside it. Only the worker is emulated.
type cluster struct {
	t          *testing.T
	dir        string // has the worker's disks
	kubeconfig string
	database   *pgtest.Server
	workerOff  chan struct{} // closed when the emulator has exited
}

// startCluster does not wait for the worker.
func startCluster(t *testing.T, f files) *cluster {
	c := &cluster{t: t, dir: t.TempDir(), workerOff: make(chan struct{})}
	c.createNetwork()

	server := kube.StartAPIServer(t, hostAddress+":6443", "--kubelet-preferred-address-types", "InternalIP")
	c.kubeconfig = server.Kubeconfig(t, namespace)
	c.create(kube.RestrictedNamespace(namespace))
	c.startWorker(f)
	c.createVolumes()

	common := []string{"--kubeconfig", c.kubeconfig, "--leader-elect=false", "--secure-port", "0"}
	kube.StartServer(t, "kube-scheduler", common...)
	kube.StartServer(t, "kube-controller-manager", append(common, "--flex-volume-plugin-dir", t.TempDir())...)
	c.startDNS()
	c.startDatabase()
	return c
}

func (c *cluster) createNetwork() {
	devices, err := net.Interfaces()
	harness.NoError(c.t, err)
	for _, device := range devices {
		if device.Flags&net.FlagUp != 0 {
			c.t.Fatalf("the device %s is up, so the test is not in a network namespace of its own", device.Name)
		}
	}

	netns.IP(c.t, "link", "set", "lo", "up")
	netns.IP(c.t, "tuntap", "add", tapDevice, "mode", "tap")
	netns.IP(c.t, "address", "add", hostAddress+"/24", "dev", tapDevice)
	netns.IP(c.t, "link", "set", tapDevice, "up")
	netns.IP(c.t, "route", "add", podNetwork, "via", workerAddress)
	netns.IP(c.t, "route", "add", kube.ServiceNetwork, "via", workerAddress)
}

func (c *cluster) startWorker(f files) {
	// Five pods with the chart's requests need that many processors and that much memory. The emulator allocates only the memory
	// that is used, and the kernel schedules nothing on isolated processors.
	const processors = "6"
	guest := qemu.Guest{
		Debian:        f.Debian,
		Emulator:      f.Emulator,
		Disk:          filepath.Join(c.dir, "disk"),
		RAM:           "17G",
		Console:       filetest.New(c.t, ""),
		KernelOptions: "init=/init isolcpus=2-5",
	}
	onHost(c.t, "unshare", "--mount", "testdata/disk", f.Debian, guest.Disk, c.kubeconfig, f.Image, f.PreviousImage)

	args := []string{
		"-accel", "tcg,thread=multi", // one core is too little for the pods and the kubelet
		"-cpu", "Westmere", "-smp", processors,
		"-netdev", "tap,id=net,script=no,downscript=no,ifname=" + tapDevice,
	}
	for i := range volumeCount {
		file := c.volumeFile(volumeName(i))
		onHost(c.t, testutil.Tool(c.t, "mke2fs"), "-q", "-t", "ext4", "-E", "lazy_itable_init=0", file, "2G")
		args = append(args, "-drive", "if=virtio,format=raw,cache=unsafe,file="+file)
	}

	emulator := guest.Command(c.t.Context(), c.t, args...)
	harness.NoError(c.t, emulator.Start())
	go func() {
		defer close(c.workerOff)
		_ = emulator.Wait() // killed by the context
	}()

	c.t.Cleanup(func() {
		<-c.workerOff
		if text := filetest.Content(c.t, guest.Console); c.t.Failed() {
			c.t.Logf("the worker's console: …%s", text[max(0, len(text)-6000):])
		}
	})
}

// volumeName returns the name of a PersistentVolume, which is also that of its device in the worker.
func volumeName(i int) string { return fmt.Sprintf("vd%c", 'a'+i) }

func (c *cluster) volumeFile(name string) string { return filepath.Join(c.dir, name) }

// createVolumes offers block devices, as a cloud does. The kubelet therefore mounts them, and applies the pod's fsGroup.
func (c *cluster) createVolumes() {
	objects := []string{`
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: disks
  annotations: {storageclass.kubernetes.io/is-default-class: "true"}
provisioner: kubernetes.io/no-provisioner
volumeBindingMode: WaitForFirstConsumer
`}
	for i := range volumeCount {
		objects = append(objects, fmt.Sprintf(`
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec:
  local: {path: /dev/%[1]s, fsType: ext4}
  accessModes: [ReadWriteOnce]
  capacity: {storage: 2Gi}
  storageClassName: disks
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]
`, volumeName(i)))
	}
	c.create(strings.Join(objects, "---"))
}

func (c *cluster) create(objects string) {
	onHost(c.t, testutil.PinnedTool(c.t, "kubectl"), "create", "--filename", filetest.New(c.t, objects),
		"--kubeconfig", c.kubeconfig, "--cache-dir", c.t.TempDir())
}

// startDNS caches for as long as kubeadm's settings do, because stale addresses can delay a node's join.
func (c *cluster) startDNS() {
	kube.StartServer(c.t, "coredns", "-conf", filetest.New(c.t, fmt.Sprintf(`. {
	bind %s
	cache 30
	kubernetes cluster.local {
		kubeconfig %s test
		ttl 30
	}
}
`, hostAddress, c.kubeconfig)))
}

const databasePassword = "right"

// databaseURL returns the URL that pods use.
func databaseURL(password string) string {
	return "postgres://shop:" + password + "@" + hostAddress + "/shop?sslmode=disable"
}

// startDatabase checks the pods' passwords with MD5, because SCRAM can exceed a node's timeout under emulation.
func (c *cluster) startDatabase() {
	c.database = pgtest.StartWith(c.t, pgtest.Options{Address: hostAddress, Settings: []string{"password_encryption=md5"}})

	rules := "local all all trust\nhost shop shop " + podNetwork + " md5\n"
	harness.NoError(c.t, os.WriteFile(filepath.Join(c.database.Dir(), "data", "pg_hba.conf"), []byte(rules), 0o600))
	for _, statement := range []string{
		"CREATE ROLE shop LOGIN PASSWORD '" + databasePassword + "'",
		"CREATE DATABASE shop OWNER shop",
		"SELECT pg_reload_conf()",
	} {
		harness.NoError(c.t, pgtest.Exec(c.database.URL, statement))
	}
}

// adminURL returns the URL with which the test itself reaches the shop's database.
func (c *cluster) adminURL() string {
	return strings.Replace(c.database.URL, "/postgres?", "/shop?", 1)
}
