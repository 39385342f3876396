package harness

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"cartd/internal/testutil/filetest"
)

const (
	merchantIssuer   = "https://login.shop.example"
	merchantAudience = "carts"
)

// MergePath is the URL path that merges a guest's cart at login.
const MergePath = "/v1/me/cart/merge"

// Merchant holds the credentials of a shop's other systems: its login service, back end and back office.
type Merchant struct {
	T                          testing.TB
	Signer                     ed25519.PrivateKey
	BackEnd, Office            []string // Authorization headers, as name and value
	JWKS, APIKeys, customerKey string   // paths of the files that nodes read
	OfficeKey                  string   // path of the API key file for the back-office commands
}

// NewMerchant generates a merchant's keys and writes its files.
func NewMerchant(t testing.TB) *Merchant {
	t.Helper()
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	storefront, storefrontLine := APIKey(t, "--scope", "storefront")
	admin, adminLine := APIKey(t, "--scope", "admin")
	return &Merchant{
		T: t, Signer: private, BackEnd: asBearer(storefront), Office: asBearer(admin),
		JWKS:    filetest.New(t, JWKS(private)),
		APIKeys: filetest.New(t, storefrontLine+adminLine), customerKey: NewKey(t), OfficeKey: filetest.New(t, admin+"\n"+adminLine),
	}
}

// JWKS returns a JWK Set with the public parts of keys. Key ids are numbered from 1.
func JWKS(keys ...ed25519.PrivateKey) string {
	var set []string
	for i, key := range keys {
		public := base64.RawURLEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
		set = append(set, fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"%d","x":%q}`, i+1, public))
	}
	return `{"keys":[` + strings.Join(set, ",") + `]}`
}

// CustomerPath returns the URL path of a customer in the back-office API.
func CustomerPath(id string) string { return "/v1/customers/" + url.PathEscape(id) }

func asBearer(token string) []string { return []string{"Authorization", "Bearer " + token} }

// Args returns the flags of a node that runs without --dev and accepts the merchant's credentials, followed by more.
func (m *Merchant) Args(more ...string) []string {
	return append([]string{
		"--dev=false", "--rate-limit", "0", "--api-keys-file", m.APIKeys, "--customer-key-file", m.customerKey,
		"--jwks", m.JWKS, "--jwt-issuer", merchantIssuer, "--jwt-audience", merchantAudience,
	}, more...)
}

// Login returns the Authorization header of a customer, with a JWT that expires after ttl.
func (m *Merchant) Login(customer string, ttl time.Duration) []string {
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss": merchantIssuer, "aud": merchantAudience, "sub": customer, "exp": time.Now().Add(ttl).Unix(),
	})
	token.Header["kid"] = "1"
	signed, err := token.SignedString(m.Signer)
	if err != nil {
		m.T.Error(err)
	}
	return asBearer(signed)
}

// HeldCart is a cart id together with the headers that authorize access to the cart.
type HeldCart struct {
	ID string
	As []string
}

// HeldByGuest returns the guest cart that a response to POST /v1/carts describes.
func HeldByGuest(a Response) HeldCart {
	return HeldCart{a.Cart.ID, []string{"Cart-Token", a.Cart.Token}}
}

// Path returns the URL path of the cart.
func (c HeldCart) Path() string { return "/v1/carts/" + c.ID }

// Merging returns the body of the request that merges a guest's cart.
func (c HeldCart) Merging() string { return fmt.Sprintf(`{"cart_id":%q,"token":%q}`, c.ID, c.As[1]) }

// The request helpers below retry while the response is 503.

// Guest creates a guest's cart.
func (p *Process) Guest(currency string) HeldCart {
	p.T.Helper()
	return HeldByGuest(Expect(p.T, http.StatusCreated, p, "POST", "/v1/carts", fmt.Sprintf(`{"currency":%q}`, currency)))
}

// CartOf returns the cart of the customer that the headers identify.
func (p *Process) CartOf(customer []string, currency string) HeldCart {
	p.T.Helper()
	return HeldCart{Expect(p.T, http.StatusOK, p, "GET", "/v1/me/cart?currency="+currency, "", customer...).Cart.ID, customer}
}

// Operate applies one operation to the cart. kind is "add", "set", "decrement" or "remove". A quantity of 0 is omitted,
// as "remove" requires.
func (p *Process) Operate(c HeldCart, kind, sku string, quantity int, headers ...string) Response {
	p.T.Helper()
	operation := fmt.Sprintf(`"type":%q,"sku":%q`, kind, sku)
	if quantity != 0 {
		operation += fmt.Sprintf(`,"quantity":%d`, quantity)
	}
	a := Expect(p.T, http.StatusOK, p, "POST", c.Path()+"/operations", `{"operations":[{`+operation+`}]}`, append(headers, c.As...)...)
	if err := json.Unmarshal(a.Body, &struct{ Cart any }{&a.Cart}); err != nil {
		p.T.Fatal(err)
	}
	return a
}

// Merge merges a guest's cart into a customer's.
func (p *Process) Merge(guest, into HeldCart, headers ...string) Response {
	p.T.Helper()
	return Expect(p.T, http.StatusOK, p, "POST", MergePath, guest.Merging(), append(headers, into.As...)...)
}

// Offer opens a checkout for the cart as this node currently shows it, and returns the checkout's path.
func (p *Process) Offer(c HeldCart) string {
	p.T.Helper()
	seen := Expect(p.T, http.StatusOK, p, "GET", c.Path(), "", c.As...).Header.Get("Cart-Context")
	return Expect(p.T, http.StatusCreated, p, "POST", c.Path()+"/checkout", "", append(c.As, "Cart-Context", seen)...).Header.Get("Location")
}

// Quantities maps each SKU in a cart to its quantity.
type Quantities map[string]int

// Quantities returns the quantities of the cart in the response.
func (a Response) Quantities() Quantities {
	quantities := make(Quantities)
	for _, line := range a.Cart.LineItems {
		quantities[line.SKU] += line.Quantity
	}
	return quantities
}

// OwnCart is the URL path of the calling customer's cart.
const OwnCart = "/v1/me/cart?currency=EUR"

// TokenFlags returns the flags of a node that accepts the tokens of [NewLogin], given the flag that supplies the keys.
func TokenFlags(flag, value string) []string {
	return []string{flag, value, "--jwt-issuer", "login", "--jwt-audience", "carts"}
}

// NewLogin returns a JWK Set, and a customer's Authorization header value that the set verifies.
func NewLogin(t *testing.T) (jwks, authorization string) {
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

// AsCustomer sends a request on behalf of a customer, and ends the test unless the response has the given status. The
// node must run with --dev.
func (p *Process) AsCustomer(customer string, status int, method, path, body string) Response {
	p.T.Helper()
	a := p.Must(method, path, body, "Cart-Customer", customer)
	if a.Status != status {
		p.T.Fatalf("%s %s: %d %s, want %d", method, path, a.Status, a.Body, status)
	}
	return a
}

// AddToOwn adds units to a customer's cart, and returns its path.
func (p *Process) AddToOwn(customer string, units int) string {
	p.T.Helper()
	path := "/v1/carts/" + p.AsCustomer(customer, 200, "GET", OwnCart, "").Cart.ID
	p.AsCustomer(customer, 200, "POST", path+"/line-items", fmt.Sprintf(`{"sku":"TEE-RED","quantity":%d}`, units))
	return path
}

// AddToOwnWithRetries is like [Process.AddToOwn], but retries after a timeout between nodes. That also hides faults, so it is only
// for tests whose many requests pass through other nodes.
func (p *Process) AddToOwnWithRetries(customer string, units int) {
	p.T.Helper()
	send := func(method, path, body string) (a Response) {
		p.T.Helper()
		key := rand.Text()
		Await(p.T, method+" "+path+" is served", func() bool {
			a = p.Must(method, path, body, "Cart-Customer", customer, "Idempotency-Key", key)
			return !a.mayBeTimeout()
		})
		if a.Status != http.StatusOK {
			p.T.Fatalf("%s %s: %d %s, want 200", method, path, a.Status, a.Body)
		}
		return a
	}
	path := "/v1/carts/" + send("GET", OwnCart, "").Cart.ID
	send("POST", path+"/line-items", fmt.Sprintf(`{"sku":"TEE-RED","quantity":%d}`, units))
}

// AwaitOwn waits until a request for the customer's own cart, with the given headers, returns status.
func (p *Process) AwaitOwn(status int, headers ...string) {
	p.T.Helper()
	Await(p.T, fmt.Sprint("a customer gets ", status), func() bool { return p.Must("GET", OwnCart, "", headers...).Status == status })
}
