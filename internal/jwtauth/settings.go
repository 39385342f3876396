package jwtauth

import (
	"encoding/hex"
	"slices"
	"strings"
)

// Settings describes a provider in a form that is equal on nodes that accept the same tokens.
type Settings struct {
	Issuer, Audiences, AudienceClaims, IDClaim, IDPrefix string

	PublicKeys string // the configured URL, or a digest of the current keys; never show it
	Secret     string // a digest of the current secret; never show it
}

// Settings returns the current settings of each provider.
func (v *Verifier) Settings() (all []Settings) {
	sorted := func(list []string) string { return strings.Join(slices.Sorted(slices.Values(list)), ",") }
	for _, i := range v.issuers {
		s := Settings{
			Issuer: i.Issuer, Audiences: sorted(i.Audiences), AudienceClaims: sorted(i.audienceClaims()),
			IDClaim: i.idClaim(), IDPrefix: i.IDPrefix, PublicKeys: i.KeysURL,
		}
		if keys := i.public.Load(); keys != nil && i.remote == nil { // nodes fetch remote keys at different times
			s.PublicKeys = hex.EncodeToString(keys.digest[:])
		}
		if secret := i.secret.Load(); secret != nil {
			s.Secret = hex.EncodeToString(secret.digest[:])
		}
		all = append(all, s)
	}
	return all
}
