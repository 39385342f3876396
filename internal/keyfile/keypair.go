package keyfile

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
)

// FromPEMSetting returns the source for a setting whose value is either PEM or the name of a file.
func FromPEMSetting(name, value string) Source {
	if strings.Contains(value, "-----BEGIN") {
		return FromText(name, value)
	}
	return FromFile(value)
}

// ReadKeyPair reads a certificate chain and the private key of its first certificate. Errors say which source to fix,
// and how.
func ReadKeyPair(certSource, keySource Source) (tls.Certificate, error) {
	chain, err := certSource.readPEM()
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := keySource.readPEM()
	if err != nil {
		return tls.Certificate{}, err
	}
	pair, err := tls.X509KeyPair(chain.text, key.text)
	if err != nil {
		return tls.Certificate{}, explainKeyPairError(chain, key, err)
	}
	return pair, nil
}

// pemFile is a file that is expected to contain PEM.
type pemFile struct {
	name   string
	text   []byte
	binary bool // the file contains DER instead
}

// pemLines normalizes line endings. It also separates concatenated files of which the first had no final newline.
var pemLines = strings.NewReplacer("\r\n", "\n", "\r", "\n", "----------BEGIN", "-----\n-----BEGIN")

// readPEM reads a PEM file in any text encoding. A chain is often concatenated from files with different encodings, and
// the decoder would silently skip a block that it cannot parse. PEM is ASCII, so removing byte order marks and NUL
// bytes makes all encodings equal.
func (s Source) readPEM() (pemFile, error) {
	r, err := s.lines().open()
	if err != nil {
		return pemFile{}, err
	}
	defer r.Close()
	saved, err := io.ReadAll(r)
	if err != nil {
		return pemFile{}, err
	}
	var value asn1.RawValue
	rest, err := asn1.Unmarshal(saved, &value)
	f := pemFile{name: s.name, binary: err == nil && len(rest) == 0 && value.Tag == asn1.TagSequence}
	const ctrlZ = 0x1a
	ascii := slices.DeleteFunc(saved, func(b byte) bool { return b == 0 || b == ctrlZ || b > unicode.MaxASCII })
	for line := range strings.Lines(pemLines.Replace(string(ascii))) {
		f.text = fmt.Appendln(f.text, strings.TrimSpace(line))
	}
	return f, nil
}

// blocks returns the PEM blocks whose type ends with kind.
func (f pemFile) blocks(kind string) (found []*pem.Block) {
	for block, rest := pem.Decode(f.text); block != nil; block, rest = pem.Decode(rest) {
		if strings.HasSuffix(block.Type, kind) {
			found = append(found, block)
		}
	}
	return found
}

// damaged reports whether the file has a BEGIN line whose block cannot be decoded.
func (f pemFile) damaged() bool { return bytes.Count(f.text, []byte("-----BEGIN")) > len(f.blocks("")) }

// missingBlockError describes what the file contains instead of a block of the given kind. command is the openssl
// subcommand that converts such a block from DER.
func (f pemFile) missingBlockError(kind, command string) error {
	switch others := f.blocks(""); {
	case f.binary:
		return fmt.Errorf(`%s is binary, not PEM: convert DER with "openssl %s -inform der -in FILE", a .pfx or .p12 with "openssl pkcs12 -nodes -in FILE"`, f.name, command)
	case f.damaged():
		return fmt.Errorf("%s is truncated or damaged; copy it again, with all lines from -----BEGIN to -----END", f.name)
	case len(others) > 0:
		return fmt.Errorf("%s contains a %.40q block but no %q block", f.name, others[0].Type, kind)
	}
	return fmt.Errorf("%s is not PEM: it has no -----BEGIN %s----- line", f.name, kind)
}

// PEM block types.
const (
	pemCertificate = "CERTIFICATE"
	pemKey         = "PRIVATE KEY"
)

// explainKeyPairError finds the specific cause of an error from tls.X509KeyPair, which uses the same message for
// several causes.
func explainKeyPairError(chain, key pemFile, tlsErr error) error {
	certs, keys := chain.blocks(pemCertificate), key.blocks(pemKey)
	switch {
	case len(certs) == 0 && len(chain.blocks(pemKey)) > 0 && len(key.blocks(pemCertificate)) > 0:
		return fmt.Errorf("the files are swapped: %s has the key, and %s the certificate", chain.name, key.name)
	case len(certs) == 0 || chain.damaged():
		return chain.missingBlockError(pemCertificate, "x509")
	case len(keys) == 0:
		return key.missingBlockError(pemKey, "pkey")
	case strings.Contains(keys[0].Type+keys[0].Headers["Proc-Type"], "ENCRYPTED"):
		return fmt.Errorf(`%s is encrypted with a passphrase; decrypt it with "openssl pkey -in FILE -out NEW"`, key.name)
	}
	first, err := x509.ParseCertificate(certs[0].Bytes)
	if err != nil {
		return fmt.Errorf("%s: %w", chain.name, err)
	}
	for i, block := range certs[1:] {
		if pair, err := tls.X509KeyPair(pem.EncodeToMemory(block), key.text); err == nil {
			return fmt.Errorf("%s is in the wrong order: the key's certificate, %q, is number %d; put it first, before the CA certificates",
				chain.name, Subject(pair.Leaf), i+2)
		}
	}
	if strings.Contains(tlsErr.Error(), "does not match") { // crypto/tls has no sentinel error for this
		return fmt.Errorf("%w: the key in %s does not belong to the certificate %q in %s", tlsErr, key.name, Subject(first), chain.name)
	}
	return fmt.Errorf("%s with %s: %w", chain.name, key.name, tlsErr)
}

// Subject returns a display name for a certificate: its first DNS name, or else its subject.
func Subject(c *x509.Certificate) string {
	if len(c.DNSNames) > 0 {
		return c.DNSNames[0]
	}
	return c.Subject.String()
}
