package ucp

import (
	"slices"
	"strings"
)

// measures lists units of weight, volume, length and area: UN/CEFACT's codes, and the symbols and words of assistants that know no
// codes. Any other unit, such as "pair" or "bottle", counts items.
var measures = strings.Fields(`mgm grm kgm hgm dj tne lbr onz apz ctm mlt clt dlt ltr mtq cmq oza ozi gll gli ptl pti qtl qti
	mmt cmt dmt mtr kmt inh fot yrd cmk mtk ink ftk ydk
	mg g gr gm dag hg kg t lb oz ml cl dl l floz gal pt qt mm cm dm m km in ft yd m2 m² m3 m³ sqm sqft
	kilo ton tonne pound ounce fluidounce pint quart gallon inch inches foot feet yard weight volume length
	г кг мл л см м 克 千克 公斤 毫升 升 米`)

// metricStems are parts of the names of metric units, with any prefix and in many languages.
var metricStems = strings.Fields("gram liter litr meter metr mètr грам литр метр グラム リットル メートル 그램")

func isMeasure(unit string) bool {
	unit = strings.NewReplacer(" ", "", ".", "", "_", "").Replace(strings.ToLower(unit))
	isPackSize := strings.IndexAny(unit, "0123456789") == 0 // such as "250 grams"
	hasStem := slices.ContainsFunc(metricStems, func(stem string) bool { return strings.Contains(unit, stem) })
	isListed := slices.Contains(measures, unit) || slices.Contains(measures, strings.TrimSuffix(unit, "s"))
	return isListed || hasStem && !isPackSize
}

// measure returns a decoded quantity_unit, or nil if it counts whole items.
func measure(unit any) any {
	if countsItems(unit) {
		return nil
	}
	return unit
}

func countsItems(unit any) bool {
	switch unit := unit.(type) {
	case string:
		return !isMeasure(unit)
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
	}
	return true
}
