package gossip

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strconv"
	"time"
)

// credentials are the TLS material with which a process proves its start id and its knowledge of a cluster key.
//
// Every node derives the same certificate authority from a cluster key. A process issues itself a leaf certificate with
// its start id, signed by the authority of the key in use. It accepts any leaf signed by the authority of one of its
// keys.
//
// The certificates never expire. Anyone with the key could issue a new one anyway, and a wrong clock must not cut a
// node off.
type credentials struct {
	leaf        tls.Certificate
	inUse       Fingerprint // the key whose authority signed leaf
	authorities []authority
	pool        *x509.CertPool // root certificates of the authorities
}

// authority is the certificate authority derived from one cluster key.
type authority struct {
	key    Fingerprint
	root   *x509.Certificate
	signer ed25519.PrivateKey
}

// serverName is the DNS name in every leaf certificate. Processes are identified by the start id in the common name
// instead.
const serverName = "cartd"

var (
	notBefore = time.Date(1970, 1, 1, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC) // no expiration: RFC 5280, 4.1.2.5
)

// ALPN protocols (RFC 7301), which select the purpose of a connection to the link port.
const (
	linkProtocol    = "cartd-link/1"     // hellos, then frames
	requestProtocol = "cartd-http/1.1"   // HTTP/1.1, or HTTP/2 with prior knowledge (RFC 9113, 3.3)
	compareProtocol = "cartd-database/1" // hellos, then the messages of package samedb
)

var (
	errHandshake = errors.New("TLS handshake failed")
	errProtocol  = errors.New("no supported ALPN protocol")
	errIdentity  = errors.New("unexpected peer identity")
)

func newCredentials(keys Keyring, start uint64) (*credentials, error) {
	id := &credentials{pool: x509.NewCertPool()}
	for _, k := range keys.keys {
		a, err := newAuthority(k)
		if err != nil {
			return nil, err
		}
		id.authorities = append(id.authorities, a)
		id.pool.AddCert(a.root)
	}
	var err error
	id.inUse = id.authorities[0].key
	id.leaf, err = id.authorities[0].issue(start)
	return id, err
}

func newAuthority(key Key) (authority, error) {
	signer := ed25519.NewKeyFromSeed(key.derive(authorityUse))
	public := signer.Public().(ed25519.PublicKey)
	digest := sha256.Sum256(public)
	root := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "cartd cluster"},
		SubjectKeyId:          digest[:20],
		NotBefore:             notBefore,
		NotAfter:              notAfter,
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	rootDER, err := x509.CreateCertificate(rand.Reader, root, root, public, signer)
	if err != nil {
		return authority{}, err
	}
	root, err = x509.ParseCertificate(rootDER)
	return authority{key.Fingerprint(), root, signer}, err
}

// issue returns a new leaf certificate for the process with the given start id.
func (a authority) issue(start uint64) (tls.Certificate, error) {
	public, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	der, err := x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: new(big.Int).SetUint64(start),
		Subject:      pkix.Name{CommonName: formatStart(start)},
		DNSNames:     []string{serverName},
		NotBefore:    notBefore,
		NotAfter:     notAfter,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, a.root, public, a.signer)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// server returns the TLS configuration for accepted connections.
func (id *credentials) server() *tls.Config {
	c := id.config(linkProtocol, requestProtocol, compareProtocol)
	c.ClientAuth = tls.RequireAndVerifyClientCert
	c.ClientCAs = id.pool
	c.SessionTicketsDisabled = true
	c.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.ContainsFunc(hello.SupportedProtos, func(p string) bool { return slices.Contains(c.NextProtos, p) }) {
			return nil, fmt.Errorf("%w among the %d offered", errProtocol, len(hello.SupportedProtos))
		}
		return nil, nil
	}
	c.VerifyConnection = func(s tls.ConnectionState) error {
		_, err := startOf(s)
		return err
	}
	return c
}

// otherProcessError says that another process of the cluster has answered at a peer's address.
type otherProcessError struct{ got, want uint64 }

func (e otherProcessError) Error() string {
	return fmt.Sprintf("%v: got start id %s, want %s", errIdentity, formatStart(e.got), formatStart(e.want))
}

func (otherProcessError) Unwrap() error { return errIdentity }

// dial authenticates an outgoing connection to the process with start id peer, as handshake does. It checks the start id after the
// handshake, so that a successor at the peer's address sees no rejected certificate.
func (id *credentials) dial(ctx context.Context, raw net.Conn, peer uint64, protocol string) (authConn, error) {
	c := id.config(protocol)
	c.RootCAs = id.pool
	c.ServerName = serverName

	conn, err := id.handshake(ctx, tls.Client(raw, c))
	if err == nil && conn.peer != peer {
		return authConn{}, otherProcessError{got: conn.peer, want: peer}
	}
	return conn, err
}

func (id *credentials) config(protocols ...string) *tls.Config {
	return &tls.Config{
		NextProtos:                  protocols,
		Certificates:                []tls.Certificate{id.leaf},
		MinVersion:                  tls.VersionTLS13,
		DynamicRecordSizingDisabled: true, // small records do not help, since only complete frames are processed
	}
}

// authConn is a TLS connection whose two sides have authenticated each other.
type authConn struct {
	*tls.Conn
	protocol          string
	peer              uint64      // start id
	peerKey, localKey Fingerprint // the keys that the peer and this process authenticated with
}

// handshake completes the TLS handshake on conn, which must be configured from id. It sets a deadline of
// handshakeTimeout and leaves it in place for the caller.
func (id *credentials) handshake(ctx context.Context, conn *tls.Conn) (authConn, error) {
	if err := conn.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return authConn{}, err
	}
	if err := conn.HandshakeContext(ctx); err != nil {
		return authConn{}, fmt.Errorf("%w: %w", errHandshake, err)
	}
	state := conn.ConnectionState()
	c := authConn{Conn: conn, protocol: state.NegotiatedProtocol, localKey: id.inUse}
	if c.protocol == "" {
		return authConn{}, errProtocol
	}
	var err error
	c.peer, err = startOf(state)
	if err != nil {
		return authConn{}, err
	}
	c.peerKey, err = id.peerKey(state)
	return c, err
}

// peerKey returns the fingerprint of the key whose authority signed the peer's certificate. The connection must have
// been verified with id.
func (id *credentials) peerKey(s tls.ConnectionState) (Fingerprint, error) {
	for _, chain := range s.VerifiedChains {
		for _, a := range id.authorities {
			if chain[len(chain)-1].Equal(a.root) {
				return a.key, nil
			}
		}
	}
	return Fingerprint{}, fmt.Errorf("%w: its certificate was not issued by a known cluster key", errIdentity)
}

// has reports whether id accepts the key with fingerprint f.
func (id *credentials) has(f Fingerprint) bool {
	return slices.ContainsFunc(id.authorities, func(a authority) bool { return a.key == f })
}

// startOf returns the start id in the peer's verified certificate.
func startOf(s tls.ConnectionState) (uint64, error) {
	if len(s.VerifiedChains) == 0 {
		return 0, fmt.Errorf("%w: no verified certificate", errIdentity)
	}
	name := s.VerifiedChains[0][0].Subject.CommonName
	start, err := strconv.ParseUint(name, 16, 64)
	if err != nil || name != formatStart(start) {
		return 0, fmt.Errorf("%w: no start id in its certificate", errIdentity)
	}
	return start, nil
}

// formatStart formats a start id for use in member names, certificates and logs.
func formatStart(start uint64) string { return fmt.Sprintf("%016x", start) }
