//go:build e2e

package customer

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
	"cartd/test/internal/harness"
)

func TestNodeAcceptsGeneratedToken(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("s", 32)
	p := harness.Start(t, t.TempDir(), harness.TokenFlags("--jwt-secret-file", filetest.New(t, secret+"\r\n"))...)
	command := append([]string{"token", "--sub", "anna"}, harness.TokenFlags("--jwt-secret-file", filetest.New(t, secret))...)
	for ttl, want := range map[string]int{"1h": 200, "-2m": 401} {
		_, token, stderr := harness.Cartd(t, append(command, "--ttl", ttl)...)
		if a := p.Must("GET", harness.OwnCart, "", "Authorization", "Bearer "+strings.TrimSpace(token)); a.Status != want || stderr != "" {
			t.Errorf("--ttl %s: %d %s %s", ttl, a.Status, a.Body, stderr)
		}
	}
	for _, args := range [][]string{{"--sub", ""}, {"--jwt-issuer", ""}, {"--jwt-secret-file", filetest.New(t, secret[1:]+"\n")}} {
		if code, _, stderr := harness.Cartd(t, append(command, args...)...); code != 2 || !strings.Contains(stderr, args[0]) {
			t.Errorf("%s: exit code %d, %s", args, code, stderr)
		}
	}
}

func TestJWKSFileIsReloaded(t *testing.T) {
	t.Parallel()
	jwks, old := harness.NewLogin(t)
	file := filetest.New(t, jwks)
	n := harness.StartPublic(t, harness.TokenFlags("--jwks", file)...)
	p := &harness.Process{T: t, API: "http://" + n.Addr().String()}
	next, fresh := harness.NewLogin(t)
	for _, step := range []struct {
		text       string
		old, fresh int
	}{{jwks, 200, 401}, {next[:20], 200, 401}, {next, 401, 200}, {`{"keys":[]}`, 503, 503}} {
		filetest.Replace(t, file, step.text)
		n.Reload()
		a, b := p.Must("GET", harness.OwnCart, "", "Authorization", old), p.Must("GET", harness.OwnCart, "", "Authorization", fresh)
		if a.Status != step.old || b.Status != step.fresh {
			t.Errorf("%+v: got %d for the old token and %d for the new one", step, a.Status, b.Status)
		}
	}
}

func TestNodeStartsBeforeJWKSIsAvailable(t *testing.T) {
	t.Parallel()
	file := filetest.New(t, "not yet")
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) }))
	defer login.Close()
	jwks, anna := harness.NewLogin(t)
	p := harness.Start(t, t.TempDir(), harness.TokenFlags("--jwks", login.URL)...)
	p.AwaitOwn(503, "Authorization", anna)
	p.AwaitCheck("customers", "not a JWK Set")
	p.Create(1)
	filetest.Replace(t, file, jwks)
	p.AwaitOwn(200, "Authorization", anna)
}

func TestOwnCustomerKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := harness.Start(t, dir)
	path := p.AddToOwn("anna", 1)
	p.Kill()
	file := keyfile.OwnCustomerKey(dir)
	key := filetest.Content(t, file)
	for text, wantText := range map[string]string{harness.Keygen(t): "is not the key that created", "junk": file} {
		filetest.Replace(t, file, text)
		p = harness.Start(t, dir)
		p.AsCustomer("anna", 503, "GET", harness.OwnCart, "")
		p.AwaitCheck("customers", wantText)
		p.Create(1)
		p.Kill()
		if filetest.Content(t, file) != text {
			t.Error("the node overwrote the key file")
		}
	}
	filetest.Replace(t, file, key)
	if again := harness.Start(t, dir).AddToOwn("anna", 1); again != path {
		t.Errorf("the customer's cart moved from %s to %s", path, again)
	}
}

func TestJoiningWithAnotherCustomerKey(t *testing.T) {
	t.Parallel()
	cluster, key := strings.TrimSpace(harness.Keygen(t)), harness.NewKey(t)
	in := func(region, keyFile string, others []*harness.Member, args ...string) *harness.Member {
		return harness.StartMember(t, cluster, others, append(args, "--customer-key-file", keyFile, "--data-dir", t.TempDir(), "--replicas", "2",
			"--region", region, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--flush-time", "1s")...)
	}
	first := in("eu", key, nil)
	first.AwaitOwn(200, "Cart-Customer", "anna")
	second := in("eu", key, []*harness.Member{first})
	mismatched := []*harness.Member{in("eu", harness.NewKey(t), []*harness.Member{first}), in("us", harness.NewKey(t), nil, "--join-wan", first.Debug().WANAddress)}
	defer harness.StopAll(append(mismatched, first, second))
	for _, m := range mismatched {
		m.AwaitCheck("customers", first.Debug().Customers.Key)
		m.AsCustomer("anna", 503, "GET", harness.OwnCart, "")
	}
	harness.Await(t, "status lists both conflicting keys", func() bool { return len(first.Debug().Customers.OtherKeys) == 2 })
	// No request is forwarded to a node that is still joining.
	harness.Await(t, "all nodes of the region are active", first.AllActive(3))
	first.AwaitOwn(200, "Cart-Customer", "anna")
	for i := range 30 { // the node with the wrong key owns some of these carts
		first.AddToOwnWithRetries(fmt.Sprint("customer-", i), 1)
	}
}
