package pgtest

import (
	"encoding/binary"
	"fmt"
	"io"
)

// Message is a message of the PostgreSQL protocol, such as a Query ('Q'), Parse ('P'), Bind ('B'), Execute ('E') or Sync ('S').
type Message struct {
	Type byte // 0 for the startup message
	Body []byte
}

const (
	lengthSize       = 4
	maxMessageLength = 1 << 30
)

// readStartup reads a client's first message, which has no type.
func readStartup(r io.Reader) (Message, error) {
	var length uint32
	if err := binary.Read(r, binary.BigEndian, &length); err != nil {
		return Message{}, err
	}
	if length < lengthSize || length > maxMessageLength {
		return Message{}, fmt.Errorf("invalid message length %d", length)
	}

	body := make([]byte, length-lengthSize)
	_, err := io.ReadFull(r, body)
	return Message{Body: body}, err
}

// readMessage reads any message other than a client's first.
func readMessage(r io.Reader) (Message, error) {
	var kind [1]byte
	if _, err := io.ReadFull(r, kind[:]); err != nil {
		return Message{}, err
	}

	m, err := readStartup(r)
	m.Type = kind[0]
	return m, err
}

// appendTo appends the encoded message to b.
func (m Message) appendTo(b []byte) []byte {
	if m.Type != 0 {
		b = append(b, m.Type)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(lengthSize+len(m.Body)))
	return append(b, m.Body...)
}
