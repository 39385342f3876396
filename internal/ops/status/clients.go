package status

import "time"

// SharedAddress is the client address whose limits many shoppers most recently seemed to share.
type SharedAddress struct {
	Address string    `json:"address"`
	Seen    time.Time `json:"seen"`
}

// sharedAddress is OK, because any client can cause it, and so that it does not block the rolling restart that fixes it.
func (all *findings) sharedAddress(doc *Document) {
	if s := doc.SharedAddress; s != nil {
		all.add(OK, "clients", "many shoppers seemed to share the limits of %s, %s ago; if it is your proxy, see --trusted-proxy",
			s.Address, doc.age(s.Seen))
	}
}
