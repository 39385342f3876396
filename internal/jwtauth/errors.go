package jwtauth

import (
	"errors"
	"fmt"
	"slices"

	"github.com/MicahParks/jwkset"
	"github.com/golang-jwt/jwt/v5"

	"cartd/cart/rules"
)

// Each of these errors names one check that a token can fail. Their texts reach API clients, so they are fixed and wrap
// nothing: the errors of the JWT libraries quote parts of the token.
var (
	errMalformed   = errors.New("the token is malformed: it is not a well-formed JWT")
	errTooLarge    = fmt.Errorf("the token is malformed: it is longer than %d bytes", maxToken)
	errCritical    = errors.New("the token is malformed: it requires an unsupported extension (crit)")
	errClaimType   = errors.New("the token is malformed: a claim has the wrong type")
	errNoExpiry    = errors.New("the token is malformed: it has no expiration time (exp)")
	errAlgorithm   = errors.New("the token's signing algorithm (alg) is not accepted for the configured keys")
	errUnknownKey  = errors.New("the token is signed with an unknown key (kid)")
	errSignature   = errors.New("the token's signature is invalid")
	errExpired     = errors.New("the token is expired; get a new one")
	errNotYetValid = errors.New("the token is not yet valid (nbf); check the clock of the server that created it")
	errIssuer      = errors.New("the token's issuer (iss) is missing or is not the configured issuer")
	errAudience    = errors.New("the token's audience (aud) is missing or does not include the configured audience")
	errNoSubject   = errors.New("the token has a missing subject: sub must be the customer id")
	errSubject     = fmt.Errorf("the token's subject (sub) is malformed: it must be a non-blank string of at most %d bytes "+
		"without control characters or direction marks", rules.MaxCustomer)
)

// failedCheck translates an error of the JWT parser into the error that names the failed check. token is the parser's
// partial result, which is nil only for a malformed token. If several claims are invalid, only one is reported.
func failedCheck(token *jwt.Token, err error) error {
	switch {
	case errors.Is(err, jwt.ErrTokenMalformed):
		return errMalformed
	case token.Method == nil || !slices.Contains(acceptedAlgorithms, token.Method.Alg()):
		return errAlgorithm
	case errors.Is(err, jwkset.ErrKeyNotFound):
		return errUnknownKey
	case errors.Is(err, jwt.ErrTokenUnverifiable):
		return failedKeyLookup(token, err)
	case errors.Is(err, jwt.ErrTokenSignatureInvalid):
		return errSignature
	case errors.Is(err, jwt.ErrInvalidType):
		return errClaimType
	case errors.Is(err, jwt.ErrTokenExpired):
		return errExpired
	case errors.Is(err, jwt.ErrTokenNotValidYet):
		return errNotYetValid
	case errors.Is(err, jwt.ErrTokenInvalidIssuer):
		return errIssuer
	case errors.Is(err, jwt.ErrTokenInvalidAudience):
		return errAudience
	case errors.Is(err, jwt.ErrTokenRequiredClaimMissing):
		return missingClaim(token.Claims)
	}
	return errMalformed
}

// failedKeyLookup returns the error for a token for which no key could be selected, although its key id is not unknown.
// Either the key id is not a string, or the candidate keys are for another algorithm.
func failedKeyLookup(token *jwt.Token, err error) error {
	kid, present := token.Header[jwkset.HeaderKID]
	if _, isString := kid.(string); present && !isString && !errors.Is(err, errAlgorithm) {
		return errMalformed
	}
	return errAlgorithm
}

// missingClaim returns the error for a required claim that is absent. The parser reports all of them with one error.
func missingClaim(claims jwt.Claims) error {
	if expires, _ := claims.GetExpirationTime(); expires == nil {
		return errNoExpiry
	}
	if audience, _ := claims.GetAudience(); len(audience) == 0 || len(audience) == 1 && audience[0] == "" {
		return errAudience
	}
	return errIssuer
}
