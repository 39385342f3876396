//go:build release

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

const (
	// waitTimeout only ends a wait that is stuck.
	waitTimeout = 10 * time.Minute
	// pollInterval leaves the processors to the worker.
	pollInterval = 2 * time.Second

	helmUpgrade = "helm upgrade --install cartd deploy/helm/cartd --values values.yaml "
)

var imageTag = regexp.MustCompile(`tag: v[\d.]+`)

// shop is an installation of the chart, and its operator.
type shop struct {
	*cluster
	*handbook.Operator
	files    files
	shoppers *shoppers
}

func newShop(o *handbook.Operator, c *cluster, f files) *shop {
	o.Set("KUBECONFIG", c.kubeconfig)
	o.Set("CARTD_DATABASE_URL", databaseURL(databasePassword))
	return &shop{cluster: c, Operator: o, files: f}
}

// logStateIfFailed cannot be a cleanup, because the cluster ends with the test's context.
func (s *shop) logStateIfFailed() {
	if !s.t.Failed() {
		return
	}

	state, _ := s.Start(`set +e
		kubectl get nodes,pods,persistentvolumeclaims
		kubectl get events --sort-by .lastTimestamp | tail -n 20
		kubectl logs --selector app.kubernetes.io/name=cartd --prefix --tail 15
		kubectl exec cartd-0 -- cartd status --all`).Wait()
	s.t.Logf("the cluster's state:\n%s", state)
}

func (s *shop) run(script string) string {
	s.t.Helper()
	return s.Start(script).Succeeds()
}

// useRelease gives the operator the chart in dir, and the manual's values with the given image tag. An empty tag keeps the manual's.
func (s *shop) useRelease(dir, tag string) {
	s.run("ln -sfn " + filepath.Join(dir, "deploy") + " deploy")

	values := s.Section("Install").Block("image:")
	if tag != "" {
		values = imageTag.ReplaceAllString(values, "tag: "+tag)
	}
	harness.NoError(s.t, os.WriteFile(filepath.Join(s.Dir, "values.yaml"), []byte(values), 0o600))
}

// await repeats a script until it succeeds.
func (s *shop) await(script string) {
	s.t.Helper()
	deadline := time.Now().Add(waitTimeout)
	for {
		output, code := s.Start(script).Wait()
		if code == 0 {
			return
		}
		if time.Now().After(deadline) {
			s.t.Fatalf("timed out waiting for:\n%s\noutput:\n%s", script, output)
		}

		select {
		case <-time.After(pollInterval):
		case <-s.workerOff:
			s.t.Fatal("the worker has crashed")
		}
	}
}

// awaitPods waits until exactly n pods exist, and all are up to date and ready. kubectl rollout status ignores terminating pods.
func (s *shop) awaitPods(n int) {
	s.t.Helper()
	s.await(fmt.Sprintf(`kubectl get statefulset/cartd --output json | jq --exit-status '
			.metadata.generation == .status.observedGeneration and
			([.spec.replicas, .status.replicas, .status.updatedReplicas, .status.readyReplicas] | unique) == [%d]'
		kubectl get pods --output json | jq --exit-status '
			(.items | length) == %[1]d and all(.items[]; .metadata.deletionTimestamp == null and .status.containerStatuses[0].ready)'`, n))
}

// awaitOK waits until the status of all nodes is ok. It asks from the host, because a command in a pod would take seconds of the
// worker's CPU time, and so cause the timeouts that status reports.
func (s *shop) awaitOK() {
	s.t.Helper()
	s.await(`cartd status $(kubectl get pods --output 'jsonpath={range .items[*]}--admin={.status.podIP}:8081 {end}')`)
}

func (s *shop) podAddresses() []string {
	return strings.Fields(s.run("kubectl get pods --output 'jsonpath={.items[*].status.podIP}'"))
}

func (s *shop) apiKey() string {
	key, _, _ := strings.Cut(filetest.Content(s.t, filepath.Join(s.Dir, "api-key.txt")), "\n")
	return key
}

// findService directs the shoppers to the Service, whose address changes with a new installation.
func (s *shop) findService() {
	url := "http://" + s.run("kubectl get service cartd --output 'jsonpath={.spec.clusterIP}'") + ":8080"
	s.await("curl --fail --silent --max-time 10 " + url + "/readyz")
	s.shoppers.url.Store(&url)
}

// runUnderLoad runs a step, and then checks every write and order that was acknowledged so far.
func (s *shop) runUnderLoad(step step) {
	s.t.Logf("%s: begins", step.name)
	began := time.Now()

	stopVerifying := func() {}
	if step.verifies {
		stopVerifying = s.startVerifying()
	}
	stopShoppers := s.shoppers.start()

	step.run(s)
	s.awaitOK()

	requests := stopShoppers()
	stopVerifying()
	s.t.Logf("%s: %.0f s; %s; %s", step.name, time.Since(began).Seconds(), requests, s.shoppers.audit())
	if s.t.Failed() {
		s.t.FailNow()
	}

	if step.afterLoad != nil {
		step.afterLoad(s)
	}
}

// startVerifying runs cartload verify against the Service. stop fails the test if it has found a violation.
func (s *shop) startVerifying() (stop func()) {
	verify := harness.StartVerification(s.t, filepath.Join(s.files.Archive, "cartload"), *s.shoppers.url.Load(),
		"--header", "Authorization: Bearer "+s.apiKey(),
		"--clients", "2", "--carts", "6", "--rest", shopperRest.String(), "--retry-for", "5m", "--converge", "1m")

	return func() {
		if violations := verify().Broken(); violations != "" {
			s.t.Errorf("cartload verify: %s", violations)
		}
	}
}
