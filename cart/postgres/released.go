package postgres

// These methods are part of a released API and remain for compatibility.

// Failed returns a channel that is never closed, because this store retries after every server error.
func (s *Store) Failed() <-chan struct{} { return nil }

// Err always returns nil. See [Store.Failed].
func (s *Store) Err() error { return nil }
