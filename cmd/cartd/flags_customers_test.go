package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"cartd/internal/keyfile"
	"cartd/internal/testutil/filetest"
)

const ownCart = "/v1/me/cart?currency=EUR"

func tokenFlags(flag, value string) []string {
	return []string{flag, value, "--jwt-issuer", "login", "--jwt-audience", "carts"}
}

// newLogin returns a JWK Set, and the Authorization of a customer that it is good for.
func newLogin(t *testing.T) (jwks, authorization string) {
	t.Helper()
	public, private, _ := ed25519.GenerateKey(nil)
	claims := jwt.MapClaims{"iss": "login", "aud": "carts", "sub": "anna", "exp": time.Now().Add(time.Hour).Unix()}
	token, err := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims).SignedString(private)
	if err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","x":%q}`, base64.RawURLEncoding.EncodeToString(public))
	return "{\"keys\":[\n" + key + "\n]}\n", "Bearer " + token
}

// asCustomer sends a request of a customer's to a node with --dev, and wants a status.
func (p *process) asCustomer(customer string, status int, method, path, body string) answer {
	p.t.Helper()
	a := p.must(method, path, body, "Cart-Customer", customer)
	if a.status != status {
		p.t.Fatalf("%s %s: %d %s, want %d", method, path, a.status, a.body, status)
	}
	return a
}

// addToOwn adds units to a customer's cart, and returns its path.
func (p *process) addToOwn(customer string, units int) string {
	p.t.Helper()
	path := "/v1/carts/" + p.asCustomer(customer, 200, "GET", ownCart, "").cart.ID
	p.asCustomer(customer, 200, "POST", path+"/line-items", fmt.Sprintf(`{"sku":"TEE-RED","quantity":%d}`, units))
	return path
}

// awaitOwn returns when a customer who asks for her cart gets a status.
func (p *process) awaitOwn(status int, headers ...string) {
	p.t.Helper()
	await(p.t, fmt.Sprint("a customer gets ", status), func() bool { return p.must("GET", ownCart, "", headers...).status == status })
}

// awaitCheck returns when a node is ready, and a check of /readyz says something.
func (p *process) awaitCheck(name, says string) {
	p.t.Helper()
	await(p.t, "/readyz says "+says, func() bool {
		response, err := http.Get(p.admin + "/readyz")
		if err != nil {
			return false
		}
		defer response.Body.Close()
		var z struct{ Checks map[string]string }
		return json.NewDecoder(response.Body).Decode(&z) == nil && response.StatusCode == http.StatusOK && strings.Contains(z.Checks[name], says)
	})
}

func TestTokenIsGoodAtANode(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("s", 32)
	p := start(t, t.TempDir(), tokenFlags("--jwt-secret-file", filetest.New(t, secret+"\r\n"))...)
	command := append([]string{"token", "--sub", "anna"}, tokenFlags("--jwt-secret-file", filetest.New(t, secret))...)
	for ttl, want := range map[string]int{"1h": 200, "-2m": 401} {
		_, token, stderr := cartd(t, append(command, "--ttl", ttl)...)
		if a := p.must("GET", ownCart, "", "Authorization", "Bearer "+strings.TrimSpace(token)); a.status != want || stderr != "" {
			t.Errorf("--ttl %s: %d %s %s", ttl, a.status, a.body, stderr)
		}
	}
	for _, args := range [][]string{{"--sub", ""}, {"--jwt-issuer", ""}, {"--jwt-secret-file", filetest.New(t, secret[1:]+"\n")}} {
		if code, _, stderr := cartd(t, append(command, args...)...); code != 2 || !strings.Contains(stderr, args[0]) {
			t.Errorf("%s: exit code %d, %s", args, code, stderr)
		}
	}
}

func TestKeysOfTokensFollowTheirFile(t *testing.T) {
	t.Parallel()
	jwks, old := newLogin(t)
	file := filetest.New(t, jwks)
	n := startPublic(t, tokenFlags("--jwks", file)...)
	p := &process{t: t, api: "http://" + n.Addr().String()}
	next, fresh := newLogin(t)
	for _, step := range []struct {
		text       string
		old, fresh int
	}{{jwks, 200, 401}, {next[:20], 200, 401}, {next, 401, 200}, {`{"keys":[]}`, 401, 401}} {
		filetest.Replace(t, file, step.text)
		n.Reload()
		a, b := p.must("GET", ownCart, "", "Authorization", old), p.must("GET", ownCart, "", "Authorization", fresh)
		if a.status != step.old || b.status != step.fresh {
			t.Errorf("%+v: %d and %d", step, a.status, b.status)
		}
	}
}

func TestNodeStartsBeforeItsLogin(t *testing.T) {
	t.Parallel()
	file := filetest.New(t, "not yet")
	login := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) }))
	defer login.Close()
	jwks, anna := newLogin(t)
	p := start(t, t.TempDir(), tokenFlags("--jwks", login.URL)...)
	p.awaitOwn(503, "Authorization", anna)
	p.awaitCheck("customers", "not a JWK Set")
	p.create(1)
	filetest.Replace(t, file, jwks)
	p.awaitOwn(200, "Authorization", anna)
}

func TestSecretsAsPeopleSaveThem(t *testing.T) {
	jwks, _ := newLogin(t)
	for text, read := range map[string]func(string) (any, error){
		"# für alle\n" + keygen(t):                  func(file string) (any, error) { return keyfile.ReadCustomerKey(file) },
		"whsec_" + keygen(t) + "whsec_" + keygen(t): func(file string) (any, error) { return keyfile.ReadWebhookSecrets(file) },
		jwks: func(file string) (any, error) {
			keys, err := keyfile.ReadKeySet(file)
			if err != nil {
				return nil, err
			}
			return keys.Names(), nil
		},
	} {
		want, _ := read(filetest.New(t, text))
		for way, saved := range filetest.WaysToSave(text) {
			if got, err := read(filetest.New(t, saved)); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%.6s, %s: %v", text, way, err)
			}
		}
	}
}

func TestOwnCustomerKey(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p := start(t, dir)
	path := p.addToOwn("anna", 1)
	p.kill()
	file := keyfile.OwnCustomerKey(dir)
	key := filetest.Content(t, file)
	for text, says := range map[string]string{keygen(t): "is not the one that made", "junk": file} {
		filetest.Replace(t, file, text)
		p = start(t, dir)
		p.asCustomer("anna", 503, "GET", ownCart, "")
		p.awaitCheck("customers", says)
		p.create(1)
		if p.kill(); filetest.Content(t, file) != text {
			t.Error("the file was replaced")
		}
	}
	filetest.Replace(t, file, key)
	if again := start(t, dir).addToOwn("anna", 1); again != path {
		t.Errorf("her cart was %s, and is %s", path, again)
	}
}

func TestNewcomerWithAnotherCustomerKey(t *testing.T) {
	t.Parallel()
	cluster, key := strings.TrimSpace(keygen(t)), newKey(t)
	in := func(region, keyFile string, others []*member, args ...string) *member {
		return startMember(t, cluster, others, append(args, "--customer-key-file", keyFile, "--data-dir", t.TempDir(), "--replicas", "2",
			"--region", region, "--wan-listen", "127.0.0.1:0", "--drain-time", "0s", "--flush-time", "1s")...)
	}
	first := in("eu", key, nil)
	first.awaitOwn(200, "Cart-Customer", "anna")
	second := in("eu", key, []*member{first})
	strangers := []*member{in("eu", newKey(t), []*member{first}), in("us", newKey(t), nil, "--join-wan", first.debug().WANAddress)}
	defer stopAll(append(strangers, first, second))
	for _, m := range strangers {
		m.awaitCheck("customers", first.debug().Customers.Key)
		m.asCustomer("anna", 503, "GET", ownCart, "")
	}
	await(t, "both are named", func() bool { return len(first.debug().Customers.OtherKeys) == 2 })
	first.awaitOwn(200, "Cart-Customer", "anna")
	for i := range 30 { // of whose carts a stranger owns some
		first.addToOwn(fmt.Sprint("customer-", i), 1)
	}
}
