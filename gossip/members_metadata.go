package gossip

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"cartd/gossip/replication"
	"cartd/internal/base/pack"
)

// The bytes that a field of a member has at most, so that the metadata of a member fit into the 512
// that memberlist carries.
const (
	maxMetadata         = 512
	maxPlace            = replication.MaxPlace // a region, a zone
	maxLinkAddr         = 64                   // an address and a port
	maxAPIAddr          = 270                  // a DNS name and a port, maybe https://
	maxName             = 96                   // a gossip address and a start id
	maxFingerprintBytes = MaxKeys * len(Fingerprint{})
	maxWANAddr          = 18 // an address without a zone, and a port, in binary
)

// The number of fields of metadata. A later version may add some at the end.
const (
	metadataFields    = 11
	minMetadataFields = 8 // before there were the fingerprints of keys, and then roles and the WAN address
)

// roleBridge is a role of a member, which are one field.
const roleBridge = 1

// encodeMetadata returns what memberlist carries of a member beside its name and its gossip address.
func encodeMetadata(m replication.Member) []byte {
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
	var roles uint64
	if m.Bridge {
		roles |= roleBridge
	}
	b = pack.AppendUint(b, roles)
	return appendAddr(b, m.WANAddr)
}

// appendAddr appends an address in binary, and one that is none as empty.
func appendAddr(b []byte, addr string) []byte {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return pack.AppendBytes(b, nil)
	}
	binary, _ := a.MarshalBinary() // it never fails
	return pack.AppendBytes(b, binary)
}

// decodeMetadata returns the member that has the name and the gossip address. Fields that a later
// version added are ignored.
func decodeMetadata(name, gossipAddr string, b []byte) (replication.Member, error) {
	if len(b) > maxMetadata {
		return replication.Member{}, fmt.Errorf("%w: metadata too long (%d bytes)", replication.ErrMalformed, len(b))
	}
	r := pack.NewReader(b, replication.ErrMalformed)
	fields := r.Array(1)
	if fields < minMetadataFields {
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
	}
	if fields > minMetadataFields {
		m.Keys = readFingerprints(&r)
	}
	if fields >= metadataFields {
		roles := r.Uint() // a later version may have more of them
		m.Bridge = roles&roleBridge != 0
		m.WANAddr = readAddr(&r, maxWANAddr)
	}
	if r.Err() != nil {
		return replication.Member{}, r.Err()
	}
	return m, checkMember(m)
}

// readAddr reads an address of so many bytes at most, or none.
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

// readFingerprints reads those of the keys of a member.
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

// checkMember returns what is wrong with a member.
func checkMember(m replication.Member) error {
	_, err := netip.ParseAddrPort(m.LinkAddr)
	switch {
	case m.Start == 0:
		return fmt.Errorf("%w: missing start id", replication.ErrMalformed)
	case len(m.Name) > maxName || !strings.HasSuffix(m.Name, "/"+formatStart(m.Start)):
		return fmt.Errorf("%w: name %.*q is too long or does not match start id %s", replication.ErrMalformed, maxName, m.Name, formatStart(m.Start))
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

// isWANAddr reports whether the address is one that memberlist tells of a member as it is here: it knows no zones, and IPv4
// in one way only.
func isWANAddr(addr string) bool {
	a, err := netip.ParseAddrPort(addr)
	return err == nil && a.Port() != 0 && !a.Addr().IsUnspecified() && a.Addr() == a.Addr().Unmap().WithZone("")
}

// memberState returns the state n, or none where it is not one that a byte can hold. States that this
// version does not know are kept.
func memberState(n uint64) replication.MemberState {
	if n > 0xff {
		return 0
	}
	return replication.MemberState(n)
}
