package rules

import (
	"slices"
	"strings"
)

// Address is a postal address. Only Country is required, and an empty field is absent. A cart stores an address in one
// register, so a merge never mixes two addresses.
type Address struct {
	Name, Company, Line1, Line2, City, Region, PostalCode, Country, Phone string
}

// Maximum lengths, in bytes of UTF-8.
const (
	MaxAddressField   = 255
	MaxShippingOption = 128
)

// addressFields are the JSON names of an address's fields, in their stored order. New fields go at the end.
var addressFields = [...]string{"name", "company", "line1", "line2", "city", "region", "postal_code", "country", "phone"}

func (a *Address) fields() [len(addressFields)]*string {
	return [...]*string{&a.Name, &a.Company, &a.Line1, &a.Line2, &a.City, &a.Region, &a.PostalCode, &a.Country, &a.Phone}
}

// encode returns the register value of a, or nil if a is nil: the trimmed fields, each followed by a NUL.
func (a *Address) encode() *string {
	if a == nil {
		return nil
	}
	var b strings.Builder
	for _, field := range a.fields() {
		b.WriteString(Trim(*field))
		b.WriteByte(0)
	}
	return new(b.String())
}

func decodeAddress(value string, ok bool) (a Address, _ bool) {
	if !ok {
		return a, false
	}
	for _, field := range a.fields() {
		*field, value, _ = strings.Cut(value, "\x00")
	}
	return a, true
}

// countries lists the ISO 3166-1 alpha-2 codes, and XK, which carriers and payment providers use for Kosovo.
var countries = strings.Fields(`
	AD AE AF AG AI AL AM AO AQ AR AS AT AU AW AX AZ BA BB BD BE BF BG BH BI BJ BL BM BN BO BQ BR BS BT BV BW BY BZ
	CA CC CD CF CG CH CI CK CL CM CN CO CR CU CV CW CX CY CZ DE DJ DK DM DO DZ EC EE EG EH ER ES ET FI FJ FK FM FO FR
	GA GB GD GE GF GG GH GI GL GM GN GP GQ GR GS GT GU GW GY HK HM HN HR HT HU ID IE IL IM IN IO IQ IR IS IT JE JM JO JP
	KE KG KH KI KM KN KP KR KW KY KZ LA LB LC LI LK LR LS LT LU LV LY MA MC MD ME MF MG MH MK ML MM MN MO MP MQ MR MS MT
	MU MV MW MX MY MZ NA NC NE NF NG NI NL NO NP NR NU NZ OM PA PE PF PG PH PK PL PM PN PR PS PT PW PY QA RE RO RS RU RW
	SA SB SC SD SE SG SH SI SJ SK SL SM SN SO SR SS ST SV SX SY SZ TC TD TF TG TH TJ TK TL TM TN TO TR TT TV TW TZ
	UA UG UM US UY UZ VA VC VE VG VI VN VU WF WS XK YE YT ZA ZM ZW`)

// address validates an optional address of an [Update].
func (f *faults) address(pointer string, update **Address) {
	if update == nil || *update == nil {
		return
	}
	a := *update
	for i, field := range a.fields() {
		at, text := pointer+"/"+addressFields[i], Trim(*field)
		if field != &a.Country {
			f.text(at, "the field "+addressFields[i], text, oneLine, MaxAddressField)
		} else if _, known := slices.BinarySearch(countries, text); !known {
			f.add(at, "the country must be an ISO 3166-1 alpha-2 code in upper case, such as DE")
		}
	}
}

// ShippingAddress returns the shipping address, if there is one.
func (v *View) ShippingAddress() (Address, bool) {
	return decodeAddress(v.state.Registers.Get(registerShippingAddress))
}

// BillingAddress returns the billing address, if there is one.
func (v *View) BillingAddress() (Address, bool) {
	return decodeAddress(v.state.Registers.Get(registerBillingAddress))
}

// ShippingOption returns the id of the chosen shipping option, if there is one.
func (v *View) ShippingOption() (string, bool) { return v.state.Registers.Get(registerShippingOption) }
