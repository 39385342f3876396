//go:build release

package kubernetes

import (
	"fmt"
	"strings"
	"time"

	"cartd/internal/testutil/released"
)

// installPrevious follows the manual with the chart and the image of the latest release.
func (s *shop) installPrevious() {
	began := time.Now()
	s.await("kubectl wait node/worker --for condition=Ready --timeout 0")
	s.t.Logf("the worker is ready after %.0f s", time.Since(began).Seconds())

	s.useRelease(s.files.PreviousSources, "v"+released.Latest().Version)
	s.Section("Secrets and products").Run("cartd-cluster-key")
	s.Section("Secrets and products").Run("cartd-shop")
	s.Section("Install").Run("helm upgrade")
	s.awaitPods(3)

	s.shoppers = newShoppers(s.t, s.apiKey())
	s.findService()
	s.runUnderLoad(step{name: "install", run: (*shop).changeProductsAndKeys, verifies: true})
	s.checkWithImage(strings.TrimPrefix(imageTag.FindString(s.Section("Install").Block("image:")), "tag: "))
}

// checkWithImage runs the check of the release with the given tag beside a node of another release.
func (s *shop) checkWithImage(tag string) {
	s.Set("IMAGE", "registry.shop.example/cartd:"+tag)
	if output := s.Section("Run another release's check").Run("ephemeralContainers"); !strings.Contains(output, "exit code 0") {
		s.t.Errorf("cartd check of %s: got this output, want exit code 0:\n%s", tag, output)
	}
}

// changeProductsAndKeys adds a product and an API key, which must reach the pods without a restart.
func (s *shop) changeProductsAndKeys() {
	s.run(`echo 'NEW-MUG,Stoneware mug,16.00,EUR' | cat deploy/products.csv - > products.csv
		cartd apikey --scope storefront --name second > second-key.txt
		tail -q -n 1 api-key.txt second-key.txt > api.keys`)
	s.Section("Change the products or a Secret").Run("cartd-products")
	s.Section("Change the products or a Secret").Run("cartd-shop")

	for _, address := range s.podAddresses() {
		s.await(`curl --fail-with-body --silent http://` + address + `:8080/v1/carts --header "Authorization: Bearer $(head -n 1 second-key.txt)" \
			--json '{"currency":"EUR","line_items":[{"sku":"NEW-MUG"}]}'`)
	}
}

func (s *shop) upgrade() {
	s.useRelease(s.files.Archive, "")
	s.Section("Install").Run("helm upgrade")
	s.awaitPods(3)
}

// checkUpgradedNodes checks the nodes' versions, and runs the manual's commands in a pod.
func (s *shop) checkUpgradedNodes() {
	for _, address := range s.podAddresses() {
		version := s.run("cartd status --json --admin " + address + ":8081 | jq --raw-output .version")
		if strings.Contains(version, released.Latest().Version) {
			s.t.Errorf("the node at %s still runs %s", address, version)
		}
	}

	manual := s.Section("Check the nodes")
	manual.Run("cartd status")
	manual.Run("cartd check")
	s.checkWithImage("v" + released.Latest().Version)
}

// replacePods deletes one pod, and evicts another. The disruption budget must protect the remaining two.
func (s *shop) replacePods() {
	s.run("kubectl delete pod cartd-1")
	s.awaitPods(3)

	s.await(eviction("cartd-0")) // the budget may not have counted the new pod yet
	if output := s.Start(eviction("cartd-2")).Exits(1); !strings.Contains(output, "disruption budget") {
		s.t.Errorf("a second eviction: got %q, want a refusal by the budget", output)
	}
	s.awaitPods(3)
}

func eviction(pod string) string {
	return fmt.Sprintf(`echo '{"kind": "Eviction", "apiVersion": "policy/v1", "metadata": {"name": "%s"}}' |
		kubectl create --filename - --raw /api/v1/namespaces/%s/pods/%[1]s/eviction`, pod, namespace)
}

// scaleOutAndIn also deletes the volume of the last pod.
func (s *shop) scaleOutAndIn() {
	for _, replicas := range []int{5, 4, 3} {
		s.run(fmt.Sprint(helmUpgrade, "--set replicas=", replicas))
		s.awaitPods(replicas)
	}

	s.awaitOK()
	manual := s.Section("Delete a removed pod's volume")
	listing := manual.Run("kind: Pod")
	if !strings.Contains(listing, fingerprintFile) || strings.Contains(listing, "cartd-unsaved-") || strings.Contains(listing, "cartd-queued-") {
		s.t.Fatalf("got this listing, want a fingerprint and no unsaved data:\n%s", listing)
	}
	manual.Run("delete persistentvolumeclaim")
}

// rollBackWrongPassword checks that the rollout stops at the first pod.
func (s *shop) rollBackWrongPassword() {
	const otherPods = "kubectl get pods cartd-0 cartd-1 --output 'jsonpath={.items[*].metadata.uid}'"
	before := s.run(otherPods)

	s.run("kubectl create secret generic wrong --from-literal 'url=" + databaseURL("wrong") + "'")
	s.run(helmUpgrade + "--set database.secret=wrong")
	s.await("kubectl wait pod/cartd-2 --for 'jsonpath={.status.containerStatuses[0].state.waiting.reason}=CrashLoopBackOff' --timeout 0")
	s.await("kubectl logs cartd-2 | grep 'password'")

	s.Section("Upgrade and roll back").Inline("helm rollback cartd").Succeeds()
	s.awaitPods(3)
	if s.run(otherPods) != before {
		s.t.Error("the rollout has replaced a second pod")
	}
}

// reinstallWithoutDatabase replaces the pods in turn, and then all at once. Their volumes must keep the unsaved writes.
func (s *shop) reinstallWithoutDatabase() {
	s.database.Stop(s.t)
	s.Section("Change the products or a Secret").Inline("kubectl rollout restart statefulset/cartd").Succeeds()
	s.awaitPods(3)

	s.run("helm uninstall cartd")
	s.await("[[ -z $(kubectl get pods --output name) ]]")
	s.Section("Install").Run("helm upgrade")
	s.awaitPods(3)
	s.findService()
	for i := range 3 {
		s.run(fmt.Sprintf("kubectl logs cartd-%d | grep 'loaded unsaved writes from a spill file'", i))
	}

	s.database.Restart(s.t)
}
