package store

import "testing"

func TestParseDurability(t *testing.T) {
	for text, want := range map[string]Durability{
		"default": Default, "database": Database, "regions=1": InRegions(1), "regions=64": InRegions(64), "regions=all": AllRegions,
		"database; regions=2": Database | InRegions(2), "database; regions=all": Database | AllRegions,
		"zones=2": Default.InTwoZones(), "database; zones=2": Database.InTwoZones(), "zones=2; regions=2": InRegions(2).InTwoZones(),
		"database; zones=2; regions=all": (Database | AllRegions).InTwoZones(),
	} {
		if got, err := ParseDurability(text); err != nil || got != want || got.String() != text {
			t.Errorf("ParseDurability(%q) = %v, %v; want a round trip", text, got, err)
		}
	}
	for _, text := range []string{
		"", "2", "all", "regions=", "regions=0", "regions=-1", "regions=+2", "regions=02", "regions=65", "regions=2;", "database;", "peers=2",
		"zones=1", "zones=3", "zones=2;", "zones=2; ", "zones=2; zones=2", "zones=2; database", "regions=2; zones=2", "default; zones=2",
	} {
		if got, err := ParseDurability(text); err == nil {
			t.Errorf("ParseDurability(%q) = %v, want an error", text, got)
		}
	}
}
