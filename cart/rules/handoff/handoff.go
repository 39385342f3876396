// Package handoff defines the registers through which a shopping agent and a person share a guest cart.
//
// The agent has a key, which opens only the cart's lines. It sends the person a link with that key, and the first browser
// that opens the link claims a token. Anyone can make such a link, so its sender must never hold a token that works beside
// the recipient's.
//
// Disconnected regions can each grant a first claim. Each claim therefore has a register of its own, and a token is valid only
// while its claim is the only one. Every later write depends on the claims before it (see [Depend]). A replica that has one
// person's data thus has that person's claim too, and rejects the other token.
package handoff

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"

	"cartd/crdt"
)

// The names of the registers. They must never change.
const (
	KeyRegister      = "uk" // SHA-256 of the agent's key
	ViewRegister     = "uv" // the lines of the last response to the agent
	SaleRegister     = "us" // empty; written by the event that clears the latest sale
	CanceledRegister = "ux" // SHA-256 of the idempotency key under which the agent canceled the cart

	claimPrefix = "uc." // SHA-256 of a claimed token; followed by the first 16 hex digits of that hash
)

// Hash returns the form in which a register stores a secret.
func Hash(secret []byte) string {
	sum := sha256.Sum256(secret)
	return string(sum[:])
}

func isHashOf(stored string, secret []byte) bool {
	return subtle.ConstantTimeCompare([]byte(stored), []byte(Hash(secret))) == 1
}

// HasKey reports whether key is the agent's key of cart s.
func HasKey(s *crdt.State, key [32]byte) bool {
	stored, _ := s.Registers.Get(KeyRegister)
	return isHashOf(stored, key[:])
}

func claims(s *crdt.State) crdt.Registers { return s.Registers.WithPrefix(claimPrefix) }

// Claim adds a claim of token to d, which event must have created.
func Claim(event crdt.Event, d *crdt.Delta, token [32]byte) {
	hash := Hash(token[:])
	event.Write(d, claimPrefix+hex.EncodeToString([]byte(hash[:8])), hash, false)
}

// HasToken reports whether token belongs to the only claim of s.
func HasToken(s *crdt.State, token [32]byte) bool {
	all := claims(s)
	return len(all) == 1 && isHashOf(all[0].Value, token[:])
}

// Claims returns a text that identifies the claims of s. It is empty if there are none.
func Claims(s *crdt.State) (names string) {
	for _, r := range claims(s) {
		names += r.Name
	}
	return names
}

// Contested reports whether s has several claims. No shopper may then see more than its lines.
func Contested(s *crdt.State) bool { return len(claims(s)) > 1 }

// Depend makes d, a new delta of s, depend on the claims of s. An ordinary delta depends only on the earlier events of its own
// replica, so it could overtake a claim that another node has granted.
func Depend(s *crdt.State, d *crdt.Delta) {
	for _, r := range claims(s) {
		if claim := r.Stamp.Dot; d.VV.Get(claim.Replica) == 0 {
			d.Base = d.Base.With(claim)
			d.VV = d.VV.With(claim)
		}
	}
}

// RecordSale adds to d, which clears a sale, the mark by which an agent's update tells sold units from removed ones. It does nothing
// unless s has an agent. event must have created d.
func RecordSale(s *crdt.State, event crdt.Event, d *crdt.Delta) {
	if _, hasAgent := s.Registers.Get(KeyRegister); hasAgent {
		event.Write(d, SaleRegister, "", false)
	}
}

// Revoke adds to d the deletion of the agent's key and view, if s has them. event must have created d.
func Revoke(s *crdt.State, event crdt.Event, d *crdt.Delta) {
	for _, name := range []string{KeyRegister, ViewRegister} {
		if r := s.Registers.Find(name); r != nil {
			event.Retract(d, *r)
		}
	}
}
