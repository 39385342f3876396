package cart

import (
	"context"
	"time"

	"cartd/cart/rules"
	"cartd/cart/store"
	"cartd/crdt"
)

// IssueToken adds a token to a guest cart, and returns it once that is durable. Until it expires, the token grants the
// same access as the cart's first token. Only a trusted caller may issue one, or a token could renew itself forever.
func (s *Service) IssueToken(ctx context.Context, id rules.ID, a Access, want store.Durability) (
	token rules.Token, expires time.Time, reached store.Reached, err error,
) {
	if !a.Trusted {
		return rules.Token{}, time.Time{}, store.Reached{}, rules.ErrNotFound
	}
	token = rules.NewToken()
	q := Request{Cart: id, Access: a, Durability: want}
	result, err := s.writeOrCreate(ctx, &q, func(by rules.Editor, from *crdt.State) (outcome rules.Outcome, err error) {
		outcome.Delta, expires, err = by.IssueToken(from, token)
		if err == nil {
			outcome.State, err = from.Apply(outcome.Delta)
		}
		return outcome, err
	})
	s.countWrite(result.Reached, err)
	if err != nil {
		return rules.Token{}, time.Time{}, store.Reached{}, err
	}
	return token, expires, result.Reached, nil
}
