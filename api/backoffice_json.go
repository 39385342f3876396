package api

import (
	"strconv"

	"cartd/cart"
	"cartd/cart/rules"
	"cartd/cart/store"
)

func (s *Server) appendListed(b []byte, c store.Listed) []byte {
	return s.appendFound(b, cart.Found{ID: c.ID, State: c.State, Stage: s.service.StageOf(c.State)})
}

// appendFound appends the JSON of a stored cart, which may be active, merged or expired.
func (s *Server) appendFound(b []byte, c cart.Found) []byte {
	var v rules.View
	v.Read(c.ID, c.State, s.service.Limits())
	b = appendCartFields(append(b, '{'), &v, nil, c.Stage)
	if into, ok := rules.MergedInto(c.State); ok {
		b = appendID(append(b, `,"merged_into":`...), into)
	}
	return append(b, '}')
}

func appendExplainedLine(b []byte, l rules.ExplainedLine) []byte {
	b = appendID(append(b, `{"id":`...), l.ID)
	b = appendString(append(b, `,"sku":`...), l.SKU)
	b = strconv.AppendInt(append(b, `,"quantity":`...), l.Quantity, 10)
	b = appendString(append(b, `,"sentence":`...), l.Sentence)
	b = appendList(append(b, `,"entries":`...), l.Entries, appendExplainedEntry)
	return append(b, '}')
}

func appendExplainedEntry(b []byte, e rules.ExplainedEntry) []byte {
	kind := "add"
	if e.Set {
		kind = "set"
	}
	b = appendString(append(b, `{"kind":`...), kind)
	b = strconv.AppendInt(append(b, `,"quantity":`...), e.Quantity, 10)
	b = appendTimeOrNull(append(b, `,"at":`...), e.At)
	b = strconv.AppendBool(append(b, `,"counts":`...), e.WhyNot == "")
	b = appendNonEmpty(append(b, `,"why_not":`...), e.WhyNot)
	b = appendID(append(b, `,"from_cart":`...), e.From)
	return append(b, '}')
}
