package postgres

// CountFragmented returns how many carts have fragments.
func (s *Store) CountFragmented() (n int, err error) {
	err = s.readers.QueryRow(background, "SELECT count(DISTINCT id) FROM fragments WHERE length(id) = 16").Scan(&n)
	return n, err
}
