// Package jwtauth tells who a customer is from the JSON Web Token that the shop's login gave her.
//
// A [Verifier] checks tokens against a [KeySet], which it is given or fetches from a URL. It remembers the tokens that were good,
// since a signature costs more than the rest of a request, and forgets them all when the keys change.
package jwtauth
