package api

import (
	"net/http"
	"slices"
	"strings"

	"cartd/cart/store"
)

// twoZones is the part of a Cart-Durability header that names zones. A response has it only if the request does, because
// clients that do not know it may parse the header strictly.
const twoZones = "zones=2"

var (
	durabilityDatabase = []string{"database"}
	durabilityPeers    = [...][]string{1: {"peers=1"}, 2: {"peers=2"}, 3: {"peers=3"}, 4: {"peers=4"}}
)

// durabilityOf returns the durability that a write must reach: the value of Cart-Durability, or else the node's
// default.
func (s *Server) durabilityOf(r *http.Request) (store.Durability, error) {
	value, ok, err := singleHeader(r, "Cart-Durability")
	if !ok {
		return s.service.EffectiveDurability(s.durability), err
	}
	want, err := store.ParseDurability(value)
	if err != nil {
		return want, &problem{kind: malformedRequest, detail: "invalid Cart-Durability header: " + err.Error()}
	}
	return want, nil
}

// namesZones reports whether r is a write that asks for two zones.
func namesZones(r *http.Request) bool {
	values := r.Header["Cart-Durability"]
	return len(values) > 0 && !isRead(r) && strings.Contains(values[0], twoZones)
}

// durabilityHeader returns the Cart-Durability header for the durability that the successful write r reached. It returns nil
// for the zero value, which means that nothing was written.
func durabilityHeader(r *http.Request, reached store.Reached) []string {
	switch {
	case reached == store.Reached{}:
		return nil
	case namesZones(r):
		parts := strings.Split(reached.String(), "; ")
		return []string{strings.Join(slices.Insert(parts, 1, twoZones), "; ")}
	case reached.Regions == 0 && reached.Database:
		return durabilityDatabase
	case reached.Regions == 0 && reached.Holders < len(durabilityPeers):
		return durabilityPeers[reached.Holders]
	}
	return []string{reached.String()}
}

// hideZones removes the zones from the Cart-Durability header of an owner's response.
func hideZones(h http.Header) {
	if reached := h.Get("Cart-Durability"); reached != "" {
		h.Set("Cart-Durability", strings.Replace(reached, "; "+twoZones, "", 1))
	}
}
