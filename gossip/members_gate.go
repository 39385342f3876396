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

// maxStream is the bytes of a message on a stream of memberlist: the states of some 1,500 members.
const maxStream = 1 << 20

// What memberlist puts before its messages.
const (
	labelTag      = 244 // then the length of the label, a byte, and the label
	encryptedTag  = 10  // on a stream: then the length of what is encrypted, 4 bytes
	streamHeader  = 5
	sealHeader    = 13 // the version of the encryption, at most maxSeal, and the nonce
	sealTag       = 16 // at the end of what is encrypted
	maxSeal       = 1
	compressedTag = 9  // what no node of this cluster sends: 30 KB can become 40 MB
	checkedTag    = 12 // then a checksum, 4 bytes, and a message
	checkedHeader = 5
)

// What the gate refuses a message for.
var (
	errPlaintext  = errors.New("not encrypted")
	errKey        = errors.New("encrypted with an unknown cluster key")
	errSize       = errors.New("message too long")
	errCompressed = errors.New("unexpected compressed message")
)

// gate knows what memberlist's messages have to look like: encrypted with a key of this node and under the
// label of the cluster.
type gate struct {
	label string
	keys  atomic.Pointer[[]cipher.AEAD] // the one in use first
}

func newGate(keys Keyring, label string) (*gate, error) {
	g := &gate{label: label}
	return g, g.setKeys(keys)
}

// setKeys makes keys those that let a message pass.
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

// refusalOf returns the reason for an error of the gate, or of reading.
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

// checkPacket returns what is wrong with a datagram, which it does not change.
func (g *gate) checkPacket(packet []byte) error {
	head := 2 + len(g.label)
	if len(packet) < head || !g.hasLabel(packet[:head]) {
		return errLabel
	}
	return g.check(packet[head:], packet[2:head])
}

// labels reports whether a message may begin with head.
func (g *gate) hasLabel(head []byte) bool {
	return head[0] == labelTag && int(head[1]) == len(g.label) && string(head[2:]) == g.label
}

// check returns what is wrong with what memberlist sealed.
func (g *gate) check(sealed, additional []byte) error {
	if len(sealed) < sealHeader+sealTag || sealed[0] > maxSeal {
		return errPlaintext
	}
	message := g.open(sealed, additional)
	switch {
	case len(message) == 0: // memberlist looks at the first byte unasked
		return errKey
	case message[0] == checkedTag && len(message) > checkedHeader:
		message = message[checkedHeader:]
	}
	if message[0] == compressedTag {
		return errCompressed
	}
	return nil
}

// open returns the message that one of the keys sealed, or nothing.
func (g *gate) open(sealed, additional []byte) []byte {
	for _, aead := range *g.keys.Load() {
		if message, err := aead.Open(nil, sealed[1:sealHeader], sealed[sealHeader:], additional); err == nil {
			return message
		}
	}
	return nil
}

// readStream returns the label and the message of a stream as they came, when they are good. What has
// come, not what was announced, takes memory.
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

// splitStream returns what is sealed of a stream, and the additional data that the seal covers.
func (g *gate) splitStream(stream []byte) (sealed, additional []byte) {
	stream = stream[2+len(g.label):]
	return stream[streamHeader:], append(bytes.Clone(stream[:streamHeader]), g.label...)
}

// labelHeader returns what a stream begins with. Its answer does not.
func (g *gate) labelHeader() []byte { return append([]byte{labelTag, byte(len(g.label))}, g.label...) }

// sealStream returns a stream with one message, as memberlist would send it.
func (g *gate) sealStream(message []byte) []byte {
	b := binary.BigEndian.AppendUint32(append(g.labelHeader(), encryptedTag), uint32(sealHeader+len(message)+sealTag))
	_, additional := g.splitStream(b)
	header := [sealHeader]byte{maxSeal}
	rand.Read(header[1:])
	return (*g.keys.Load())[0].Seal(append(b, header[:]...), header[1:], message, additional)
}

// readAnswer returns the message that answers a stream, decrypted. It is not empty.
func (g *gate) readReply(r io.Reader) ([]byte, error) {
	stream, err := g.readStream(io.MultiReader(bytes.NewReader(g.labelHeader()), r))
	if err != nil {
		return nil, err
	}
	message := g.open(g.splitStream(stream))
	if len(message) == 0 { // the key was removed just now
		return nil, errKey
	}
	return message, nil
}

func readMore(b *bytes.Buffer, r io.Reader, n int) error {
	_, err := io.CopyN(b, r, int64(n))
	return err
}
