//go:build release

package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	api        = "http://127.0.0.1:8080/v1"
	controlURL = "http://127.0.0.1:4000/unsynced"

	// checkoutsPerCut is the number of checkouts that open before each power cut.
	checkoutsPerCut = 8
)

// freezeBackup stops a backup halfway, and makes sure that its partial file outlasts a power cut.
const freezeBackup = `sudo -u cartd bash -ec 'cd /var/lib/cartd-backups
	cartd backup --data-dir /var/lib/cartd manual.db &>/dev/null &
	until compgen -G ".*.part"; do kill -0 $!; done
	kill -STOP $!
	sync .*.part .'`

func cutPowerRepeatedly(m *machine) {
	m.installPackage()
	if *unsynced != "" {
		m.run("sudo install cartd-unsynced /usr/bin/cartd")
	}
	m.openShop()
	m.follow("one-server.md", "Back up", "systemctl")
	m.run("sudo systemctl disable --now cartd-backup.timer; touch unsynced; sync")

	s := &shoppers{m: m}
	for _, event := range []string{"add", "checkout", "payment", "sale"} {
		s.shopUntilPowerCut(event)
	}
	m.run(freezeBackup)
	s.shopUntilPowerCut("add")
	m.run("sudo ls -A /var/lib/cartd-backups", ".part")
	if left := m.run("sudo systemctl start cartd-backup; sudo ls -A /var/lib/cartd-backups"); strings.Contains(left, ".part") {
		m.t.Errorf("the next backup has left:\n%s", left)
	}

	kept := int64(strings.Count(m.run("cat unsynced"), "\n"))
	m.t.Logf("the file without fsync has kept %d of %d lines", kept, s.controls.Load())
	if kept >= s.controls.Load() {
		m.t.Error("the power cuts lost no unsynced write, so they prove nothing")
	}
	s.awaitOrders()
}

// shoppers sends traffic, and remembers each acknowledgment.
type shoppers struct {
	m        *machine
	requests atomic.Int64
	controls atomic.Int64 // lines that the back end has written without fsync

	mu        sync.Mutex
	visits    []*visit
	checkouts int    // since the last boot
	cutAfter  string // the event whose acknowledgment cuts the power
	isCut     bool
}

// visit is the acknowledged state of one shopper.
type visit struct {
	cart, token, context string
	quantity             int
	checkout             string
	paying, sold         bool
}

// reply has the fields that the test needs from any response.
type reply struct {
	ID, Token, State, Status string
	Quantity                 int `json:"total_quantity"`
}

var errRejected = errors.New("rejected")

// shopUntilPowerCut cuts the power right after an event is acknowledged, boots the machine, and checks all visits so far.
func (s *shoppers) shopUntilPowerCut(event string) {
	t := s.m.t
	s.checkouts, s.cutAfter, s.isCut = 0, event, false
	var running sync.WaitGroup
	for _, shop := range []func(*http.Client, *visit) error{s.addItems, s.addItems, s.payAndReturn, s.payAndLeave} {
		running.Go(func() {
			err := s.repeat(shop)
			s.mu.Lock()
			defer s.mu.Unlock()
			if !s.isCut || errors.Is(err, errRejected) {
				t.Errorf("before the power cut: %v", err)
				s.cutLocked()
			}
		})
	}
	running.Wait()
	s.m.bootAgain()
	client := s.client()
	for _, v := range s.visits {
		if err := s.verify(client, v); err != nil {
			t.Errorf("an acknowledged write is lost: %v", err)
		}
	}
	if t.Failed() {
		t.FailNow()
	}
	t.Logf("power cut after %s: all %d carts are intact", event, len(s.visits))
}

// repeat shops with one new cart after another, until a request fails.
func (s *shoppers) repeat(shop func(*http.Client, *visit) error) error {
	client := s.client()
	for {
		v := &visit{quantity: 1}
		cart, err := s.send(client, v, "POST", api+"/carts", `{"currency":"EUR","line_items":[{"sku":"MUG"}]}`)
		if err != nil {
			return err
		}
		v.cart, v.token = api+"/carts/"+cart.ID, cart.Token
		s.mu.Lock()
		s.visits = append(s.visits, v)
		s.mu.Unlock()
		if err := shop(client, v); err != nil {
			return err
		}
	}
}

func (s *shoppers) acknowledged(event string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if event == "checkout" {
		s.checkouts++
	}
	if event == s.cutAfter && s.checkouts >= checkoutsPerCut {
		s.cutLocked()
	}
}

func (s *shoppers) cutLocked() {
	s.isCut = true
	s.m.cutPower()
}

func (s *shoppers) addItems(client *http.Client, v *visit) error {
	for range 20 {
		if _, err := s.send(client, v, "POST", controlURL, ""); err != nil {
			return err
		}
		s.controls.Add(1)
		if _, err := s.send(client, v, "POST", v.cart+"/line-items", `{"sku":"MUG"}`); err != nil {
			return err
		}
		v.quantity++
		s.acknowledged("add")
	}
	return nil
}

// payAndLeave starts a payment, which the node must then complete by itself.
func (s *shoppers) payAndLeave(client *http.Client, v *visit) error {
	checkout, err := s.send(client, v, "POST", v.cart+"/checkout", `{"expected_total":{"amount":1400,"currency":"EUR"}}`)
	if err != nil {
		return err
	}
	v.checkout = checkout.ID
	s.acknowledged("checkout")
	if _, err := s.send(client, v, "POST", api+"/checkouts/"+v.checkout+"/pay", "{}"); err != nil {
		return err
	}
	v.paying = true
	s.acknowledged("payment")
	return nil
}

func (s *shoppers) payAndReturn(client *http.Client, v *visit) error {
	if err := s.payAndLeave(client, v); err != nil {
		return err
	}
	outcome, err := s.send(client, v, "POST", api+"/checkouts/"+v.checkout+"/settle", "")
	if err != nil {
		return err
	}
	if outcome.Status != "completed" {
		return fmt.Errorf("%w: a paid checkout is %s", errRejected, outcome.Status)
	}
	v.sold = true
	s.acknowledged("sale")
	return nil
}

func (s *shoppers) verify(client *http.Client, v *visit) error {
	v.context = "" // a read with a context would wait for a lost write
	cart, err := s.send(client, v, "GET", v.cart, "")
	if err != nil {
		return err
	}
	if v.checkout == "" {
		if cart.Quantity != v.quantity && cart.Quantity != v.quantity+1 { // one add may have been in flight
			return fmt.Errorf("%s has %d items, want %d", v.cart, cart.Quantity, v.quantity)
		}
		return nil
	}
	checkout, err := s.send(client, v, "GET", api+"/checkouts/"+v.checkout, "")
	if err == nil && v.sold && checkout.State != "completed" {
		return fmt.Errorf("the sold checkout %s is %s", v.checkout, checkout.State)
	}
	return err
}

// awaitOrders waits until the back end has an order for every acknowledged payment.
func (s *shoppers) awaitOrders() {
	var paid []string
	writes := 0
	for _, v := range s.visits {
		writes += v.quantity
		if v.paying {
			paid = append(paid, v.checkout)
		}
	}
	s.m.await("! printf '%s\\n' " + strings.Join(paid, " ") + " | grep -vxFf orders && test -s orders")
	s.m.run("test ! -e refunds")
	s.m.await("cartd status")
	s.m.t.Logf("%d cart writes have survived, and %d payments have become orders", writes, len(paid))
}

// client returns a client whose connections start inside the machine.
func (s *shoppers) client() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: s.m.ssh.DialContext}, Timeout: stepTimeout}
}

func (s *shoppers) send(client *http.Client, v *visit, method, url, body string) (r reply, _ error) {
	request, err := http.NewRequestWithContext(s.m.t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		return r, err
	}
	for name, value := range map[string]string{
		"Content-Type": "application/json", "Cart-Token": v.token, "Cart-Context": v.context,
		"X-Forwarded-For": fmt.Sprint("192.0.2.", s.requests.Add(1)%256), // as the proxy would, for many shoppers
	} {
		if value != "" {
			request.Header.Set(name, value)
		}
	}
	response, err := client.Do(request)
	if err != nil {
		return r, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return r, fmt.Errorf("%s %s: %w with %d %s", method, url, errRejected, response.StatusCode, content)
	}
	if err != nil || len(content) == 0 {
		return r, err
	}
	v.context = response.Header.Get("Cart-Context")
	err = json.Unmarshal(content, &r)
	return r, err
}
