//go:build release

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"cartd/cart/postgres"
	"cartd/cart/rules"
	"cartd/internal/testutil"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const (
	fingerprintFile = "cartd-database.json"
	// absence is longer than any cart is kept.
	absence = 120 * 24 * time.Hour
	// resampling is enough for every node to sample the carts again, which it does every second.
	resampling = 10 * time.Second
)

// returnOldVolume lets the autoscaler remove a fourth pod, and add it again after the carts that it sampled have been purged.
// The nodes must not conclude that the database was emptied.
func (s *shop) returnOldVolume() {
	s.enableCustomers()
	s.Section("Scaling").Run("autoscaling")
	s.autoscaleTo(4)
	s.addCustomerCarts()
	s.autoscaleTo(3)

	volume := s.volumeFile(s.run("kubectl get persistentvolumeclaim unsaved-cartd-3 --output 'jsonpath={.spec.volumeName}'"))
	s.purge(s.ageFingerprint(volume))
	s.awaitOK()

	s.autoscaleTo(4)
	<-time.After(resampling)
	for i := range 10 {
		s.addAsCustomer(fmt.Sprint("new-", i))
	}
}

// enableCustomers adds a customer key, which the next upgrade passes to the nodes.
func (s *shop) enableCustomers() {
	s.run(`cartd keygen > customer.key
		kubectl create secret generic cartd-shop --from-file=api.keys --from-file=customer.key --dry-run=client --output yaml |
			kubectl replace --filename -
		sed --in-place 's/apiKeysFile: api.keys/&, customerKeyFile: customer.key/' values.yaml`)
}

// autoscaleTo sets both limits of the autoscaler, which has no metrics here.
func (s *shop) autoscaleTo(pods int) {
	s.run(fmt.Sprintf(helmUpgrade+"--set autoscaling.enabled=true,autoscaling.minReplicas=%d,autoscaling.maxReplicas=%[1]d", pods))
	s.awaitPods(pods)
}

// addCustomerCarts doubles the stored carts, so that a random sample of 16 almost certainly has a customer's.
func (s *shop) addCustomerCarts() {
	stored, err := pgtest.Count(s.adminURL(), "carts")
	harness.NoError(s.t, err)

	for i := range stored {
		s.addAsCustomer(fmt.Sprint("earlier-", i))
	}
}

func (s *shop) addAsCustomer(name string) {
	login := []string{"Authorization", "Shopper " + s.apiKey(), "Cart-Customer", name}
	a := s.shoppers.insist("GET", harness.OwnCart, "", login...)
	if a.Status == http.StatusOK {
		a = s.shoppers.insist("POST", "/v1/carts/"+a.Cart.ID+"/line-items", oneMug, login...)
	}

	if a.Status != http.StatusOK {
		s.t.Fatalf("customer %s: got %d %s, want 200", name, a.Status, a.Body)
	}
}

// ageFingerprint moves the times of the fingerprint on a volume back by the absence, and returns its sampled rows.
func (s *shop) ageFingerprint(volume string) []postgres.Landmark {
	debugfs := testutil.Tool(s.t, "debugfs")
	harness.Await(s.t, "the kubelet has unmounted the volume", func() bool {
		return !strings.Contains(onHost(s.t, debugfs, "-R", "features", volume), "needs_recovery")
	})

	var saved postgres.Landmarks
	harness.NoError(s.t, json.Unmarshal([]byte(onHost(s.t, debugfs, "-R", "cat "+fingerprintFile, volume)), &saved))
	if len(saved.Rows) == 0 {
		s.t.Fatal("the fingerprint has no rows")
	}
	for i, row := range saved.Rows {
		if row.Expires != 0 {
			saved.Rows[i].Expires -= absence.Milliseconds()
		}
	}

	aged, err := json.Marshal(saved)
	harness.NoError(s.t, err)
	script := fmt.Sprintf("rm %[1]s\nwrite %[2]s %[1]s\nset_inode_field %[1]s uid 65532\nset_inode_field %[1]s mtime @%[3]d\n",
		fingerprintFile, filetest.New(s.t, string(aged)), time.Now().Add(-absence).Unix())
	onHost(s.t, debugfs, "-w", "-f", filetest.New(s.t, script), volume)

	if got := onHost(s.t, debugfs, "-R", "cat "+fingerprintFile, volume); got != string(aged) { // debugfs exits with 0 after errors
		s.t.Fatalf("got the fingerprint %s, want %s", got, aged)
	}
	return saved.Rows
}

// purge deletes carts a few at a time. The running nodes have sampled them too, and would take the loss of all at once for a fault.
func (s *shop) purge(rows []postgres.Landmark) {
	for some := range slices.Chunk(rows, len(rows)/2) {
		for _, row := range some {
			s.shoppers.forget(rules.ID(row.ID).String())
			harness.NoError(s.t, pgtest.Exec(s.adminURL(), "DELETE FROM carts WHERE id = $1", row.ID))
		}
		<-time.After(resampling)
	}
}
