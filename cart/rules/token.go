package rules

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"strconv"
	"time"

	"cartd/crdt"
)

// A guest cart can have extra tokens, for links in emails. Each has a register of its own, so regions that issue tokens
// concurrently lose none. Its value is the token's SHA-256, followed by the expiry in decimal Unix seconds.

const (
	// ExtraTokenLifetime is how long an extra token is valid. It does not keep the cart from expiring sooner.
	ExtraTokenLifetime = 30 * 24 * time.Hour
	// MaxExtraTokens is how many unexpired extra tokens a cart can have.
	MaxExtraTokens = 100
	// maxLifetimeTokens is how many extra tokens a cart can get in all, which is one a day for over ten years. A register
	// is never dropped. Nor can it be reused: two regions could choose the same one, and one token would be lost.
	maxLifetimeTokens = 4000
)

func extraTokenRegister(hash []byte) string { return prefixToken + hex.EncodeToString(hash[:8]) }

// IssueToken returns the event that makes t an extra token of the guest cart s, and the token's expiry. Like a
// repricing, the event neither extends the cart's life nor resets its abandonment timer, so a reminder does not cause
// the next one.
func (by Editor) IssueToken(s *State, t Token) (*crdt.Delta, time.Time, error) {
	if KindOf(s) != GuestCart {
		return nil, time.Time{}, invalid("", "only a guest's cart has tokens; a customer logs in instead")
	}
	if err := checkExtraTokens(s, by.Now.Time); err != nil {
		return nil, time.Time{}, err
	}
	hash, expires := t.hash(), by.Now.Add(ExtraTokenLifetime).Truncate(time.Second).UTC()
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
	d := event.Touch(s)
	event.Write(d, extraTokenRegister(hash[:]), string(hash[:])+strconv.FormatInt(expires.Unix(), 10), false)
	(&edit{Editor: by, state: s}).checkpoint(event, d)
	return d, expires, nil
}

// checkExtraTokens returns an error if cart s cannot get another extra token at now.
func checkExtraTokens(s *State, now time.Time) error {
	issued := s.Registers.WithPrefix(prefixToken)
	if len(issued) >= maxLifetimeTokens {
		return &Error{
			Reason: TooLarge,
			Detail: fmt.Sprintf("the cart has had %d extra tokens, including expired ones, which is the limit; use a new cart", maxLifetimeTokens),
		}
	}
	valid := 0
	for _, r := range issued {
		if _, expires, ok := parseExtraToken(r.Value); ok && now.Before(expires) {
			valid++
		}
	}
	if valid >= MaxExtraTokens {
		return &Error{
			Reason: TooLarge,
			Detail: fmt.Sprintf("the cart has %d unexpired extra tokens, which is the limit; retry when one has expired", MaxExtraTokens),
		}
	}
	return nil
}

// parseExtraToken splits the value of an extra token's register.
func parseExtraToken(value string) (hash string, expires time.Time, ok bool) {
	if len(value) < sha256.Size {
		return "", time.Time{}, false
	}
	seconds, err := strconv.ParseInt(value[sha256.Size:], 10, 64)
	return value[:sha256.Size], time.Unix(seconds, 0), err == nil
}

// OpensAt reports whether t is the token of cart s, or one of its extra tokens that is still valid at now.
func (t Token) OpensAt(s *State, now time.Time) bool {
	if t.Opens(s) {
		return true
	}
	expires, ok := t.Expiry(s)
	return ok && now.Before(expires)
}

// Expiry returns the time at which t expires. It returns false unless t is an extra token of cart s.
func (t Token) Expiry(s *State) (expires time.Time, ok bool) {
	hash := t.hash()
	value, _ := s.Registers.Get(extraTokenRegister(hash[:]))
	stored, expires, ok := parseExtraToken(value)
	if !ok || subtle.ConstantTimeCompare([]byte(stored), hash[:]) != 1 {
		return time.Time{}, false
	}
	return expires, true
}
