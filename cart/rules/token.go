package rules

import (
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
	// MaxExtraTokens is how many extra tokens a cart can get. Expired ones count, because a register is never dropped.
	MaxExtraTokens = 100
)

func extraTokenRegister(hash []byte) string { return prefixToken + hex.EncodeToString(hash[:8]) }

// IssueToken returns the event that makes t an extra token of the guest cart s, and the token's expiry. Like a
// repricing, the event neither extends the cart's life nor resets its abandonment timer, so a reminder does not cause
// the next one.
func (by Editor) IssueToken(s *State, t Token) (*crdt.Delta, time.Time, error) {
	if err := by.requireSelling(); err != nil {
		return nil, time.Time{}, err
	}
	if KindOf(s) != GuestCart {
		return nil, time.Time{}, invalid("", "only a guest's cart has tokens; a customer logs in instead")
	}
	if len(s.Registers.WithPrefix(prefixToken)) >= MaxExtraTokens {
		return nil, time.Time{}, &Error{
			Reason: TooLarge,
			Detail: fmt.Sprintf("the cart has had %d extra tokens, which is the limit", MaxExtraTokens),
		}
	}
	hash, expires := t.hash(), by.Now.Add(ExtraTokenLifetime).Truncate(time.Second).UTC()
	event := crdt.Event{Replica: by.Replica, At: s.Lifetime.Updated + 1}
	d := event.Touch(s)
	event.Write(d, extraTokenRegister(hash[:]), string(hash[:])+strconv.FormatInt(expires.Unix(), 10), false)
	(&edit{Editor: by, state: s}).checkpoint(event, d)
	return d, expires, nil
}

// OpensAt reports whether t is the token of cart s, or one of its extra tokens that is still valid at now.
func (t Token) OpensAt(s *State, now time.Time) bool {
	if t.Opens(s) {
		return true
	}
	hash := t.hash()
	value, _ := s.Registers.Get(extraTokenRegister(hash[:]))
	if len(value) < len(hash) || subtle.ConstantTimeCompare([]byte(value[:len(hash)]), hash[:]) != 1 {
		return false
	}
	expires, err := strconv.ParseInt(value[len(hash):], 10, 64)
	return err == nil && now.Unix() < expires
}
