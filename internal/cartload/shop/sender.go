package shop

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"cartd/api/client"
	"cartd/internal/cartload/cartclient"
	"cartd/internal/cartload/driver"
	"cartd/internal/cartload/endpoint"
	"cartd/internal/cartload/result"
)

// visit holds the random choices for one request.
type visit struct {
	kind            int
	shopper, target int
	product, units  int
}

// sender is a worker with its own connections. It sends requests on behalf of any shopper.
type sender struct {
	*shop
	clients      []*driver.Client // indexed by target
	source       *rand.PCG
	random       *rand.Rand
	header       []driver.Field
	durabilities map[string]int64 // number of writes for each Cart-Durability response header
}

// senders returns n senders. The caller must close them.
func (s *shop) senders(n int, timeout time.Duration) []*sender {
	all := make([]*sender, n)
	for i := range all {
		source := rand.NewPCG(0, 0)
		all[i] = &sender{shop: s, source: source, random: rand.New(source), durabilities: make(map[string]int64)}
		for _, target := range s.targets {
			all[i].clients = append(all[i].clients, s.servers.Client(target, timeout))
		}
	}
	return all
}

func (s *sender) close() {
	for _, c := range s.clients {
		c.Close()
	}
}

// plan derives request n from the seed and n alone.
func (s *sender) plan(n uint64) visit {
	s.source.Seed(s.Seed, s.first+n)
	v := visit{kind: s.kinds.draw(s.random), shopper: s.shopperOdds.draw(s.random)}
	sh := &s.shoppers[v.shopper]
	v.product, v.units = sh.products[s.random.IntN(len(sh.products))], 1+s.random.IntN(3)
	v.target = sh.target
	if s.Roaming {
		v.target = s.drawTarget(s.random)
	}
	return v
}

// do sends request n.
func (s *sender) do(n uint64) driver.Outcome {
	v := s.plan(n)
	sh := &s.shoppers[v.shopper]
	cart := sh.cart.Load()
	if v.kind != result.Browse && cart.writes.Add(1) > int64(s.CartWrites) {
		outcome, _ := s.create(sh, v.target)
		return outcome
	}
	q := driver.Request{Method: http.MethodPost, Path: cart.path}
	switch v.kind {
	case result.Browse:
		q.Method = http.MethodGet
	case result.Add:
		q.Path += "/line-items"
		q.Body = "{" + s.line(v.product, v.units) + "}"
	case result.Set:
		q.Path += "/operations"
		q.Body = `{"operations":[{"type":"set",` + s.line(v.product, v.units) + `}]}`
	case result.Remove:
		q.Path += "/operations"
		q.Body = `{"operations":[{"type":"remove","sku":"` + sku(v.product) + `"}]}`
	case result.Clear:
		q.Method = http.MethodDelete
		q.Path += "/line-items"
	}
	s.begin(q.Body)
	s.add("Cart-Token", cart.token)
	s.add("Cart-Context", *cart.context.Load())
	if v.kind != result.Browse {
		s.add("Idempotency-Key", strconv.FormatUint(s.first+n, 10))
	}
	q.Header = s.header
	a, outcome, _ := s.send(v.kind, v.target, q)
	if context := a.Header.Get("Cart-Context"); context != "" && outcome.Problem == "" {
		cart.context.Store(&context)
	}
	return outcome
}

// begin resets s.header to the headers that every request has.
func (s *sender) begin(body string) {
	s.header = append(s.header[:0], s.servers.Fields...)
	if body != "" {
		s.add("Content-Type", "application/json")
	}
}

func (s *sender) add(name, value string) {
	if value != "" {
		s.header = append(s.header, driver.Field{Name: name, Value: value})
	}
}

// send sends a request once and classifies the response. If the request failed, detail explains why.
func (s *sender) send(kind, target int, q driver.Request) (a driver.Response, o driver.Outcome, detail string) {
	o.Kind, o.Target = kind, target
	a, err := s.clients[target].Do(q)
	if err != nil {
		o.Problem = cartclient.ErrorClass(err)
		return a, o, err.Error()
	}
	if a.Status >= 200 && a.Status <= 299 {
		if held := a.Header.Get("Cart-Durability"); held != "" {
			s.durabilities[held]++
		}
		return a, o, ""
	}
	name, detail := cartclient.ParseProblem(a.Header, a.Body)
	if kind == result.Remove && name == "line-item-not-found" {
		return a, o, "" // not a failure: the shopper had already removed the line
	}
	o.Problem = strings.TrimSpace(strconv.Itoa(a.Status) + " " + name)
	return a, o, detail
}

// create gives a shopper a new cart with one unit of each of its products.
func (s *sender) create(sh *shopper, target int) (driver.Outcome, error) {
	lines := make([]string, len(sh.products))
	for i, p := range sh.products {
		lines[i] = "{" + s.line(p, 1) + "}"
	}
	q := driver.Request{
		Method: http.MethodPost, Path: "/v1/carts",
		Body: `{"currency":"` + currency + `","line_items":[` + strings.Join(lines, ",") + `]}`,
	}
	s.begin(q.Body)
	q.Header = s.header
	a, outcome, detail := s.send(result.Create, target, q)
	if outcome.Problem != "" {
		return outcome, createError(s.targets[target], outcome.Problem, detail)
	}
	var created client.CreatedCart
	if err := json.Unmarshal(a.Body, &created); err != nil || created.ID == "" {
		outcome.Problem = "malformed answer"
		return outcome, fmt.Errorf("%s created a cart without an id: is it cartd?", s.targets[target])
	}
	cart := &activeCart{path: "/v1/carts/" + url.PathEscape(created.ID), token: created.Token}
	context := a.Header.Get("Cart-Context")
	cart.context.Store(&context)
	sh.cart.Store(cart)
	return outcome, nil
}

// createError explains why a target did not create a cart, and suggests a remedy if it knows one.
func createError(target, problem, detail string) error {
	if problem == "404" {
		return fmt.Errorf("%s returns 404 for /v1/carts: is this the address of cartd's API?", target)
	}
	err := endpoint.Advise(fmt.Errorf("%s cannot create a cart: %s", target, strings.TrimRight(problem+": "+detail, ".: ")))
	if problem == "connection" && strings.HasPrefix(target, "http:") {
		return fmt.Errorf("%w; if it serves TLS, use https://", err)
	}
	if endpoint.RejectsPrices(detail) {
		return fmt.Errorf("%w, or omit prices with --prices=false", err)
	}
	return err
}
