package rules

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
)

// ID identifies a cart. It has 128 random bits, and its text form is 22 characters of base64url.
type ID [16]byte

// LastID is the greatest possible id.
var LastID = ID(bytes.Repeat([]byte{0xff}, len(ID{})))

// NewID returns a random id.
func NewID() (id ID) {
	rand.Read(id[:])
	return id
}

// ErrMalformedID is returned for text that is not a valid id or token.
var ErrMalformedID = errors.New("cart: malformed id")

// ParseID parses the text form of an id. It accepts only the canonical encoding.
func ParseID(text string) (ID, error) {
	id, err := parse16(text)
	return ID(id), err
}

func (id ID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// AppendText appends the text form of id to b. It never fails.
func (id ID) AppendText(b []byte) ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(b, id[:]), nil
}

// LineID identifies a line. It is the first 128 bits of the SHA-256 of the line's key, so the same product with the
// same options has the same id in every cart and on every replica.
type LineID [16]byte

func lineIDOf(key string) LineID {
	sum := sha256.Sum256([]byte(key))
	return LineID(sum[:16])
}

// LineOf returns the line id and the SKU for the key of a line in a [State].
func LineOf(key string) (id LineID, sku string) {
	sku, _ = splitKey(key)
	return lineIDOf(key), sku
}

// ParseLineID parses the text form of a line id. It accepts only the canonical encoding.
func ParseLineID(text string) (LineID, error) {
	id, err := parse16(text)
	return LineID(id), err
}

func (id LineID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

// AppendText appends the text form of id to b. It never fails.
func (id LineID) AppendText(b []byte) ([]byte, error) {
	return base64.RawURLEncoding.AppendEncode(b, id[:]), nil
}

var strictBase64 = base64.RawURLEncoding.Strict()

func parse16(text string) (id [16]byte, err error) {
	if len(text) != strictBase64.EncodedLen(len(id)) {
		return id, ErrMalformedID
	}
	if n, err := strictBase64.Decode(id[:], []byte(text)); err != nil || n != len(id) { // Decode skips line breaks, so check the length too
		return [16]byte{}, ErrMalformedID
	}
	return id, nil
}

// Token is a bearer credential for one guest cart: 256 random bits, or 43 characters of base64url. It is issued once,
// and the cart stores only its SHA-256.
type Token [32]byte

// NewToken returns a random token.
func NewToken() (t Token) {
	rand.Read(t[:])
	return t
}

// ParseToken parses the text form of a token.
func ParseToken(text string) (t Token, err error) {
	if len(text) != strictBase64.EncodedLen(len(t)) {
		return t, ErrMalformedID
	}
	if n, err := strictBase64.Decode(t[:], []byte(text)); err != nil || n != len(t) {
		return Token{}, ErrMalformedID
	}
	return t, nil
}

func (t Token) String() string { return base64.RawURLEncoding.EncodeToString(t[:]) }

func (t Token) hash() [sha256.Size]byte { return sha256.Sum256(t[:]) }
