package postgres

import (
	"errors"
	"fmt"

	"cartd/cart/rules"
	"cartd/cart/store"
)

// ErrClosed is returned by the methods of a closed store.
var ErrClosed = errors.New("postgres: the store is closed")

// retryable wraps err in store.ErrUnavailable, so that the caller retries the same changes. This applies to every error
// except ErrClosed: the nodes may hold the only copy of the changes, and an operator can fix the cause.
func retryable(err error) error {
	if err == nil || errors.Is(err, ErrClosed) {
		return err
	}
	return fmt.Errorf("%w: %w", store.ErrUnavailable, err)
}

// damaged returns an error that wraps store.ErrDamaged, for a cart whose stored data cannot be read.
func damaged(id rules.ID, format string, args ...any) error {
	return fmt.Errorf("%w: %v: %w", store.ErrDamaged, id, fmt.Errorf(format, args...))
}
