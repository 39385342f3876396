package shop

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
)

const (
	// cartLifetime is the longest lifetime that browsers allow. cartd decides when a cart expires.
	cartLifetime = 400 * 24 * time.Hour
	// contextLifetime must be longer than the replication delay.
	contextLifetime = 10 * time.Minute
	// maxContext keeps a context's cookie below the 4 KiB that browsers store.
	maxContext = 3000
	// maxGuests limits the work that one request's cookies can cause. Further carts are left for a later request.
	maxGuests = 16
	// maxCheckouts is how many of a guest's checkouts are remembered. Any of them may be the one that completes.
	maxCheckouts = 4
	// customerCart replaces the cart ID in the name of the cookie that holds a customer's context.
	customerCart = "customer"
)

// A guest is the contents of a guest cart's cookie.
type guest struct {
	name     string // of the cookie
	id       string
	currency string
	// displaced marks the browser's first cart if a later cart from the same form replaces it.
	displaced bool

	Token string `json:"token"`
	// Origin identifies the command that created the cart. It is the same for a form that was submitted twice.
	Origin string `json:"origin"`
	// Progress counts the commands that succeeded in the request that created the cart.
	Progress int `json:"progress,omitempty"`
	// Whole lists the latest checkouts that cover all lines of the cart.
	Whole []string `json:"whole,omitempty"`
	// Undecided lists the latest checkouts that may have been completed since the storefront last checked them.
	Undecided []string `json:"undecided,omitempty"`
	// Linked marks a cart that has opened a reminder link. It stays in use after a purchase, or the link would work again.
	Linked bool `json:"linked,omitempty"`
	// Sold marks a cart that is still in use after a confirmed or possible sale. Its checkouts stay readable after a merge.
	Sold bool `json:"sold,omitempty"`
	// Bought marks a cart that was retired after a purchase. Its cookie only gives access to its checkouts.
	Bought bool `json:"bought,omitempty"`
}

// hasCheckouts reports whether the shopper may need the cart to pay for a checkout, or to read an order.
func (g guest) hasCheckouts() bool { return len(g.Whole) > 0 || len(g.Undecided) > 0 || g.Sold }

// cookies reads and writes the cookies that connect a browser to its carts. They are not signed, because cartd checks each token.
//
// Each guest cart has a cookie of its own, NAME_CURRENCY_ID, so that no response can overwrite a cart that a concurrent request has
// created. Its context is in NAME_CURRENCY_ID_context: each write changes the context, and a slow response must not bring back a
// cart that the browser has since left.
type cookies struct {
	request  *http.Request
	response http.Header
	template http.Cookie
	currency string
}

func newCookies(w http.ResponseWriter, r *http.Request, given http.Cookie, currency string) cookies {
	template := http.Cookie{
		Name: given.Name, Path: given.Path, Domain: given.Domain, Secure: given.Secure, SameSite: given.SameSite, HttpOnly: true,
	}
	if given.Secure && given.Path == "/" && given.Domain == "" {
		template.Name = "__Host-" + strings.TrimPrefix(given.Name, "__Host-")
	}
	return cookies{request: r, response: w.Header(), template: template, currency: currency}
}

// checkTemplate returns an error if net/http would drop the cookies or one of their attributes, which it does without an error.
func (c cookies) checkTemplate() error {
	if err := c.template.Valid(); err != nil {
		return fmt.Errorf("shop: cannot give the guest a cart; correct Storefront.Cookie: %w", err)
	}
	return nil
}

var (
	// cookieSuffix matches the rest of a cookie's name, after the template's. Its groups are the currency, the cart and the kind.
	cookieSuffix = regexp.MustCompile(`^_([A-Z]{3})_([\w-]{22}|` + customerCart + `)(_context)?$`)
	// word matches IDs, tokens and contexts.
	word = regexp.MustCompile(`^[\w-]+$`)
)

// name returns the name of a cart's cookie.
func (c cookies) name(cartID string) string { return c.template.Name + "_" + c.currency + "_" + cartID }

// parseName returns the submatches of cookieSuffix, or nil if the cookie is not the storefront's.
func (c cookies) parseName(name string) []string {
	suffix, ok := strings.CutPrefix(name, c.template.Name)
	if !ok {
		return nil
	}
	return cookieSuffix.FindStringSubmatch(suffix)
}

// all returns the storefront's cookies of every currency, as the browser will have them after the response. Browsers send older
// cookies first, but Chromium counts a cookie as new when its value changes.
func (c cookies) all() []*http.Cookie {
	all := c.request.Cookies()
	for _, line := range c.response["Set-Cookie"] {
		set, err := http.ParseSetCookie(line)
		if err != nil {
			continue
		}
		i := slices.IndexFunc(all, func(sent *http.Cookie) bool { return sent.Name == set.Name })
		if i < 0 {
			all = append(all, set)
		} else {
			all[i] = set
		}
	}

	// A name can be sent twice after the shop has changed the path or the domain. One cart must not count as two.
	seen := make(map[string]bool)
	return slices.DeleteFunc(all, func(cookie *http.Cookie) bool {
		isRepeat := seen[cookie.Name]
		seen[cookie.Name] = true
		return isRepeat || cookie.MaxAge < 0 || c.parseName(cookie.Name) == nil
	})
}

// set sets a cookie, in place of any that the response already has under that name. A negative lifetime deletes it.
func (c cookies) set(name, value string, lifetime time.Duration) {
	cookie := c.template
	cookie.Name, cookie.Value, cookie.MaxAge = name, value, int(lifetime.Seconds())

	lines := c.response["Set-Cookie"]
	i := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, name+"=") })
	if i < 0 {
		c.response.Add("Set-Cookie", cookie.String())
	} else {
		lines[i] = cookie.String()
	}
}

// deleteIf deletes the cookies whose names match.
func (c cookies) deleteIf(matches func(name string) bool) {
	for _, cookie := range c.all() {
		if matches(cookie.Name) {
			c.set(cookie.Name, "", -time.Second)
		}
	}
}

// guests returns the valid guest carts of every currency, including bought ones, oldest first.
func (c cookies) guests() []guest {
	var guests []guest
	for _, cookie := range c.all() {
		parts := c.parseName(cookie.Name)
		g := guest{name: cookie.Name, currency: parts[1], id: parts[2]}
		isCart := parts[3] == "" && g.id != customerCart
		if !isCart || !decode(cookie.Value, &g) || !word.MatchString(g.Token) {
			continue
		}
		g.Whole, g.Undecided = latestIDs(g.Whole), latestIDs(g.Undecided)
		guests = append(guests, g)
	}
	return guests
}

// activeGuests returns the carts of this currency that are in use. All but the first were created concurrently with it.
//
// Only checkouts change a cookie after its first response, and with that its place in Chromium. So carts with checkouts come first,
// in an order of their own, and all requests agree on the first cart.
func (c cookies) activeGuests() []guest {
	active := slices.DeleteFunc(c.guests(), func(g guest) bool { return g.Bought || g.currency != c.currency })
	slices.SortStableFunc(active, func(a, b guest) int {
		switch {
		case a.hasCheckouts() && b.hasCheckouts():
			return strings.Compare(a.id, b.id)
		case a.hasCheckouts():
			return -1
		case b.hasCheckouts():
			return 1
		}
		return 0
	})
	return active[:min(len(active), maxGuests)]
}

// guest returns the cookie of a cart, which may have been bought.
func (c cookies) guest(cartID string) (guest, bool) {
	guests := c.guests()
	i := slices.IndexFunc(guests, func(g guest) bool { return g.id == cartID && g.currency == c.currency })
	if i < 0 {
		return guest{}, false
	}
	return guests[i], true
}

func (c cookies) save(g guest) { c.set(c.name(g.id), encode(g), cartLifetime) }

// forget deletes a cart's cookie and its context.
func (c cookies) forget(g guest) {
	c.deleteIf(func(name string) bool { return strings.HasPrefix(name, g.name) })
}

// retire marks a cart as bought, and deletes the cookie of the previous bought cart.
func (c cookies) retire(g guest) {
	for _, earlier := range c.guests() {
		if earlier.Bought && earlier.currency == c.currency {
			c.forget(earlier)
		}
	}
	c.save(guest{id: g.id, Token: g.Token, Bought: true})
}

// context returns the context of this browser's last write to a cart, or "" if its cookie has expired.
func (c cookies) context(cartID string) string {
	for _, cookie := range c.all() {
		if cookie.Name == c.name(cartID)+"_context" && word.MatchString(cookie.Value) {
			return cookie.Value
		}
	}
	return ""
}

// saveContext remembers the context of a write, so that the next page shows that write whichever node it reads from.
func (c cookies) saveContext(cartID, context string) {
	if context != "" && len(context) <= maxContext {
		c.set(c.name(cartID)+"_context", context, contextLifetime)
	}
}

// latestIDs returns the last valid IDs of checkouts in a list, up to maxCheckouts.
func latestIDs(ids []string) []string {
	ids = slices.DeleteFunc(ids, func(id string) bool { return !word.MatchString(id) })
	return ids[max(0, len(ids)-maxCheckouts):]
}

// encode returns v as text that needs no escaping in a cookie, a URL or HTML.
func encode(v any) string {
	content, _ := json.Marshal(v) // the callers' types have only strings, numbers and collections of them
	return base64.RawURLEncoding.EncodeToString(content)
}

// decode reverses encode, and reports whether text was valid.
func decode(text string, v any) bool {
	content, err := base64.RawURLEncoding.DecodeString(text)
	return err == nil && json.Unmarshal(content, v) == nil
}
