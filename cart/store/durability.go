package store

import (
	"fmt"
	"strconv"
	"strings"
)

// Durability is the level that a write must reach before it is acknowledged. It has a local part and a number of
// regions, which combine with |, as in Database|InRegions(2). Apply [Durability.InTwoZones] last.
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
func (d Durability) Regions() int { return int(d.withoutZones() >> 1) }

// NeedsDatabase reports whether d requires a commit in this region.
func (d Durability) NeedsDatabase() bool { return d&Database != 0 }

// zonesBit differs from the sign bit if a level needs two zones. Setting a bit would not do, because [AllRegions] has them all.
const zonesBit Durability = 1 << 30

// InTwoZones returns d with the additional requirement that nodes in two zones, or a shared database, hold a write and all
// changes that it depends on.
func (d Durability) InTwoZones() Durability { return d.withoutZones() ^ zonesBit }

// NeedsZones reports whether d has the requirement of [Durability.InTwoZones].
func (d Durability) NeedsZones() bool { return d != d.withoutZones() }

func (d Durability) withoutZones() Durability {
	if d < 0 {
		return d | zonesBit
	}
	return d &^ zonesBit
}

// WithRegions returns d with another number of regions, as [Durability.Regions] returns it.
func (d Durability) WithRegions(n int) Durability {
	result := d&Database | InRegions(n)
	if d.NeedsZones() {
		return result.InTwoZones()
	}
	return result
}

var errDurability = fmt.Errorf(`durability must be default, or any parts of "database; zones=2; regions=N" in that order, with N from 1 to %d or all`,
	maxNamedRegions)

// ParseDurability parses the format of [Durability.String]. The space after a semicolon is optional.
func ParseDurability(s string) (Durability, error) {
	if s == "default" {
		return Default, nil
	}
	d := Default
	if rest, found := cutPart(s, "database"); found {
		d, s = Database, rest
	}
	if rest, found := cutPart(s, "zones=2"); found {
		d, s = d.InTwoZones(), rest
	}
	if s == "" && d != Default {
		return d, nil
	}
	if s == "regions=all" {
		return d.WithRegions(AllRegions.Regions()), nil
	}
	n, err := strconv.Atoi(strings.TrimPrefix(s, "regions="))
	inRange := n >= 1 && n <= maxNamedRegions
	if err != nil || !inRange || s != InRegions(n).String() {
		return Default, errDurability
	}
	return d.WithRegions(n), nil
}

// cutPart reports whether the list s starts with part, and returns the other parts. A trailing semicolon is not accepted.
func cutPart(s, part string) (rest string, found bool) {
	if s == part {
		return "", true
	}
	first, rest, _ := strings.Cut(s, ";")
	rest = strings.TrimPrefix(rest, " ")
	return rest, first == part && rest != ""
}

// String returns d in the format of a request's Cart-Durability header.
func (d Durability) String() string {
	if d == Default {
		return "default"
	}
	parts := make([]string, 0, 3)
	if d.NeedsDatabase() {
		parts = append(parts, "database")
	}
	if d.NeedsZones() {
		parts = append(parts, "zones=2")
	}
	switch n := d.Regions(); n {
	case 0:
	case AllRegions.Regions():
		parts = append(parts, "regions=all")
	default:
		parts = append(parts, "regions="+strconv.Itoa(n))
	}
	return strings.Join(parts, "; ")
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
