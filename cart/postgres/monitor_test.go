package postgres

import (
	"testing"

	"cartd/internal/testutil/pgtest"
)

func TestResponsiveFollowsInspections(t *testing.T) {
	t.Parallel()
	url := pgtest.New(t)
	s := open(t, url, Options{})
	if s.Responsive() {
		t.Error("responsive before the first inspection")
	}
	for tries := 0; s.Inspect(background) != nil || !s.Responsive(); tries++ { // a slow machine may outlast responsiveFor
		if tries == 10 {
			t.Fatal("not responsive after an inspection")
		}
	}
	if err := pgtest.Exec(url, "ALTER TABLE carts RENAME COLUMN revision TO other"); err != nil {
		t.Fatal(err)
	}
	if err := s.Inspect(background); err == nil || s.Responsive() {
		t.Errorf("after a failed inspection: error %v, responsive %t", err, s.Responsive())
	}
}
