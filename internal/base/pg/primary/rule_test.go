package primary

import (
	"io"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
)

// up returns a writable server. Its start time follows from its host.
func up(host string, timeline, written int64) server {
	return server{host: host, identity: identity{system: 1, timeline: timeline, started: int64(host[0])}, written: written, writable: true}
}

func down(host string) server { return server{host: host, err: io.EOF} }
func full(host string) server { return server{host: host, err: &pgconn.PgError{Code: "53300"}} }

func fullPooler(host string) server {
	return server{host: host, err: &pgconn.PgError{Code: "08P01", Message: "no more connections allowed (max_client_conn)"}}
}

func (s server) usedSince(time int64) server {
	s.firstUsed = time
	return s
}

func (s server) readOnly() server {
	s.writable = false
	return s
}

func (s server) withLock() server {
	s.locked, s.written = true, 0
	return s
}

func (s server) via(host string) server {
	s.host = host
	return s
}

func using(s server, otherRoutes ...string) choice {
	return choice{server: s, routes: append(otherRoutes, s.host), floor: s.timeline}
}

func TestWinner(t *testing.T) {
	var starting choice
	old, promoted, unused := up("a", 1, 1), up("b", 2, 2), up("b", 2, 1)
	for name, test := range map[string]struct {
		current choice
		servers []server
		want    string
	}{
		"a start beside an old primary":            {starting, []server{old, promoted}, "b"},
		"a start beside a mistaken promotion":      {starting, []server{unused, old}, "a"},
		"a start with only an older server":        {starting, []server{old, down("b")}, "a"},
		"a start without records":                  {starting, []server{up("a", 1, 0), up("b", 2, 0)}, "a"},
		"a first start beside a full server":       {starting, []server{full("a"), up("b", 1, 0)}, "b"},
		"a start during a second failover":         {starting, []server{old, down("b"), up("c", 3, 2)}, "c"},
		"a start while the primary is full":        {starting, []server{full("a"), unused}, ""},
		"a start while the primary is read-only":   {starting, []server{old, promoted.readOnly()}, "b"},
		"two promotions to one timeline":           {starting, []server{down("a"), unused, up("c", 2, 2)}, "c"},
		"a start while the newer record is locked": {starting, []server{old, promoted.withLock()}, ""},
		"a start while the older record is locked": {starting, []server{old.withLock(), promoted}, "b"},
		"a lock beside a mistaken promotion":       {starting, []server{old.withLock(), unused}, ""},
		"a lock on the only primary":               {starting, []server{down("a"), promoted.withLock()}, "b"},
		"a copy of the primary":                    {starting, []server{up("c", 1, 1), old}, "a"},

		"two used promotions to one timeline":    {starting, []server{promoted.usedSince(1), up("c", 2, 2).usedSince(2)}, "c"},
		"the first of them returns":              {using(up("c", 2, 2)), []server{promoted.usedSince(1), up("c", 2, 2).usedSince(2)}, "c"},
		"a copy with the same record":            {using(promoted), []server{up("c", 2, 2).usedSince(1), promoted.usedSince(1)}, "b"},
		"a first use that is unknown":            {using(promoted), []server{up("c", 2, 2).usedSince(2), promoted}, "b"},
		"a later first use of an older timeline": {starting, []server{old.usedSince(2), promoted.usedSince(1)}, "b"},

		"a failover behind a full pooler":     {using(old), []server{fullPooler("a"), unused}, "b"},
		"a start behind a full pooler":        {starting, []server{fullPooler("a"), unused}, "b"},
		"a full pooler beside an old primary": {using(promoted), []server{old, fullPooler("b")}, ""},

		"a failover":                         {using(old), []server{down("a"), unused}, "b"},
		"a failover beside a full standby":   {using(old), []server{down("a"), unused, full("c")}, "b"},
		"a failover from a read-only server": {using(old), []server{old.readOnly(), unused}, "b"},
		"a full primary":                     {using(old), []server{full("a"), unused}, ""},
		"others have left a full primary":    {using(old), []server{full("a"), promoted}, "b"},
		"others have moved":                  {using(old), []server{old, promoted}, "b"},
		"a promotion without records":        {using(up("a", 1, 0)), []server{up("b", 2, 0), up("a", 1, 0)}, "a"},
		"the move is not recorded yet":       {using(unused), []server{old, unused}, "b"},
		"the promoted server restarts":       {using(promoted), []server{old, down("b")}, ""},
		"a restore at the same host":         {using(promoted), []server{old, up("b", 1, 1)}, "b"},
		"a restore behind two proxies":       {using(promoted, "c"), []server{down("b"), up("c", 1, 1)}, "c"},
		"a proxy returns to an old primary":  {using(promoted.via("a"), "b"), []server{old, promoted}, "b"},
		"two proxies to one server":          {using(old.via("b"), "a"), []server{old, old.via("b")}, "b"},
	} {
		best, _ := election{system: 1, current: test.current, servers: test.servers}.winner()
		if best.host != test.want {
			t.Errorf("%s: got %q, want %q", name, best.host, test.want)
		}
	}
}

func TestSuccessorIsNoRival(t *testing.T) {
	e := election{system: 1, current: using(up("a", 1, 1)), servers: []server{down("a"), up("b", 2, 1)}}
	if rivals := e.rivals(); len(rivals) > 0 {
		t.Errorf("got %v, which would tell an operator to stop the only primary", rivals)
	}
}

func TestReadOnlyPromotionDoesNotLockOutThePrimary(t *testing.T) {
	first, readOnly := up("a", 1, 1), up("b", 2, 1).readOnly()
	meanwhile, _ := election{system: 1, current: using(first), servers: []server{down("a"), readOnly}}.winner()
	best, _ := election{system: 1, current: meanwhile, servers: []server{first, readOnly}}.winner()
	if meanwhile.host != "b" || best.host != "a" {
		t.Errorf("got %q and then %q, want b and then a", meanwhile.host, best.host)
	}
}
