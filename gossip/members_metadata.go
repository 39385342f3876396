package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"cartd/gossip/replication"
	"cartd/internal/base/pack"
)

// Maximum sizes in bytes of a member's fields. They keep the metadata within memberlist's limit of 512 bytes.
const (
	maxMetadata         = 512
	maxPlace            = replication.MaxPlace // region or zone
	maxLinkAddr         = 64                   // IP address and port
	maxAPIAddr          = 270                  // DNS name and port, optionally with https://
	maxName             = 96                   // gossip address and start id
	maxFingerprintBytes = MaxKeys * len(Fingerprint{})
	maxWANAddr          = 18 // binary IP address without a zone, and port
)

// metadataFields is the number of metadata fields. Later versions may append more.
const metadataFields = 11

// The bits of the roles field.
const (
	roleBridge   = 1
	roleCompares = 2 // the process has a shared database, and accepts compareProtocol
)

// encodeMetadata encodes m for memberlist. It omits the name and gossip address, which memberlist carries itself.
func encodeMetadata(m replication.Member) []byte { return encodeMetadataWithRoles(m, 0) }

// encodeMetadataWithRoles is like encodeMetadata, but adds roles for which m has no field.
func encodeMetadataWithRoles(m replication.Member, roles uint64) []byte {
	b := pack.AppendArray(nil, metadataFields)
	b = pack.AppendUint(b, m.Start)
	b = pack.AppendString(b, m.Region)
	b = pack.AppendString(b, m.Zone)
	b = pack.AppendUint(b, uint64(m.State))
	b = appendAddr(b, m.LinkAddr)
	b = pack.AppendString(b, m.APIAddr)
	b = pack.AppendUint(b, m.MinWire)
	b = pack.AppendUint(b, m.MaxWire)
	var prints []byte
	for _, f := range m.Keys {
		prints = append(prints, f[:]...)
	}
	b = pack.AppendBytes(b, prints)
	if m.Bridge {
		roles |= roleBridge
	}
	b = pack.AppendUint(b, roles)
	return appendAddr(b, m.WANAddr)
}

// appendAddr appends addr in binary form, or an empty byte string if addr is not a valid IP address and port.
func appendAddr(b []byte, addr string) []byte {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return pack.AppendBytes(b, nil)
	}
	binary, _ := a.MarshalBinary() // never fails
	return pack.AppendBytes(b, binary)
}

// decodeMetadata decodes and validates the metadata b of the member with the given name and gossip address. It ignores
// fields added by later versions.
func decodeMetadata(name, gossipAddr string, b []byte) (replication.Member, error) {
	m, _, err := decodeMetadataWithRoles(name, gossipAddr, b)
	return m, err
}

// decodeMetadataWithRoles is like decodeMetadata, but also returns the roles field.
func decodeMetadataWithRoles(name, gossipAddr string, b []byte) (_ replication.Member, roles uint64, _ error) {
	if len(b) > maxMetadata {
		return replication.Member{}, 0, fmt.Errorf("%w: metadata too long (%d bytes)", replication.ErrMalformed, len(b))
	}
	r := pack.NewReader(b, replication.ErrMalformed)
	fields := r.Array(1)
	if fields < metadataFields {
		r.Failf("metadata has only %d fields", fields)
	}
	m := replication.Member{
		Name:       name,
		GossipAddr: gossipAddr,
		Start:      r.Uint(),
		Region:     r.Text(maxPlace),
		Zone:       r.Text(maxPlace),
		State:      memberState(r.Uint()),
		LinkAddr:   readAddr(&r, maxLinkAddr),
		APIAddr:    r.Text(maxAPIAddr),
		MinWire:    r.Uint(),
		MaxWire:    r.Uint(),
		Keys:       readFingerprints(&r),
	}
	roles = r.Uint() // later versions may set more bits
	m.Bridge = roles&roleBridge != 0
	m.WANAddr = readAddr(&r, maxWANAddr)
	if r.Err() != nil {
		return replication.Member{}, 0, r.Err()
	}
	return m, roles, checkMember(m)
}

// readAddr reads a binary address of at most limit bytes. It returns "" if the address is empty or invalid.
func readAddr(r *pack.Reader, limit int) string {
	b := r.Bytes(limit)
	if len(b) == 0 {
		return ""
	}
	var a netip.AddrPort
	if err := a.UnmarshalBinary(b); err != nil {
		r.Failf("invalid address: %v", err)
		return ""
	}
	return a.String()
}

// readFingerprints reads the fingerprints of a member's keys.
func readFingerprints(r *pack.Reader) (prints []Fingerprint) {
	b := r.Bytes(maxFingerprintBytes)
	if len(b)%len(Fingerprint{}) != 0 {
		r.Failf("invalid length of key fingerprints (%d bytes)", len(b))
		return nil
	}
	for f := range slices.Chunk(b, len(Fingerprint{})) {
		prints = append(prints, Fingerprint(f))
	}
	return prints
}

// checkMember validates m's fields. Its errors wrap [replication.ErrMalformed].
func checkMember(m replication.Member) error {
	_, err := netip.ParseAddrPort(m.LinkAddr)
	switch {
	case m.Start == 0:
		return fmt.Errorf("%w: missing start id", replication.ErrMalformed)
	case len(m.Name) > maxName || !strings.HasSuffix(m.Name, "/"+formatStart(m.Start)):
		return fmt.Errorf("%w: name %.*q is too long or does not match start id %s",
			replication.ErrMalformed, maxName, m.Name, formatStart(m.Start))
	case len(m.Region) > maxPlace, len(m.Zone) > maxPlace:
		return fmt.Errorf("%w: region or zone is longer than %d bytes", replication.ErrMalformed, maxPlace)
	case len(m.APIAddr) > maxAPIAddr:
		return fmt.Errorf("%w: API address is longer than %d bytes", replication.ErrMalformed, maxAPIAddr)
	case err != nil || len(m.LinkAddr) > maxLinkAddr:
		return fmt.Errorf("%w: invalid link address %.*q", replication.ErrMalformed, maxLinkAddr, m.LinkAddr)
	case m.WANAddr != "" && !isWANAddr(m.WANAddr):
		return fmt.Errorf("%w: invalid WAN address %.*q", replication.ErrMalformed, maxLinkAddr, m.WANAddr)
	case m.State == 0:
		return fmt.Errorf("%w: missing member state", replication.ErrMalformed)
	case len(m.Keys) > MaxKeys:
		return fmt.Errorf("%w: too many keys (%d)", replication.ErrMalformed, len(m.Keys))
	case m.MinWire == 0 || m.MinWire > m.MaxWire:
		return fmt.Errorf("%w: invalid wire version range %d to %d", replication.ErrMalformed, m.MinWire, m.MaxWire)
	}
	return nil
}

// isWANAddr reports whether addr is dialable and in the form that memberlist would report: without an IPv6 zone, and
// not an IPv4-mapped address.
func isWANAddr(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return false
	}
	dialable := a.Port() != 0 && !a.Addr().IsUnspecified()
	canonical := a.Addr() == a.Addr().Unmap().WithZone("")
	return dialable && canonical
}

// memberState converts n to a member state, or returns 0 if n does not fit into a byte. It preserves states that this
// version does not know.
func memberState(n uint64) replication.MemberState {
	if n > 0xff {
		return 0
	}
	return replication.MemberState(n)
}
