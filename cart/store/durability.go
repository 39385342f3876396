package store

import (
	"fmt"
	"strconv"
	"strings"
)

// Durability is how safe a write has to be before it is acknowledged: within its region, and in how many regions. The two
// combine with |, as in Database|InRegions(2).
type Durability int

// The durabilities that a request may ask for, besides [InRegions].
const (
	Default  Durability = iota // one node more holds it than may fail, or the database has it
	Database                   // the database has it

	AllRegions Durability = -1 << 1 // every region that is not forgotten holds it
)

// maxNamedRegions is the greatest number that a request may name.
const maxNamedRegions = 64

// InRegions asks that n regions, this one included, hold a write and all that it builds on.
func InRegions(n int) Durability { return Durability(n << 1) }

// Regions returns how many regions d names: 0 for none, and -1 for all.
func (d Durability) Regions() int { return int(d >> 1) }

// database reports whether d asks for a commit in this region.
func (d Durability) NeedsDatabase() bool { return d&Database != 0 }

var errDurability = fmt.Errorf(`a durability is default, database, regions=N (1 to %d, or all), or "database; regions=N"`, maxNamedRegions)

// ParseDurability reads what [Durability.String] writes.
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
	if err != nil || n < 1 || n > maxNamedRegions || s != InRegions(n).String() {
		return Default, errDurability
	}
	return local | InRegions(n), nil
}

// String returns d as a request's Cart-Durability has it.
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

// Reached is how safe a write is.
type Reached struct {
	Database bool // the database has it
	Holders  int  // else so many nodes do, the author included
	Regions  int  // so many regions hold it, this one included; 0 where that was not asked for
}

// String returns r as an answer's Cart-Durability has it.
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
