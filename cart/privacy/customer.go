package privacy

import (
	"slices"
	"sync"
	"time"

	"cartd/cart/rules"
	"cartd/cart/rules/handoff"
	"cartd/cart/store"
	"cartd/crdt"
)

// Account holds the facts about one customer id.
type Account struct {
	Customer  string
	Carts     []store.Listed // its own carts, and the stored carts that were merged into them; outlines suffice
	Merges    []Merge        // from and into the id, as the ledger has them
	Checkouts []Checkout     // of the id, and of the carts that were merged into its carts
}

// Guests returns the carts that were merged into the account's carts, including purged ones, and the times of those merges.
func (a *Account) Guests() map[rules.ID]time.Time {
	guests := make(map[rules.ID]time.Time)
	for _, c := range a.ownCarts() {
		for _, id := range rules.Guests(c.State, time.Time{}) {
			guests[id], _ = rules.LoginTime(c.State, id)
		}
	}
	return guests
}

func (a *Account) ownCarts() []store.Listed {
	return filter(a.Carts, func(c store.Listed) bool {
		customer, _ := rules.CustomerOf(c.State)
		return customer == a.Customer
	})
}

// mergesInCarts returns the merges into the account that its carts reveal. Releases up to 0.3.0 recorded no others.
func (a *Account) mergesInCarts() (merges []Merge) {
	guests := a.Guests()
	add := func(from string, cart rules.ID) {
		if at, merged := guests[cart]; merged && from != a.Customer {
			merges = append(merges, Merge{From: from, Into: a.Customer, At: at})
		}
	}
	for _, c := range a.Carts {
		if from, ok := rules.CustomerOf(c.State); ok {
			add(from, c.ID)
		}
	}
	for _, c := range a.Checkouts {
		if c.OnCustomerCart {
			add(c.Customer, c.Cart)
		}
	}
	return merges
}

// CustomerHistory decides which data belongs to the customer with one id, the subject.
//
// The data of an id follows that id's next merge. An id is reused if it shows activity after its last merge, or was merged
// into several customers. It may then stand for several people, so its data after the last merge is uncertain, and so is
// everything if it is the subject, except the cart that it uses now.
type CustomerHistory struct {
	subject  string
	now      rules.Moment
	accounts []*Account

	// Derived by Add.
	byCustomer map[string]*Account
	stored     map[rules.ID]store.Listed
	ofCart     map[rules.ID][]Checkout
	from, into map[string][]Merge // by the id on that side; those in from are sorted by time
	recorded   map[rules.ID]bool  // the ids of the ledger's merges
	reused     map[string]bool
	logins     map[rules.ID]entrance

	allExclusive func() bool // reports whether every account is exclusive; computed on the first call after Add
}

// entrance is the merge of a cart into the cart of a customer id.
type entrance struct {
	customer string
	at       time.Time
}

// NewCustomerHistory returns an empty history. The caller must add each account that [CustomerHistory.Missing] names.
func NewCustomerHistory(subject string, now rules.Moment) *CustomerHistory {
	return &CustomerHistory{
		subject: subject, now: now, from: make(map[string][]Merge), into: make(map[string][]Merge),
		byCustomer: make(map[string]*Account), stored: make(map[rules.ID]store.Listed), ofCart: make(map[rules.ID][]Checkout),
		recorded: make(map[rules.ID]bool), reused: make(map[string]bool), logins: make(map[rules.ID]entrance),
	}
}

// Missing returns an id whose data may be the subject's and that has not been added, or false if there is none.
func (h *CustomerHistory) Missing() (customer string, ok bool) {
	if len(h.accounts) == 0 {
		return h.subject, true
	}
	for _, a := range h.accounts {
		for _, m := range h.into[a.Customer] {
			if h.byCustomer[m.From] == nil && h.follow(m.Into, m.At) != Other {
				return m.From, true
			}
		}
	}
	return "", false
}

// Add adds the facts about an id.
func (h *CustomerHistory) Add(a *Account) {
	h.accounts = append(h.accounts, a)
	h.byCustomer[a.Customer] = a
	for _, c := range a.Carts {
		h.stored[c.ID] = c
	}
	for _, c := range a.Checkouts {
		h.ofCart[c.Cart] = append(h.ofCart[c.Cart], c)
	}
	add := func(m Merge) {
		h.from[m.From] = append(h.from[m.From], m)
		h.into[m.Into] = append(h.into[m.Into], m)
	}
	for _, m := range a.Merges {
		if !h.recorded[m.ID] {
			h.recorded[m.ID] = true
			add(m)
		}
	}
	for _, m := range a.mergesInCarts() {
		if !slices.ContainsFunc(h.into[m.Into], func(known Merge) bool { return known.From == m.From }) {
			add(m)
		}
	}
	for _, merges := range h.from {
		slices.SortStableFunc(merges, func(a, b Merge) int { return a.At.Compare(b.At) })
	}
	for id, at := range a.Guests() {
		if _, known := h.logins[id]; !known {
			h.logins[id] = entrance{a.Customer, at}
		}
	}
	for _, a := range h.accounts {
		h.reused[a.Customer] = h.isReused(a)
	}
	h.allExclusive = sync.OnceValue(func() bool {
		return !slices.ContainsFunc(h.accounts, func(a *Account) bool { return !h.Exclusive(a) })
	})
}

// Accounts returns the added accounts. Each comes after one into which it was merged.
func (h *CustomerHistory) Accounts() []*Account { return h.accounts }

// leadsTo reports whether a chain of merges leads from one id to another.
func (h *CustomerHistory) leadsTo(from, to string) bool {
	reached := []string{from}
	for i := 0; i < len(reached); i++ {
		for _, m := range h.from[reached[i]] {
			if !slices.Contains(reached, m.Into) {
				reached = append(reached, m.Into)
			}
		}
	}
	return slices.Contains(reached, to)
}

func (h *CustomerHistory) isReused(a *Account) bool {
	exits := h.from[a.Customer]
	if len(exits) == 0 {
		return false
	}
	last := exits[len(exits)-1]
	exits = filter(exits, func(m Merge) bool { return !h.leadsTo(m.Into, a.Customer) }) // the ids of a cycle are one person
	switch {
	case len(exits) == 0:
		return false
	case slices.ContainsFunc(exits, func(m Merge) bool { return m.Into != exits[0].Into }):
		return true
	case slices.ContainsFunc(a.Checkouts, func(c Checkout) bool { return c.Customer == a.Customer && h.openedAfter(c, last) }):
		return true
	}
	// A merge into the id writes to its cart too, and the merges of a chain may come in any order.
	usedSince := func(c store.Listed) bool {
		updated := c.State.Lifetime.Updated.Time()
		explains := func(m Merge) bool { return !updated.After(m.At.Add(maxSkew)) }
		return h.inUse(c.State) && updated.After(last.At) && !slices.ContainsFunc(h.into[a.Customer], explains)
	}
	return slices.ContainsFunc(a.ownCarts(), usedSince)
}

// maxSkew is the largest difference between their clocks that nodes tolerate.
const maxSkew = time.Minute

// openedAfter reports whether a checkout was opened after a merge of its customer id. A merge closes the id's carts, so a
// checkout of a closed cart came first, even if a clock that is ahead has dated it later.
func (h *CustomerHistory) openedAfter(c Checkout, m Merge) bool {
	if cart, ok := h.stored[c.Cart]; ok && !h.inUse(cart.State) {
		return c.CreatedAt.After(m.At.Add(maxSkew))
	}
	return c.CreatedAt.After(m.At)
}

// inUse reports whether a customer's cart was last used by its own id, and not merged into another.
func (h *CustomerHistory) inUse(s *rules.State) bool {
	_, merged := rules.MergedInto(s)
	if !h.now.Dormant(s) {
		_, merged = h.now.Closed(s)
	}
	return !merged
}

// follow returns the owner of the data that an id got at a given time.
func (h *CustomerHistory) follow(customer string, at time.Time) Owner {
	for range len(h.recorded) + len(h.from) + 1 { // more steps than there are merges to follow
		if customer == h.subject {
			if h.reused[customer] {
				return Uncertain
			}
			return Own
		}
		merges := h.from[customer]
		next, _ := slices.BinarySearchFunc(merges, at, func(m Merge, at time.Time) int { return m.At.Compare(at) })
		switch {
		case len(merges) == 0:
			return Other
		case next == len(merges) && h.reused[customer]:
			return Uncertain
		case next == len(merges):
			next = len(merges) - 1
		}
		customer, at = merges[next].Into, merges[next].At
	}
	return Uncertain // the merges go around in a cycle
}

// OwnerOf returns the owner of a checkout of one of the accounts.
func (h *CustomerHistory) OwnerOf(c Checkout) Owner {
	if h.byCustomer[c.Customer] != nil {
		return h.follow(c.Customer, c.CreatedAt)
	}
	hasRivals := slices.ContainsFunc(h.ofCart[c.Cart], func(c Checkout) bool { return c.RivalClaim })
	return doubtIf(hasRivals, h.OwnerOfGuest(c.Cart))
}

func doubtIf(doubtful bool, o Owner) Owner {
	if doubtful && o == Own {
		return Uncertain
	}
	return o
}

// OwnerOfGuest returns the owner of a guest cart that was merged into the cart of one of the accounts.
func (h *CustomerHistory) OwnerOfGuest(id rules.ID) Owner {
	login, ok := h.logins[id]
	if !ok {
		return Other
	}
	return h.follow(login.customer, login.at)
}

// OwnerOfCart returns the owner of a cart of one of the accounts.
func (h *CustomerHistory) OwnerOfCart(c store.Listed) Owner {
	customer, ok := rules.CustomerOf(c.State)
	if !ok {
		return doubtIf(handoff.Contested(c.State), h.OwnerOfGuest(c.ID))
	}
	if !h.reused[customer] {
		return h.follow(customer, time.Time{})
	}
	if h.inUse(c.State) {
		merges, updated := h.from[customer], c.State.Lifetime.Updated.Time()
		if customer == h.subject && updated.After(merges[len(merges)-1].At) {
			return Own // the current holder of the id can already read this cart
		}
		return h.follow(customer, updated)
	}
	into, _ := rules.MergedInto(c.State)
	for _, a := range h.accounts {
		for _, target := range a.ownCarts() {
			if login, ok := rules.LoginTime(target.State, c.ID); ok && target.ID == into {
				return h.follow(a.Customer, login)
			}
		}
	}
	return Other
}

// StillOwn reports whether a cart that was the subject's when it was added is still so in the later state c. A closed cart that
// has been reopened since is not, because its id may have passed to another person.
func (h *CustomerHistory) StillOwn(c store.Listed) bool {
	reopened := h.inUse(c.State) && !h.inUse(h.stored[c.ID].State)
	return !reopened && h.OwnerOfCart(c) == Own
}

// Visible returns one of the subject's carts as the export shows it. The removed lines of a reused id may be anyone's.
func (h *CustomerHistory) Visible(s *rules.State) *rules.State {
	if customer, _ := rules.CustomerOf(s); !h.reused[customer] {
		return s
	}
	return selectLines(s, func(l *crdt.Line) *crdt.Line {
		if s.Quantity(l) == 0 {
			return nil
		}
		return l
	})
}

// Exclusive reports whether all data of an account is the subject's, so that the id itself can be erased.
func (h *CustomerHistory) Exclusive(a *Account) bool {
	foreign := func(c Checkout) bool { return c.Customer == a.Customer && h.OwnerOf(c) != Own }
	return !h.reused[a.Customer] && h.follow(a.Customer, time.Time{}) == Own && !slices.ContainsFunc(a.Checkouts, foreign)
}

// Erasable reports whether a cart that was merged into the cart of one of the accounts can be erased whole. Its tombstone
// erases all its checkouts, and the ledger rejects its id from then on.
func (h *CustomerHistory) Erasable(id rules.ID) bool {
	checkouts := h.ofCart[id]
	if slices.ContainsFunc(checkouts, func(c Checkout) bool { return h.OwnerOf(c) != Own }) {
		return false
	}
	if stored, ok := h.stored[id]; ok {
		customer, _ := rules.CustomerOf(stored.State)
		getsNoTombstone := h.reused[customer] && h.inUse(stored.State)
		return h.OwnerOfCart(stored) == Own && !getsNoTombstone
	}
	// A purged cart may have been that of an id that stays, and that would get it again.
	isGuestCart := slices.ContainsFunc(checkouts, func(c Checkout) bool { return c.Customer == "" })
	return h.OwnerOfGuest(id) == Own && (isGuestCart || h.allExclusive())
}

// UsedAgain reports whether s is a customer's cart that was once merged into another, but has been used or merged elsewhere
// since. It is then not erased or exported with that other cart.
func UsedAgain(s *rules.State, into store.Listed) bool {
	if rules.KindOf(s) != rules.CustomerCart {
		return false
	}
	if target, merged := rules.MergedInto(s); merged {
		return target != into.ID
	}
	return !rules.Holds(into.State, s) // otherwise the merge only failed to close it
}

// UsedAgainAmong returns a function that reports whether a cart is [UsedAgain] after its merge into one of a customer's carts.
// It is the whole rule for a shop without a ledger.
func UsedAgainAmong(customer string, carts []store.Listed) func(store.Listed) bool {
	own := (&Account{Customer: customer, Carts: carts}).ownCarts()
	return func(c store.Listed) bool {
		return !slices.ContainsFunc(own, func(into store.Listed) bool { return into.ID == c.ID || !UsedAgain(c.State, into) })
	}
}
