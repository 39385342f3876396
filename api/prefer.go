package api

import (
	"net/http"
	"strings"

	"cartd/cart"
)

var (
	returnMinimal = []string{"return=minimal"}
	varyPrefer    = []string{"Prefer"}
)

// show makes the view that of a cart after a change: of the changed lines alone, where the client prefers that and can go on
// from them. seen is its context, or nil; before is nil where what has changed is not known.
func (s *Server) readView(c *scratch, w http.ResponseWriter, r *http.Request, id cart.ID, before, after *cart.State, seen *cart.Context) {
	if !prefersMinimal(r.Header["Prefer"]) {
		c.view.Read(id, after, s.service.Limits())
		return
	}
	h := w.Header()
	vary(h, varyPrefer)
	if s.service.ReadChange(&c.view, id, before, after, seen); c.view.Partial {
		h["Preference-Applied"] = returnMinimal
	}
}

// prefersMinimal reports whether the first preference named return is for minimal. [RFC 7240, 2 and 4.2]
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

// cutMember cuts a list at the first comma that is not within quotes. [RFC 9110, 5.6]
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
