// Package jwtauth authenticates customers by the JSON Web Tokens that the shop's login issues.
//
// A [Verifier] checks tokens against a [KeySet], which is either configured or fetched from a URL. It caches valid
// tokens, because checking a signature costs more than the rest of a request, and drops the cache when the keys change.
package jwtauth
