package privacy

import (
	"cmp"
	"slices"
	"time"

	"cartd/cart/rules"
	"cartd/crdt"
)

// GuestHistory holds the facts about one guest cart. Guests who share a browser share a cart, and it keeps its details and
// removed lines after a sale.
type GuestHistory struct {
	ID        rules.ID
	State     *rules.State // nil if the cart is erased or purged
	Checkouts []Checkout
	Reminded  []time.Time // the cart's last write before each reminder that has the guest's email

	// These are set if the cart was merged into the cart of a customer who still exists.
	Login  time.Time
	Target *rules.State
}

// GuestShare is a guest's part of a cart and its checkouts.
type GuestShare struct {
	Checkouts []rules.ID
	Uncertain IDs
	// SameAddress has the unpaid checkouts that would be uncertain, but have an address of one of her own. They are erased,
	// because they are probably hers. They are not exported, because they may be another guest's.
	SameAddress []rules.ID

	// Visible is the cart as the export shows it, or nil. Hides reports whether the cart has details that may be another's.
	Visible *rules.State
	Hides   bool

	// Exclusive reports whether the cart can be erased whole. Its tombstone erases all its checkouts, in every release.
	// Otherwise Part is the argument for [rules.Editor.ErasePart], or nil.
	Exclusive bool
	Part      *rules.State
}

// Share returns the part that belongs to the guest with an email address. A checkout is hers only if it has that address.
// A write to the cart belongs to the checkouts that followed it, up to the first order, or else to the cart's current email.
func (h GuestHistory) Share(email Spellings) (share GuestShare) {
	r := guestRule{GuestHistory: h, email: email}
	r.findHolder()
	protected := false
	for _, c := range h.Checkouts {
		owner := r.ownerOf(c)
		switch {
		case owner == Own:
			share.Checkouts = append(share.Checkouts, c.ID)
		case c.Erased: // nothing is left to protect, but the cart may still have its details
		case c.Blank && !c.isOrder() && owner == Uncertain:
			continue
		case owner == Uncertain && r.isUnpaidWithHerAddress(c):
			share.SameAddress = append(share.SameAddress, c.ID)
		case owner == Uncertain:
			share.Uncertain.Checkouts = append(share.Uncertain.Checkouts, c.ID)
			protected = true
		default:
			protected = true
		}
		r.timeline = append(r.timeline, owned{c, owner})
	}
	if h.State == nil {
		share.Exclusive, share.Hides = !protected, len(share.Checkouts) < len(r.timeline)
		return share
	}
	for _, at := range h.Reminded {
		r.timeline = append(r.timeline, owned{Checkout{CreatedAt: at}, Own})
	}
	slices.SortStableFunc(r.timeline, func(a, b owned) int { return a.CreatedAt.Compare(b.CreatedAt) })

	// A merged cart stays the guest's if she bought from it, because the customer's cart has a copy of the rest.
	boughtBeforeLogin := r.merged() && len(share.Checkouts) > 0 && !r.hasOtherEmail()
	claims := r.claims()
	untouchedSince := r.holder == Uncertain && claims&Uncertain == 0 && len(share.SameAddress) == 0
	hers := r.holder == Own || boughtBeforeLogin
	share.Exclusive = !protected && (hers || untouchedSince)
	share.Hides = claims&^Own != 0 || len(share.Checkouts)+len(h.Reminded) < len(r.timeline)
	if hers || share.Exclusive {
		share.Visible = r.visible()
	}
	if !share.Exclusive {
		share.Part = r.part(hers)
	}
	hasUnclaimedWrites := r.holder == Uncertain && claims&Uncertain != 0
	if !share.Exclusive && hasUnclaimedWrites {
		share.Uncertain.Carts = []rules.ID{h.ID}
	}
	return share
}

// guestRule applies the rule to one history and one guest.
type guestRule struct {
	GuestHistory
	email Spellings

	holder    Owner     // the cart's current user; Uncertain if it has no email
	heldSince time.Time // when its email was written, if it has one and is not merged
	timeline  []owned   // oldest first
}

type owned struct {
	Checkout
	owner Owner
}

func (r *guestRule) merged() bool { return !r.Login.IsZero() }

func (r *guestRule) hasOtherEmail() bool {
	current := EmailOf(r.State)
	return current != "" && !r.email.Has(current)
}

func (r *guestRule) findHolder() {
	switch {
	case r.merged():
		r.holder = Other
	case r.State == nil || EmailOf(r.State) == "":
		r.holder = Uncertain
	default:
		r.holder, r.heldSince = Own, r.State.Registers.Find(emailRegister).Stamp.At.Time()
		if r.hasOtherEmail() {
			r.holder = Other
		}
	}
}

func (r *guestRule) ownerOf(c Checkout) Owner {
	wentToCustomer := r.merged() && !Login{r.Login, r.Checkouts}.PrecedesGuestSale(c)
	switch {
	case c.Customer != "", wentToCustomer, c.Erased:
		return Other
	case c.Email == "":
		return Uncertain
	case r.email.Has(c.Email):
		return Own
	case r.isConfirmed(c.Email):
		return Other
	}
	return Uncertain // it may be her address with a typo
}

// isUnpaidWithHerAddress reports whether nobody has tried to pay for c, and one of the guest's own checkouts has one of its
// addresses.
func (r *guestRule) isUnpaidWithHerAddress(c Checkout) bool {
	if c.Attempted || c.completed() {
		return false
	}
	isInCheckout := func(a rules.Address) bool { return slices.Contains(c.Addresses, a) }
	return slices.ContainsFunc(r.Checkouts, func(own Checkout) bool {
		return slices.ContainsFunc(own.Addresses, isInCheckout) && r.ownerOf(own) == Own
	})
}

// isConfirmed reports whether an email address is the cart's, or that of an order.
func (r *guestRule) isConfirmed(email string) bool {
	if r.State != nil && SameSpelling(EmailOf(r.State), email) {
		return true
	}
	return slices.ContainsFunc(r.Checkouts, func(c Checkout) bool { return c.isOrder() && SameSpelling(c.Email, email) })
}

// authorsOf returns the set of those who may have made a write. An export needs the guest to be the only one. An erasure
// needs her to be among them, because the others' checkouts have their own copies.
func (r *guestRule) authorsOf(write crdt.Timestamp) (authors Owner) {
	at := write.Time()
	if !r.heldSince.IsZero() && !at.Before(r.heldSince) {
		return r.holder
	}
	for _, c := range r.timeline {
		if at.After(c.CreatedAt) {
			continue
		}
		authors |= c.owner
		if c.isOrder() {
			return authors
		}
	}
	return authors | r.holder
}

// authorsOfDetail is like authorsOf, for a register of the cart. A guest may also enter an address while she pays, so it
// adds the owner of such an order, unless the cart's email had been replaced by then.
func (r *guestRule) authorsOfDetail(detail crdt.Register) Owner {
	authors, at := r.authorsOf(detail.Stamp.At), detail.Stamp.At.Time()
	email := r.State.Registers.Find(emailRegister)
	if email == nil || email.Stamp.At <= detail.Stamp.At {
		return authors
	}
	for _, c := range r.timeline {
		if at.After(c.CreatedAt) && at.Before(c.CompletedAt) {
			authors |= c.owner
		}
	}
	return authors
}

// ownersWith returns the set of the owners of the checkouts that have a line of the cart and satisfy a condition.
func (r *guestRule) ownersWith(l *crdt.Line, condition func(Checkout) bool) (owners Owner) {
	position, _ := slices.BinarySearchFunc(r.State.Lines, l.Key, func(l *crdt.Line, key string) int { return cmp.Compare(l.Key, key) })
	for _, c := range r.timeline {
		if condition(c.Checkout) && c.Lines.has(position) {
			owners |= c.owner
		}
	}
	return owners
}

// addersOf is like authorsOf, for the units that a line has now. Entries have no time, so it goes by the first add, unless
// the line has been sold since.
func (r *guestRule) addersOf(l *crdt.Line) Owner {
	if len(l.Counter) == 0 {
		return 0
	}
	if r.ownersWith(l, Checkout.completed) == 0 {
		return r.authorsOf(l.First)
	}
	return cmp.Or(r.ownersWith(l, func(c Checkout) bool { return c.Paying }), r.holder)
}

func hasOptions(l *crdt.Line) bool {
	_, sku := rules.LineOf(l.Key)
	return sku != l.Key
}

// buyersOf returns the set of the owners of all checkouts that have a line.
func (r *guestRule) buyersOf(l *crdt.Line) Owner {
	return r.ownersWith(l, func(Checkout) bool { return true })
}

// checkedOut reports whether one of the guest's checkouts has a line.
func (r *guestRule) checkedOut(l *crdt.Line) bool { return r.buyersOf(l)&Own != 0 }

// claims returns the set of those who may have written any of the cart's contents. A write that is in one of the guest's
// checkouts is not uncertain.
func (r *guestRule) claims() (all Owner) {
	add := func(authors Owner) {
		if authors&Own != 0 {
			authors &^= Uncertain
		}
		all |= authors
	}
	for _, detail := range filter(r.State.Registers, isDetail) {
		add(r.authorsOfDetail(detail))
	}
	for _, l := range r.State.Lines {
		add(r.authorsOf(l.First))
		add(r.addersOf(l))
		for _, detail := range filter(l.Registers, isMetadata) {
			add(r.authorsOf(detail.Stamp.At))
		}
	}
	return all
}

// isOnlyHers reports whether nobody but the guest is among the authors of a write.
func (r *guestRule) isOnlyHers(authors Owner) bool {
	if r.holder == Uncertain { // only an exclusive cart gets here, which has had no write since her last checkout
		authors &^= Uncertain
	}
	return authors == Own
}

// visible returns the cart without the contents that may be another person's.
func (r *guestRule) visible() *rules.State {
	s := selectLines(r.State, func(l *crdt.Line) *crdt.Line {
		hasUnits := r.addersOf(l)&Own != 0
		addedPlainProduct := hasUnits && !hasOptions(l)
		// If clocks differ, a line can be dated after the checkout that has it.
		leftWithAnother := !hasUnits && r.buyersOf(l)&^Own != 0
		addedFirst := r.isOnlyHers(r.authorsOf(l.First)) && !leftWithAnother
		if !addedFirst && !r.checkedOut(l) && !addedPlainProduct {
			return nil
		}
		shown := *l
		shown.Registers = filter(l.Registers, func(d crdt.Register) bool { return !isLineDetail(d) || r.isOnlyHers(r.authorsOf(d.Stamp.At)) })
		if !hasUnits {
			shown.Counter = nil
		}
		return &shown
	})
	partial := *s
	partial.Registers = filter(s.Registers, func(d crdt.Register) bool { return !isDetail(d) || r.isOnlyHers(r.authorsOfDetail(d)) })
	if r.merged() {
		partial.Members = nil
	}
	return &partial
}

// part returns the contents that the guest may have written, or nil. If the cart is hers, that includes all its details,
// because she may have kept those of an earlier guest as her own.
func (r *guestRule) part(hers bool) *rules.State {
	part := new(rules.State)
	for _, d := range r.State.Registers {
		isHerEmail := hers && d.Name == emailRegister && !d.Deleted
		isHerDetail := isDetail(d) && (r.holder == Own || r.authorsOfDetail(d)&Own != 0)
		if (isHerEmail || isHerDetail) && !r.wentToTarget(d) {
			part.Registers = append(part.Registers, d)
		}
	}
	for _, l := range r.State.Lines {
		if own := r.partOfLine(l); own != nil {
			part.Lines = append(part.Lines, own)
		}
	}
	if r.holder == Own {
		part.Members = r.State.Members
	}
	if len(part.Registers)+len(part.Lines)+len(part.Members) == 0 {
		return nil
	}
	return part
}

// wentToTarget reports whether the login took a register to the customer's cart. Deleting it would delete that copy too.
func (r *guestRule) wentToTarget(d crdt.Register) bool {
	if r.Target == nil {
		return false
	}
	copied := r.Target.Registers.Find(d.Name)
	return copied != nil && copied.Stamp == d.Stamp
}

func (r *guestRule) partOfLine(l *crdt.Line) *crdt.Line {
	if r.merged() && len(l.Counter) > 0 { // the line went to the customer's cart, which would follow every change
		return nil
	}
	part := &crdt.Line{Key: l.Key}
	// The units of a plain product say nothing about her, and the next guest may have added some.
	isPassedOn := r.holder != Own && !hasOptions(l)
	if r.addersOf(l)&Own != 0 && !isPassedOn {
		part.Counter = l.Counter
	}
	// A line that another guest has added again keeps its title and image.
	part.Registers = filter(l.Registers, func(d crdt.Register) bool { return isMetadata(d) && r.authorsOf(d.Stamp.At)&Own != 0 })
	isHerRemnant := len(l.Counter) == 0 && (r.authorsOf(l.First)&Own != 0 || r.checkedOut(l))
	if len(part.Counter)+len(part.Registers) == 0 && !isHerRemnant {
		return nil
	}
	return part
}
