package api

import (
	"net/http"
	"slices"
	"strconv"

	"cartd/cart/hold"
	"cartd/cart/rules"
)

// getHoldUsage returns how much of a key is sold and pending.
func (s *Server) getHoldUsage(w http.ResponseWriter, r *http.Request) {
	q := parseQuery(r, "key")
	key := q.Get("key")
	if violation := rules.IdentifierViolation(key, hold.MaxKey); violation != "" {
		q.fieldErrors.Add("/key", "the parameter key "+violation)
	}
	err := q.finish()
	if err == nil && s.checkouts == nil {
		err = errNoLedger
	}
	var usage hold.Usage
	if err == nil {
		ctx, cancel := s.deadline(r)
		defer cancel()
		usage, err = s.checkouts.HoldUsage(ctx, key)
	}
	if err != nil {
		s.fail(w, r, err)
		return
	}
	b := appendString([]byte(`{"key":`), key)
	b = strconv.AppendInt(append(b, `,"sold":`...), usage.Sold, 10)
	b = strconv.AppendInt(append(b, `,"pending":`...), usage.Pending, 10)
	writeJSON(w, r, http.StatusOK, append(b, '}'))
}

// hold parses a HoldInput object. Package checkout checks whatever depends on the cart.
func (p *parser) hold() (h hold.Hold) {
	var present []string
	ok := p.Fields([]string{"key", "quantity", "limit", "discount_code", "line_item_id"}, func(name string) {
		present = append(present, name)
		switch name {
		case "key":
			h.Key = p.Text()
			if violation := rules.IdentifierViolation(h.Key, hold.MaxKey); violation != "" {
				p.Invalid("the key %s", violation)
			}
		case "quantity":
			h.Quantity = p.holdAmount(name)
		case "limit":
			h.Limit = p.holdAmount(name)
		case "discount_code":
			h.DiscountCode = p.Text()
		default:
			h.Line = p.lineID()
		}
	})
	for _, name := range []string{"key", "quantity", "limit"} {
		if ok && !slices.Contains(present, name) {
			p.InvalidMember(name, "the field "+name+" is required")
		}
	}
	return h
}

func (p *parser) holdAmount(name string) int64 {
	n := p.Integer()
	if n < 0 || n > hold.MaxAmount {
		p.Invalid("the field %s must be between 0 and %d", name, int64(hold.MaxAmount))
	}
	return n
}

func appendHold(b []byte, h hold.Hold) []byte {
	b = appendNonEmpty(append(b, `{"key":`...), h.Key)
	b = strconv.AppendInt(append(b, `,"quantity":`...), h.Quantity, 10)
	b = strconv.AppendInt(append(b, `,"limit":`...), h.Limit, 10)
	return append(appendSubject(b, h.DiscountCode, h.Line), '}')
}

// appendShortage appends the members that describe a hold that does not fit. available may be nil.
func appendShortage(b []byte, available *int64, paymentsPending bool) []byte {
	if available != nil {
		b = strconv.AppendInt(append(b, `,"available":`...), *available, 10)
	}
	return strconv.AppendBool(append(b, `,"payments_pending":`...), paymentsPending)
}
