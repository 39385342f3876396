package postgres

// These methods are part of a released API and remain for compatibility.

// Failed returns a channel that is never closed, because this store retries after every server error.
//
// Deprecated: There is no need to wait for this channel.
func (s *Store) Failed() <-chan struct{} { return nil }

// Err always returns nil. See [Store.Failed].
//
// Deprecated: There is no need to call this method.
func (s *Store) Err() error { return nil }
