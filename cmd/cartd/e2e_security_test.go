package main

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"cartd/api"
	"cartd/cart"
	"cartd/gossip"
	"cartd/internal/base/fileutil"
	"cartd/internal/node"
	"cartd/internal/ops/status"
	"cartd/internal/testutil/filetest"
	"cartd/internal/testutil/pgtest"
)

// guestCart is a cart as its shopper knows it.
type guestCart struct {
	api.CreatedCart
	path, context string
}

// expect repeats a request while a busy machine has it answered with 503, and fails the test unless it then has a status.
func expect(t testing.TB, status int, at *process, method, path, body string, headers ...string) (a answer) {
	t.Helper()
	headers = append([]string{"Idempotency-Key", rand.Text()}, headers...)
	await(t, method+" "+path+" is served", func() bool {
		var err error
		if a, err = at.call(method, path, body, headers...); err != nil {
			t.Fatal(err)
		}
		return a.status != http.StatusServiceUnavailable
	})
	if a.status != status {
		t.Fatalf("%s %s%s: %d, not %d: %s", method, at.api, path, a.status, status, a.body)
	}
	return a
}

// newGuestCart makes a cart, of which that node is the first owner.
func newGuestCart(t testing.TB, at *process) guestCart {
	t.Helper()
	a := expect(t, http.StatusCreated, at, "POST", "/v1/carts", `{"currency":"EUR"}`)
	return guestCart{a.cart, "/v1/carts/" + a.cart.ID, a.header.Get("Cart-Context")}
}

func (c guestCart) ticket(t testing.TB, at *process) string {
	t.Helper()
	var made api.Ticket
	a := expect(t, http.StatusCreated, at, "POST", c.path+"/events/tickets", "", "Cart-Token", c.Token)
	if err := json.Unmarshal(a.body, &made); err != nil {
		t.Fatal(err)
	}
	return made.Ticket
}

// ticketFromBackup makes a ticket as the first release does, from what is stored of the cart.
func (c guestCart) ticketFromBackup(t testing.TB, lasts time.Duration) string {
	t.Helper()
	id, badID := cart.ParseID(c.ID)
	token, badToken := cart.ParseToken(c.Token)
	if err := errors.Join(badID, badToken); err != nil {
		t.Fatal(err)
	}
	stored, end := sha256.Sum256(token[:]), binary.BigEndian.AppendUint32(nil, uint32(time.Now().Add(lasts).Unix()))
	mac := hmac.New(sha256.New, stored[:])
	mac.Write(slices.Concat([]byte("cartd: follow"), id[:], end))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(end))
}

func (c guestCart) expectTicket(t testing.TB, status int, ticket string, nodes ...*process) {
	t.Helper()
	for _, at := range nodes {
		expect(t, status, at, "HEAD", c.path+"/events?ticket="+ticket, "")
	}
}

const giftLine = `{"sku":"MUG","unit_price":{"amount":0,"currency":"EUR"}}`

// expectClosed fails the test unless the cart opens for its token alone, and takes no price from that.
func (c guestCart) expectClosed(t testing.TB, nodes ...*process) {
	t.Helper()
	for _, at := range nodes {
		expect(t, http.StatusNotFound, at, "GET", c.path, "")
		expect(t, http.StatusNotFound, at, "HEAD", c.path+"/events", "")
		expect(t, http.StatusNotFound, at, "DELETE", c.path, "")
		expect(t, http.StatusUnprocessableEntity, at, "POST", c.path+"/line-items", giftLine, "Cart-Token", c.Token)
		expect(t, http.StatusOK, at, "POST", c.path+"/line-items", oneTee, "Cart-Token", c.Token)
	}
}

// expectOpen fails the test unless anybody may follow the cart and set prices in it.
func (c guestCart) expectOpen(t testing.TB, nodes ...*process) {
	t.Helper()
	for _, at := range nodes {
		expect(t, http.StatusOK, at, "HEAD", c.path+"/events", "")
		expect(t, http.StatusOK, at, "POST", c.path+"/line-items", giftLine)
	}
}

// startWithoutDev starts a node in this process.
func startWithoutDev(t *testing.T, args ...string) *member {
	t.Helper()
	m := &member{logs: new(logs), key: rand.Text()}
	c := configured(t, append(args, "--listen", "127.0.0.1:0", "--admin-listen", "127.0.0.1:0", "--rate-limit", "0")...)
	var err error
	if m.Node, err = node.Start(t.Context(), c, slog.New(slog.NewJSONHandler(m.logs, nil))); err != nil {
		t.Fatal(err)
	}
	m.process = process{t: t, api: "http://" + m.Addr().String(), admin: "http://" + m.AdminAddr().String()}
	t.Cleanup(m.halt)
	return m
}

// publicRegion is five nodes without --dev, of which two own a cart.
type publicRegion struct {
	files           map[string]string // by their flags
	members         []*member
	nodes           []*process // the same
	clusterKey      string
	bearer, keyLine string // of a back end
}

func newPublicRegion(t *testing.T) *publicRegion {
	t.Helper()
	key, line := apikey(t, "--scope", "storefront")
	r := &publicRegion{clusterKey: gossip.GenerateKey().Text(), bearer: "Bearer " + key, keyLine: line}
	r.files = map[string]string{keyFileFlag: filetest.New(t, r.clusterKey), apiKeysFlag: filetest.New(t, line)}
	args := []string{
		"--cluster-key-file", r.files[keyFileFlag], "--gossip-listen", "127.0.0.1:0", "--link-listen", "127.0.0.1:0", "--replicas", "2",
		"--drain-time", "0s", "--api-keys-file", r.files[apiKeysFlag], "--log-requests", "all", "--otlp-endpoint", startCollector(t, "").URL,
	}
	for range 5 {
		m := startWithoutDev(t, append(args, "--data-dir", t.TempDir())...)
		r.members, r.nodes = append(r.members, m), append(r.nodes, &m.process)
		args = append(args, "--join", m.Region().Status().Self.GossipAddr)
	}
	awaitPlaced(t, r.members...)
	return r
}

func awaitPlaced(t *testing.T, members ...*member) {
	t.Helper()
	for _, m := range members {
		await(t, "the slots are placed", func() bool {
			z := m.debug()
			return z.Ready && z.Linked == len(members)-1 && z.Slots.Sites == len(members) &&
				!slices.ContainsFunc(z.Members, func(o status.Member) bool { return o.State != "active" })
		})
	}
}

// replace changes the file of a flag, and returns when all nodes have read it.
func (r *publicRegion) replace(t *testing.T, flag, content string) {
	t.Helper()
	filetest.Replace(t, r.files[flag], content)
	for _, m := range r.members {
		m.Reload()
	}
}

// TestSecurityInRegion: who gets in does not depend on which node is asked, nor on which one answers.
func TestSecurityInRegion(t *testing.T) {
	if testing.Short() {
		t.Skip("starts six nodes")
	}
	t.Parallel()
	r := newPublicRegion(t)
	t.Run("tickets", r.testTickets)
	t.Run("revoked key", r.testRevokedKey)
	t.Run("traceparent", r.testTraceparent)
	t.Run("erased cart", r.testErasedCart)
	t.Run("gift", r.testGift)
	t.Run("dev", r.testDev)
	t.Run("tickets in a rotation", r.testTicketsInRotation)
}

func (r *publicRegion) testTickets(t *testing.T) {
	c := newGuestCart(t, r.nodes[0])
	for _, maker := range r.nodes {
		c.expectTicket(t, http.StatusOK, c.ticket(t, maker), r.nodes...)
	}
	c.expectTicket(t, http.StatusNotFound, c.ticketFromBackup(t, time.Minute), r.nodes...)
}

func (r *publicRegion) testTicketsInRotation(t *testing.T) {
	c, fresh := newGuestCart(t, r.nodes[0]), gossip.GenerateKey().Text()
	r.replace(t, keyFileFlag, r.clusterKey+"\n"+fresh)
	before := c.ticket(t, r.nodes[0])
	r.replace(t, keyFileFlag, fresh+"\n"+r.clusterKey)
	after := c.ticket(t, r.nodes[0])
	c.expectTicket(t, http.StatusOK, before, r.nodes...)
	r.replace(t, keyFileFlag, fresh)
	c.expectTicket(t, http.StatusOK, after, r.nodes...)
	c.expectTicket(t, http.StatusNotFound, before, r.nodes...)
}

// The line of a key is removed, and a mistake is made in another.
func (r *publicRegion) testRevokedKey(t *testing.T) {
	key, line := apikey(t, "--scope", "admin")
	r.replace(t, apiKeysFlag, r.keyLine+line)
	c := newGuestCart(t, r.nodes[0])
	var revoked, good []io.Reader
	for _, at := range r.nodes {
		revoked, good = append(revoked, c.stream(t, at, "Bearer "+key)), append(good, c.stream(t, at, r.bearer))
	}
	r.replace(t, apiKeysFlag, "a mistake\n"+r.keyLine)
	const email = "ada@example.org"
	expect(t, http.StatusOK, r.nodes[0], "PATCH", c.path, `{"email":"`+email+`"}`, "Cart-Token", c.Token)
	shows := func(stream io.Reader) bool {
		lines := bufio.NewScanner(stream)
		for lines.Scan() {
			if strings.Contains(lines.Text(), email) {
				return true
			}
		}
		if err := lines.Err(); err != nil {
			t.Error(err)
		}
		return false
	}
	for i, at := range r.nodes {
		if toRevoked, toGood := shows(revoked[i]), shows(good[i]); toRevoked || !toGood {
			t.Errorf("node %d shows the change to the revoked key: %v, to the good one: %v", i, toRevoked, toGood)
		}
		expect(t, http.StatusUnauthorized, at, "GET", c.path, "", "Authorization", "Bearer "+key)
	}
}

// stream follows the cart, for a minute at most.
func (c guestCart) stream(t *testing.T, at *process, bearer string) io.Reader {
	t.Helper()
	expect(t, http.StatusOK, at, "HEAD", c.path+"/events", "", "Authorization", bearer)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	q, err := http.NewRequestWithContext(ctx, "GET", at.api+c.path+"/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("Authorization", bearer)
	response, err := http.DefaultClient.Do(q)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v", response, err)
	}
	t.Cleanup(func() { response.Body.Close() })
	return response.Body
}

// The log tells which trace a request became a part of.
func (r *publicRegion) testTraceparent(t *testing.T) {
	c := newGuestCart(t, r.nodes[0])
	shoppers, backEnds := strings.Repeat("a", 32), strings.Repeat("b", 32)
	for i, m := range r.members {
		name := fmt.Sprint("shopper-", i)
		expect(t, http.StatusOK, &m.process, "GET", c.path, "", "Cart-Token", c.Token, "Traceparent", "00-"+shoppers+"-b7ad6b7169203331-01", "X-Request-Id", name)
		expect(t, http.StatusOK, &m.process, "GET", c.path, "", "Authorization", r.bearer, "Traceparent", "00-"+backEnds+"-b7ad6b7169203331-01")
		await(t, "both are logged", func() bool {
			return strings.Contains(m.logs.String(), name) && strings.Contains(m.logs.String(), backEnds)
		})
	}
	for i, m := range r.members {
		if strings.Contains(m.logs.String(), shoppers) {
			t.Errorf("node %d has taken the trace of a shopper", i)
		}
	}
}

func (r *publicRegion) testErasedCart(t *testing.T) {
	erased, kept := newGuestCart(t, r.nodes[0]), newGuestCart(t, r.nodes[0])
	await(t, "the cart is erased", func() bool {
		a, err := r.nodes[0].call("DELETE", erased.path, "", "Cart-Token", erased.Token, "Cart-Context", erased.context)
		return err == nil && a.status == http.StatusNotFound
	})
	for _, at := range r.nodes {
		expect(t, http.StatusNotFound, at, "GET", erased.path, "", "Cart-Context", erased.context, "Cart-Token", erased.Token)
		expect(t, http.StatusNotFound, at, "POST", erased.path+"/line-items", oneTee, "Cart-Context", erased.context, "Authorization", r.bearer)
	}
	var strangers sync.WaitGroup // each waits for the cart
	for i, at := range r.nodes {
		for name, c := range map[string]guestCart{"an erased cart": erased, "another's cart": kept} {
			strangers.Go(func() {
				if a, err := at.call("GET", c.path, "", "Cart-Context", c.context); err != nil || a.status != http.StatusServiceUnavailable {
					t.Errorf("node %d tells a stranger %s from an unknown one: %d, %v", i, name, a.status, err)
				}
			})
		}
	}
	strangers.Wait()
}

func (r *publicRegion) testGift(t *testing.T) {
	c := newGuestCart(t, r.nodes[0])
	seen := c.context
	for _, at := range r.nodes {
		a := expect(t, http.StatusOK, at, "POST", c.path+"/line-items", giftLine, "Authorization", r.bearer, "Cart-Context", seen)
		line := c.path + "/line-items/" + a.cart.LineItems[0].ID
		shopper := []string{"Cart-Token", c.Token, "Cart-Context", a.header.Get("Cart-Context")}
		expect(t, http.StatusUnprocessableEntity, at, "PATCH", line, `{"quantity":500}`, shopper...)
		expect(t, http.StatusUnprocessableEntity, at, "PATCH", line, `{"quantity_delta":1}`, shopper...)
		expect(t, http.StatusUnprocessableEntity, at, "POST", c.path+"/line-items", `{"sku":"MUG"}`, shopper...)
		seen = expect(t, http.StatusOK, at, "PATCH", line, `{"quantity":1}`, shopper...).header.Get("Cart-Context")
	}
}

// Somebody joins a node with --dev, to look at something.
func (r *publicRegion) testDev(t *testing.T) {
	odd := startMember(t, r.clusterKey, r.members, "--data-dir", t.TempDir(), "--replicas", "2", "--drain-time", "0s")
	awaitPlaced(t, append(slices.Clone(r.members), odd)...)
	c := newGuestCart(t, &odd.process)
	c.expectClosed(t, r.nodes...)
	c.expectOpen(t, &odd.process)
	if !strings.Contains(odd.logs.String(), "only one of this node and a peer has --dev") {
		t.Errorf("it has answered for nobody, or does not warn:\n%s", odd.logs)
	}
}

// TestTicketsOfLoneNode: it signs with a key of its own, which outlasts it where it has a directory.
func TestTicketsOfLoneNode(t *testing.T) {
	t.Parallel()
	restart := func(t *testing.T, status int, meanwhile func(), args ...string) {
		t.Helper()
		m := startWithoutDev(t, args...)
		c := newGuestCart(t, &m.process)
		ticket := c.ticket(t, &m.process)
		c.expectTicket(t, http.StatusOK, ticket, &m.process)
		c.expectTicket(t, http.StatusNotFound, c.ticketFromBackup(t, time.Minute), &m.process)
		m.halt()
		meanwhile()
		m = startWithoutDev(t, args...)
		c.expectTicket(t, status, ticket, &m.process)
		c.expectTicket(t, http.StatusOK, c.ticket(t, &m.process), &m.process)
		m.halt()
	}
	t.Run("file", func(t *testing.T) {
		dir := t.TempDir()
		key := filepath.Join(dir, "cartd-tickets.key")
		restart(t, http.StatusOK, func() {}, "--data-dir", dir)
		restart(t, http.StatusNotFound, func() { filetest.Replace(t, key, "cut off") }, "--data-dir", dir)
		if info, err := os.Stat(key); err != nil || fileutil.OthersMayRead(info) {
			t.Errorf("others may read the key, or there is none: %v", err)
		}
	})
	t.Run("database", func(t *testing.T) {
		url := pgtest.New(t)
		restart(t, http.StatusNotFound, func() {}, "--database-url", url)
		restart(t, http.StatusOK, func() {}, "--database-url", url, "--data-dir", filepath.Join(t.TempDir(), "new"))
	})
}
