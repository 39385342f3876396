package fakecart

import (
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"cartd/api"
)

// lines are the units of a cart, by SKU.
type lines map[string]int

func (l lines) cart(id string) api.Cart {
	c := api.Cart{ID: id}
	for _, sku := range slices.Sorted(maps.Keys(l)) {
		c.LineItems = append(c.LineItems, api.LineItem{ID: sku, SKU: sku, Quantity: l[sku]})
		c.TotalQuantity += int64(l[sku])
	}
	return c
}

type operation struct {
	Type, SKU string
	Quantity  int
}

// after returns the lines that operations leave.
func (l lines) after(operations []operation) lines {
	l = maps.Clone(l)
	for _, o := range operations {
		switch o.Type {
		case "add":
			l[o.SKU] += o.Quantity
		case "set":
			l[o.SKU] = o.Quantity
		case "remove":
			delete(l, o.SKU)
		case "clear":
			clear(l)
		}
	}
	return l
}

// create makes an empty cart, whatever the request asks for.
func (s *Server) create(*http.Request, []byte) (int, any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.carts == nil {
		s.carts = make(map[string]lines)
	}
	id := strconv.Itoa(len(s.carts))
	s.carts[id] = lines{}
	return http.StatusCreated, api.CreatedCart{ID: id, Token: "token"}
}

// command reads or changes a cart. The answer is right even if the write is damaged, as with a server that fails to store it.
func (s *Server) command(r *http.Request, body []byte) (int, any) {
	id, what, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/v1/carts/"), "/")
	operations, err := parse(r.Method, what, body)
	if err != nil {
		return problem(http.StatusBadRequest, "malformed-request")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.carts[id]
	if before == nil {
		return problem(http.StatusNotFound, "cart-not-found")
	}
	s.carts[id] = before.after(operations)
	shown := s.carts[id].cart(id)
	if s.damaged == 0 && s.Requests() > s.After && len(operations) == 1 {
		s.carts[id] = before.after(s.Damage.instead(operations[0]))
		off := int(s.carts[id].cart(id).TotalQuantity - shown.TotalQuantity)
		s.damaged = max(off, -off)
	}
	if what == "operations" {
		return http.StatusOK, api.OperationResults{Cart: shown}
	}
	return http.StatusOK, shown
}

// instead returns what is kept of an operation.
func (d Damage) instead(o operation) []operation {
	switch removes := o.Type == "remove" || o.Type == "clear"; {
	case d == Lost && !removes, d == Undone && removes:
		return nil
	case d == Doubled:
		return []operation{o, o}
	}
	return []operation{o}
}

func parse(method, what string, body []byte) ([]operation, error) {
	switch sku, ofLine := strings.CutPrefix(what, "line-items/"); {
	case method == http.MethodGet:
		return nil, nil
	case ofLine:
		return []operation{{Type: "remove", SKU: sku}}, nil
	case method == http.MethodDelete:
		return []operation{{Type: "clear"}}, nil
	case what == "operations":
		var batch struct{ Operations []operation }
		err := json.Unmarshal(body, &batch)
		return batch.Operations, err
	}
	add := operation{Type: "add"}
	err := json.Unmarshal(body, &add)
	return []operation{add}, err
}
