// Package jwtauth authenticates customers by the JSON Web Tokens that the shop's identity providers issue.
//
// A [Verifier] selects a [Provider] by a token's issuer, and checks the token against that provider's keys alone. The
// keys are configured, fetched from a URL, or found by OpenID Connect discovery. The verifier caches valid tokens,
// because checking a signature costs more than the rest of a request, and drops the cache when any keys change.
// Fetched keys can also be saved in files, for a restart during a provider's outage.
package jwtauth
