package gossip

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
)

// maxStream is the maximum size in bytes of a message on a memberlist stream. It fits the states of about 1,500
// members.
const maxStream = 1 << 20

// Tags and header sizes of memberlist's wire format.
const (
	labelTag      = 244 // followed by a length byte and the label
	encryptedTag  = 10  // on a stream; followed by the 4-byte length of the ciphertext
	streamHeader  = 5
	sealHeader    = 13 // the encryption version (at most maxSeal) and the nonce
	sealTag       = 16 // the authentication tag that ends the ciphertext
	maxSeal       = 1
	compressedTag = 9  // never sent by cartd, and unsafe: 30 KB can expand to 40 MB
	checkedTag    = 12 // followed by a 4-byte checksum and a message
	checkedHeader = 5
)

// Reasons for which the gate rejects a message.
var (
	errPlaintext  = errors.New("not encrypted")
	errKey        = errors.New("encrypted with an unknown cluster key")
	errSize       = errors.New("message too long")
	errCompressed = errors.New("unexpected compressed message")
)

// gate validates messages before memberlist sees them. A message must carry the cluster's label and be encrypted with
// one of this node's keys.
type gate struct {
	label string
	keys  atomic.Pointer[[]cipher.AEAD] // the key in use comes first
}

func newGate(keys Keyring, label string) (*gate, error) {
	g := &gate{label: label}
	return g, g.setKeys(keys)
}

// setKeys replaces the cluster keys with which g checks incoming gossip messages before memberlist sees them.
func (g *gate) setKeys(keys Keyring) error {
	var aeads []cipher.AEAD
	for _, secret := range keys.gossipSecrets() {
		block, err := aes.NewCipher(secret)
		if err != nil {
			return err
		}
		aead, err := cipher.NewGCM(block)
		if err != nil {
			return err
		}
		aeads = append(aeads, aead)
	}
	g.keys.Store(&aeads)
	return nil
}

// reasonFor maps an error from the gate, or from reading a stream, to a rejection reason.
func reasonFor(err error) reason {
	switch {
	case errors.Is(err, errLabel):
		return gossipLabel
	case errors.Is(err, errPlaintext):
		return gossipPlaintext
	case errors.Is(err, errKey):
		return gossipKey
	case errors.Is(err, errSize):
		return gossipSize
	case errors.Is(err, errCompressed):
		return gossipCompressed
	}
	return gossipSilent
}

// checkPacket validates a datagram without modifying it.
func (g *gate) checkPacket(packet []byte) error {
	head := 2 + len(g.label)
	if len(packet) < head || !g.hasLabel(packet[:head]) {
		return errLabel
	}
	return g.check(packet[head:], packet[2:head])
}

// hasLabel reports whether head is the label header of this cluster.
func (g *gate) hasLabel(head []byte) bool {
	return head[0] == labelTag && int(head[1]) == len(g.label) && string(head[2:]) == g.label
}

// check verifies that sealed decrypts with one of the keys and is not compressed. additional is the AEAD's additional
// data.
func (g *gate) check(sealed, additional []byte) error {
	if len(sealed) < sealHeader+sealTag || sealed[0] > maxSeal {
		return errPlaintext
	}
	message := g.open(sealed, additional)
	switch {
	case len(message) == 0: // memberlist reads the first byte without checking the length
		return errKey
	case message[0] == checkedTag && len(message) > checkedHeader:
		message = message[checkedHeader:]
	}
	if message[0] == compressedTag {
		return errCompressed
	}
	return nil
}

// open decrypts sealed with the first key that fits. It returns nil if none does.
func (g *gate) open(sealed, additional []byte) []byte {
	for _, aead := range *g.keys.Load() {
		if message, err := aead.Open(nil, sealed[1:sealHeader], sealed[sealHeader:], additional); err == nil {
			return message
		}
	}
	return nil
}

// readStream reads and validates a stream's label and first message, and returns them still encrypted. Memory use grows
// with the bytes actually received, not with the length that the sender declares.
func (g *gate) readStream(r io.Reader) ([]byte, error) {
	var b bytes.Buffer
	label := 2 + len(g.label)
	if err := readMore(&b, r, label); err != nil {
		return nil, err
	}
	if !g.hasLabel(b.Bytes()) {
		return nil, errLabel
	}
	if err := readMore(&b, r, 1); err != nil {
		return nil, err
	}
	if b.Bytes()[label] != encryptedTag {
		return nil, errPlaintext
	}
	if err := readMore(&b, r, 4); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(b.Bytes()[label+1:])
	if n > maxStream {
		return nil, fmt.Errorf("%w: %d bytes, the limit is %d", errSize, n, maxStream)
	}
	if err := readMore(&b, r, int(n)); err != nil {
		return nil, err
	}
	return b.Bytes(), g.check(g.splitStream(b.Bytes()))
}

// splitStream splits a stream into its ciphertext and the AEAD's additional data.
func (g *gate) splitStream(stream []byte) (sealed, additional []byte) {
	stream = stream[2+len(g.label):]
	return stream[streamHeader:], append(bytes.Clone(stream[:streamHeader]), g.label...)
}

// labelHeader returns the header that starts a stream. The reply on a stream has no such header.
func (g *gate) labelHeader() []byte { return append([]byte{labelTag, byte(len(g.label))}, g.label...) }

// sealStream encrypts message and frames it as a stream, as memberlist would.
func (g *gate) sealStream(message []byte) []byte {
	b := binary.BigEndian.AppendUint32(append(g.labelHeader(), encryptedTag), uint32(sealHeader+len(message)+sealTag))
	_, additional := g.splitStream(b)
	header := [sealHeader]byte{maxSeal}
	rand.Read(header[1:])
	return (*g.keys.Load())[0].Seal(append(b, header[:]...), header[1:], message, additional)
}

// readReply reads and decrypts the reply on a stream that this node opened. On success the result is not empty.
func (g *gate) readReply(r io.Reader) ([]byte, error) {
	stream, err := g.readStream(io.MultiReader(bytes.NewReader(g.labelHeader()), r))
	if err != nil {
		return nil, err
	}
	message := g.open(g.splitStream(stream))
	if len(message) == 0 { // the key was removed since readStream checked it
		return nil, errKey
	}
	return message, nil
}

func readMore(b *bytes.Buffer, r io.Reader, n int) error {
	_, err := io.CopyN(b, r, int64(n))
	return err
}
