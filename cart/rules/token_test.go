package rules

import (
	"bytes"
	"testing"
	"time"

	"cartd/crdt"
)

func (c *client) issueToken() (Token, time.Time) {
	c.t.Helper()
	token := NewToken()
	d, expires, err := c.editor().IssueToken(c.state, token)
	if err != nil {
		c.t.Fatal(err)
	}
	c.state = applyDelta(c.state, d)
	return token, expires
}

func TestExtraTokens(t *testing.T) {
	clock := newClock()
	c := create(t, shop{Now: clock.Now})
	other, before := clientOf(t, c.shop, c.state), c.state.Lifetime
	clock.advance(time.Hour)
	first, expires := c.issueToken()
	second, _ := other.issueToken()
	c.state = crdt.Join(c.state, other.state)
	if got := c.state.Lifetime; got.Expires != before.Expires || !got.Updated.Time().Equal(before.Updated.Time()) {
		t.Errorf("the lifetime went from %v to %v", before, got)
	}
	c.do(Reset{})
	for _, token := range []Token{first, second} {
		if !token.OpensAt(c.state, expires.Add(-time.Second)) || token.OpensAt(c.state, expires) {
			t.Errorf("the token is not valid exactly until %v", expires)
		}
		if bytes.Contains(crdt.AppendState(nil, c.state), token[:16]) {
			t.Error("the cart stores the token")
		}
	}
	if NewToken().OpensAt(c.state, clock.Now()) || Token(first.hash()).OpensAt(c.state, clock.Now()) || !(Token{}).OpensAt(c.state, expires) {
		t.Error("extra tokens changed which other tokens open the cart")
	}
}

func TestExpiredExtraTokensDoNotCount(t *testing.T) {
	clock := newClock()
	c := create(t, shop{Now: clock.Now})
	issue := func() error {
		_, _, err := c.editor().IssueToken(c.state, NewToken())
		return err
	}
	for month := range 3 {
		var token Token
		for range MaxExtraTokens {
			token, _ = c.issueToken()
		}
		clock.advance(ExtraTokenLifetime - time.Second)
		wantReason(t, issue(), TooLarge)
		if !token.OpensAt(c.state, clock.Now()) {
			t.Fatalf("the last token of month %d does not open the cart", month)
		}
		clock.advance(time.Second)
	}
}

func TestExpiredExtraTokensAreBounded(t *testing.T) {
	c := create(t, shop{Now: newClock().Now})
	event := crdt.Event{Replica: c.editor().Replica, At: c.state.Lifetime.Updated + 1}
	history := event.Touch(c.state)
	for range maxLifetimeTokens - 1 {
		hash := NewToken().hash()
		event.Write(history, extraTokenRegister(hash[:]), string(hash[:])+"0000000001", false)
	}
	c.state = applyDelta(c.state, history)
	c.issueToken()
	_, _, err := c.editor().IssueToken(c.state, NewToken())
	wantReason(t, err, TooLarge)
	if size := len(crdt.AppendState(nil, c.state)); size > 400<<10 {
		t.Errorf("the cart takes %d bytes", size)
	}
}

func TestExtraTokensAreBounded(t *testing.T) {
	guest, customer, _ := beforeLogin(t)
	for range MaxExtraTokens {
		guest.issueToken()
	}
	_, _, err := guest.editor().IssueToken(guest.state, NewToken())
	wantReason(t, err, TooLarge)
	_, _, err = customer.editor().IssueToken(customer.state, NewToken())
	wantReason(t, err, Invalid)
}
