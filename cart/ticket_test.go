package cart

import (
	"bytes"
	"crypto/sha256"
	"math"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// A ticket allows following one cart for a minute, at any node that has the cart. It allows nothing else.
func TestTicket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		o := Options{Store: db, TicketSecrets: randomTicketSecrets()}
		s := start(t, o)
		c, other := create(t, s, addN("A", 1)), create(t, s)
		issued, err := s.Ticket(t.Context(), c.id, c.access(), nil)
		if err != nil {
			t.Fatal(err)
		}
		if got := issued.Expires(); got.Before(time.Now().Add(TicketTime-time.Second)) || got.After(time.Now().Add(TicketTime)) {
			t.Errorf("the ticket expires at %v, want in TicketTime", got)
		}
		opens := func(s *Service, id rules.ID, text string) bool {
			ticket, err := ParseTicket(id, text)
			if err != nil {
				return false
			}
			f, _, err := s.Follow(t.Context(), id, Access{Ticket: &ticket}, nil)
			if err != nil {
				wantReason(t, err, rules.NotFound)
				return false
			}
			f.Close()
			return true
		}
		text := issued.String()
		if !opens(s, c.id, text) || !opens(start(t, o), c.id, text) {
			t.Error("the ticket does not grant access to its cart")
		}
		if opens(s, other.id, text) {
			t.Error("the ticket grants access to another cart")
		}
		for i := range text {
			changed := text[:i] + string(text[i]^1) + text[i+1:]
			if opens(s, c.id, changed) {
				t.Errorf("the altered ticket %s is accepted", changed)
			}
		}
		for _, malformed := range []string{"", "x", text[1:], text + "A", strings.Repeat("!", len(text)), text[:44] + "\n\n\n\n"} {
			if _, err := ParseTicket(c.id, malformed); err == nil {
				t.Errorf("ParseTicket accepted %q", malformed)
			}
		}

		a := Access{Ticket: &issued}
		_, err = s.Read(t.Context(), c.id, a, nil)
		wantReason(t, err, rules.NotFound)
		_, err = s.Execute(t.Context(), &Request{Cart: c.id, Access: a, Steps: stepsOf([]rules.Command{addN("A", 1)})})
		wantReason(t, err, rules.NotFound)
		_, err = s.Erase(t.Context(), &Request{Cart: c.id, Access: a})
		wantReason(t, err, rules.NotFound)
		_, err = s.Ticket(t.Context(), c.id, a, nil) // or a ticket could be renewed forever
		wantReason(t, err, rules.NotFound)

		f, _, err := s.Follow(t.Context(), c.id, a, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		synctest.Sleep(TicketTime)
		if opens(s, c.id, text) {
			t.Error("an expired ticket is accepted")
		}
		c.do(addN("A", 1))
		testFollower{t, f}.want("A=2") // an existing subscription continues
	})
}

// FuzzTicket checks that ParseTicket accepts only the canonical encoding of a ticket.
func FuzzTicket(f *testing.F) {
	f.Add(Ticket{expires: 1}.String())
	f.Fuzz(func(t *testing.T, text string) {
		if ticket, err := ParseTicket(rules.ID{}, text); err == nil && ticket.String() != text {
			t.Errorf("%q is parsed as %q", text, ticket)
		}
	})
}

// A node accepts the tickets that any of its secrets has signed, unless their lifetime is excessive.
func TestTicketSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newFakeStore()
		at := func(ahead time.Duration, secrets string) *Service {
			o := Options{Store: db, Now: func() time.Time { return time.Now().Add(ahead) }}
			if secrets != "" {
				o.TicketSecrets = func() [][]byte { return bytes.Fields([]byte(secrets)) }
			}
			return start(t, o)
		}
		node := at(0, "a")
		c := create(t, node)
		for _, test := range []struct {
			name         string
			maker, taker *Service
			opens        bool
		}{
			{"under the same secret", at(0, "a"), node, true},
			{"under a second secret", node, at(0, "b a"), true},
			{"under an unknown secret", at(0, "b a"), node, false},
			{"between nodes without secrets", at(0, ""), at(0, ""), false},
			{"of a clock that is ahead", at(ticketSkew, "a"), node, true},
			{"that lasts too long", at(ticketSkew+time.Second, "a"), node, false},
		} {
			ticket, err := test.maker.Ticket(t.Context(), c.id, c.access(), nil)
			if err != nil {
				t.Fatal(err)
			}
			f, _, err := test.taker.Follow(t.Context(), c.id, Access{Ticket: &ticket}, nil)
			if err == nil {
				f.Close()
			}
			if (err == nil) != test.opens {
				t.Errorf("ticket %s: unexpected outcome, error %v", test.name, err)
			}
		}
	})
}

// deadlineOf returns the deadline of a Follower with the given credentials, or zero if it has none.
func deadlineOf(t *testing.T, s *Service, id rules.ID, a Access) time.Time {
	t.Helper()
	f, _, err := s.Follow(t.Context(), id, a, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	deadline, _ := f.Deadline()
	return deadline
}

// ticketFor returns a ticket for c, requested with credentials that expire at the given time.
func ticketFor(t *testing.T, s *Service, c *client, expires time.Time) *Ticket {
	t.Helper()
	a := c.access()
	a.Expires = expires
	ticket, err := s.Ticket(t.Context(), c.id, a, nil)
	if err != nil {
		t.Fatal(err)
	}
	return &ticket
}

func TestTicketDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secrets := func() [][]byte { return [][]byte{[]byte("secret")} }
		s := start(t, Options{Store: newFakeStore(), TicketSecrets: secrets})
		c := create(t, s)
		soon := time.Now().Add(10 * time.Minute)
		for _, test := range []struct {
			name          string
			expires, want time.Time
		}{
			{"for a JWT", soon, soon},
			{"for lasting credentials", time.Time{}, time.Time{}},
			{"for a JWT of a thousand years", soon.AddDate(1000, 0, 0), time.Unix(math.MaxUint32, 0)},
		} {
			ticket := ticketFor(t, s, c, test.expires)
			if got := deadlineOf(t, s, c.id, Access{Ticket: ticket}); !got.Equal(test.want) {
				t.Errorf("%s: got the deadline %v, want %v", test.name, got, test.want)
			}
		}

		for i := range sha256.Size {
			altered := ticketFor(t, s, c, soon)
			altered.proof[i] ^= 1
			_, _, err := s.Follow(t.Context(), c.id, Access{Ticket: altered}, nil)
			wantReason(t, err, rules.NotFound)
		}
	})
}

func TestExtraTokenLimitsFollowing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := start(t, Options{Store: newFakeStore()})
		c := create(t, s)
		token, expires, _, err := s.IssueToken(t.Context(), c.id, Access{Trusted: true}, store.Default)
		if err != nil {
			t.Fatal(err)
		}
		ticket, err := s.Ticket(t.Context(), c.id, Access{Token: &token}, nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, a := range map[string]Access{"the token": {Token: &token}, "its ticket": {Ticket: &ticket}} {
			if got := deadlineOf(t, s, c.id, a); !got.Equal(expires) {
				t.Errorf("%s: got the deadline %v, want %v", name, got, expires)
			}
		}
	})
}

func TestTicketDeadlineOnSharedDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := newDatabase()
		a, b := db.start(t), db.start(t)
		b.ticketSecrets = a.ticketSecrets
		c := create(t, a.Service)
		expires := time.Now().Add(10 * time.Minute).Truncate(time.Second)

		ticket := ticketFor(t, a.Service, c, expires)

		for _, n := range []*instance{a, b} {
			if got := deadlineOf(t, n.Service, c.id, Access{Ticket: ticket}); !got.Equal(expires) {
				t.Errorf("got the deadline %v, want %v", got, expires)
			}
		}
	})
}
