package main

import (
	"crypto/ed25519"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"cartd/internal/testutil/filetest"
)

const (
	merchantIssuer   = "https://login.shop.example"
	merchantAudience = "carts"
	mergePath        = "/v1/me/cart/merge"
)

// merchant is what a shop has beside its nodes: a login, a back end and a back office.
type merchant struct {
	t                          testing.TB
	signer                     ed25519.PrivateKey
	backEnd, office            []string // headers
	jwks, apiKeys, customerKey string   // files for the nodes
	officeKey                  string   // the file for the commands
}

func newMerchant(t testing.TB) *merchant {
	t.Helper()
	_, private, err := ed25519.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	storefront, storefrontLine := apikey(t, "--scope", "storefront")
	admin, adminLine := apikey(t, "--scope", "admin")
	return &merchant{
		t: t, signer: private, backEnd: asBearer(storefront), office: asBearer(admin),
		jwks:    filetest.New(t, jwksOf(private)),
		apiKeys: filetest.New(t, storefrontLine+adminLine), customerKey: newKey(t), officeKey: filetest.New(t, admin+"\n"+adminLine),
	}
}

// jwksOf returns the set of the public halves of keys, whose ids count from 1.
func jwksOf(keys ...ed25519.PrivateKey) string {
	var set []string
	for i, key := range keys {
		public := base64.RawURLEncoding.EncodeToString(key.Public().(ed25519.PublicKey))
		set = append(set, fmt.Sprintf(`{"kty":"OKP","crv":"Ed25519","alg":"EdDSA","kid":"%d","x":%q}`, i+1, public))
	}
	return `{"keys":[` + strings.Join(set, ",") + `]}`
}

func asBearer(token string) []string { return []string{"Authorization", "Bearer " + token} }

// args returns the arguments of its nodes, which trust nobody, and further ones.
func (m *merchant) args(more ...string) []string {
	return append([]string{
		"--dev=false", "--rate-limit", "0", "--api-keys-file", m.apiKeys, "--customer-key-file", m.customerKey,
		"--jwks", m.jwks, "--jwt-issuer", merchantIssuer, "--jwt-audience", merchantAudience,
	}, more...)
}

// login returns the headers of a customer, which are good for so long.
func (m *merchant) login(customer string, long time.Duration) []string {
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss": merchantIssuer, "aud": merchantAudience, "sub": customer, "exp": time.Now().Add(long).Unix(),
	})
	token.Header["kid"] = "1"
	signed, err := token.SignedString(m.signer)
	if err != nil {
		m.t.Error(err)
	}
	return asBearer(signed)
}

// heldCart is a cart, and the headers that open it.
type heldCart struct {
	id string
	as []string
}

// heldByGuest returns the cart that an answer has created.
func heldByGuest(a answer) heldCart { return heldCart{a.cart.ID, []string{"Cart-Token", a.cart.Token}} }

func (c heldCart) path() string { return "/v1/carts/" + c.id }

// merging returns the body of the request that merges a guest's cart.
func (c heldCart) merging() string { return fmt.Sprintf(`{"cart_id":%q,"token":%q}`, c.id, c.as[1]) }

// The requests below are repeated while they are answered with 503.

func (p *process) guest(currency string) heldCart {
	p.t.Helper()
	return heldByGuest(expect(p.t, http.StatusCreated, p, "POST", "/v1/carts", fmt.Sprintf(`{"currency":%q}`, currency)))
}

func (p *process) cartOf(customer []string, currency string) heldCart {
	p.t.Helper()
	return heldCart{expect(p.t, http.StatusOK, p, "GET", "/v1/me/cart?currency="+currency, "", customer...).cart.ID, customer}
}

// operate executes an add, a set, a decrement or, without a quantity, a remove.
func (p *process) operate(c heldCart, kind, sku string, quantity int, headers ...string) answer {
	p.t.Helper()
	operation := fmt.Sprintf(`"type":%q,"sku":%q`, kind, sku)
	if quantity != 0 {
		operation += fmt.Sprintf(`,"quantity":%d`, quantity)
	}
	a := expect(p.t, http.StatusOK, p, "POST", c.path()+"/operations", `{"operations":[{`+operation+`}]}`, append(headers, c.as...)...)
	if err := json.Unmarshal(a.body, &struct{ Cart any }{&a.cart}); err != nil {
		p.t.Fatal(err)
	}
	return a
}

func (p *process) merge(guest, into heldCart, headers ...string) answer {
	p.t.Helper()
	return expect(p.t, http.StatusOK, p, "POST", mergePath, guest.merging(), append(headers, into.as...)...)
}

// offer opens a checkout of what the node shows of a cart, and returns its path.
func (p *process) offer(c heldCart) string {
	p.t.Helper()
	seen := expect(p.t, http.StatusOK, p, "GET", c.path(), "", c.as...).header.Get("Cart-Context")
	return expect(p.t, http.StatusCreated, p, "POST", c.path()+"/checkout", "", append(c.as, "Cart-Context", seen)...).header.Get("Location")
}

// bySKU is the quantities of a cart.
type bySKU map[string]int

func (a answer) quantities() bySKU {
	z := make(bySKU)
	for _, line := range a.cart.LineItems {
		z[line.SKU] += line.Quantity
	}
	return z
}
