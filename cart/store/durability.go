package store

import (
	"fmt"
	"strconv"
	"strings"
)

// Durability is the level that a write must reach before it is acknowledged. It has a local part and a number of
// regions, which combine with |, as in Database|InRegions(2).
type Durability int

// The durability levels, apart from [InRegions].
const (
	Default  Durability = iota // a write quorum or the database has the write
	Database                   // the database has the write

	AllRegions Durability = -1 << 1 // every region that is not forgotten holds the write
)

// maxNamedRegions is the largest number of regions that a request may ask for.
const maxNamedRegions = 64

// InRegions requires that n regions, including this one, hold a write and all changes that it depends on.
func InRegions(n int) Durability { return Durability(n << 1) }

// Regions returns how many regions d requires: 0 if it does not specify any, and -1 for all.
func (d Durability) Regions() int { return int(d >> 1) }

// NeedsDatabase reports whether d requires a commit in this region.
func (d Durability) NeedsDatabase() bool { return d&Database != 0 }

var errDurability = fmt.Errorf(`durability must be default, database, regions=N (1 to %d, or all), or "database; regions=N"`,
	maxNamedRegions)

// ParseDurability parses the format of [Durability.String].
func ParseDurability(s string) (Durability, error) {
	switch s {
	case "default":
		return Default, nil
	case "database":
		return Database, nil
	}
	local := Default
	if rest, found := strings.CutPrefix(s, "database;"); found {
		local, s = Database, strings.TrimPrefix(rest, " ")
	}
	if s == "regions=all" {
		return local | AllRegions, nil
	}
	n, err := strconv.Atoi(strings.TrimPrefix(s, "regions="))
	inRange := n >= 1 && n <= maxNamedRegions
	if err != nil || !inRange || s != InRegions(n).String() {
		return Default, errDurability
	}
	return local | InRegions(n), nil
}

// String returns d in the format of a request's Cart-Durability header.
func (d Durability) String() string {
	switch {
	case d == Default:
		return "default"
	case d == Database:
		return "database"
	case d.NeedsDatabase():
		return "database; " + (d &^ Database).String()
	case d == AllRegions:
		return "regions=all"
	}
	return "regions=" + strconv.Itoa(d.Regions())
}

// Reached is the durability that a write has reached.
type Reached struct {
	Database bool // the database has the write
	Holders  int  // otherwise, how many nodes hold it, including its author
	Regions  int  // how many regions hold it, including this one; 0 unless the request asked for regions
}

// String returns r in the format of a response's Cart-Durability header.
func (r Reached) String() string {
	s := "database"
	if !r.Database {
		s = "peers=" + strconv.Itoa(r.Holders)
	}
	if r.Regions > 0 {
		s += "; regions=" + strconv.Itoa(r.Regions)
	}
	return s
}
