package api

import (
	"net/http"
	"strings"

	"cartd/cart/rules"
)

var (
	returnMinimal = []string{"return=minimal"}
	varyPrefer    = []string{"Prefer"}
)

// readView loads the cart after a write into c.view. If the client prefers a minimal response and can apply one to its
// copy, the view contains only the changed lines. seen is the client's context, or nil. before is the state before the
// write, or nil if it is unknown.
func (s *Server) readView(
	c *scratch, w http.ResponseWriter, r *http.Request, id rules.ID, before, after *rules.State, seen *rules.Context,
) {
	if !prefersMinimal(r.Header["Prefer"]) {
		c.view.Read(id, after, s.service.Limits())
		return
	}
	h := w.Header()
	vary(h, varyPrefer)
	s.service.ReadChange(&c.view, id, before, after, seen)
	if c.view.Partial {
		h["Preference-Applied"] = returnMinimal
	}
}

// prefersMinimal reports whether the first "return" preference in the Prefer headers is "minimal". [RFC 7240, 2 and
// 4.2]
func prefersMinimal(headers []string) bool {
	for _, list := range headers {
		for list != "" {
			var preference string
			preference, list = cutMember(list)
			preference, _, _ = strings.Cut(preference, ";")
			if name, value, _ := strings.Cut(preference, "="); strings.EqualFold(strings.TrimSpace(name), "return") {
				return strings.EqualFold(strings.Trim(value, " \t\""), "minimal")
			}
		}
	}
	return false
}

// cutMember splits a header list at the first comma outside a quoted string. [RFC 9110, 5.6]
func cutMember(list string) (first, rest string) {
	quoted := false
	for i := 0; i < len(list); i++ {
		switch c := list[i]; {
		case c == '"':
			quoted = !quoted
		case c == '\\' && quoted:
			i++
		case c == ',' && !quoted:
			return list[:i], list[i+1:]
		}
	}
	return list, ""
}
