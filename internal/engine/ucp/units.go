package ucp

import (
	"slices"
	"strings"
)

// itemUnits lists the units that count whole items: UCP's default, its equivalents in UN/CEFACT's list, and the words of
// assistants that know no codes.
var itemUnits = strings.Fields("c62 ea h87 nar pce each one item unit piece pc count pack package")

// measure returns a decoded quantity_unit, or nil if it counts whole items.
func measure(unit any) any {
	if countsItems(unit) {
		return nil
	}
	return unit
}

func countsItems(unit any) bool {
	switch unit := unit.(type) {
	case nil:
		return true
	case string:
		return unit == "" || slices.Contains(itemUnits, strings.TrimSuffix(strings.ToLower(unit), "s"))
	case object:
		if scale := unit["scale"]; scale != nil && scale != 0.0 {
			return false
		}
		if code, _ := unit["unit"].(string); code != "" {
			return countsItems(code)
		}
		for name, value := range unit { // an assistant may have guessed the field's name
			if name != "scale" && !countsItems(value) {
				return false
			}
		}
		return true
	}
	return false
}
