package rules

import (
	"slices"
	"strings"
)

// Address is a postal address. Only Country is required, and an empty field is absent. A cart stores an address in one
// register, so a merge never mixes two addresses. It stores Country in upper case, and spreads a street with line breaks
// over Line1 and Line2.
type Address struct {
	Name, Company, Line1, Line2, City, Region, PostalCode, Country, Phone string

	TaxID string // such as a VAT number; its format is not checked
}

// Maximum lengths, in bytes of UTF-8.
const (
	MaxAddressField   = 255
	MaxShippingOption = 128
)

// addressFields are the JSON names of an address's fields, in their stored order. New fields go at the end.
var addressFields = [...]string{"name", "company", "line1", "line2", "city", "region", "postal_code", "country", "phone", "tax_id"}

func (a *Address) fields() [len(addressFields)]*string {
	return [...]*string{&a.Name, &a.Company, &a.Line1, &a.Line2, &a.City, &a.Region, &a.PostalCode, &a.Country, &a.Phone, &a.TaxID}
}

// normalized returns a as a cart stores it, or nil if a is nil. The canonical form of a command has the address as it
// was sent, as in the records that every release has stored, so that a retry is recognized.
func (a *Address) normalized() *Address {
	if a == nil {
		return nil
	}
	stored := *a
	stored.Line1, stored.Line2 = spreadStreet(Trim(a.Line1), Trim(a.Line2))
	stored.Country = strings.Map(upperASCII, Trim(a.Country))
	return &stored
}

// upperASCII leaves other letters alone, because [unicode.ToUpper] maps some of them to ASCII.
func upperASCII(r rune) rune {
	if 'a' <= r && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}

// isLineBreak reports whether r ends a line of text.
func isLineBreak(r rune) bool { return strings.ContainsRune("\n\v\f\r\u0085\u2028\u2029", r) }

// linesIn returns the lines of text that are not blank, trimmed.
func linesIn(text string) []string {
	var lines []string
	for line := range strings.FieldsFuncSeq(text, isLineBreak) {
		line = Trim(line)
		if line != "" {
			lines = append(lines, line)
		}
	}
	return lines
}

// spreadStreet removes the line breaks from the two trimmed fields of a street, and keeps all of their text. The first
// line becomes line1, and the others are joined into line2. If line2 would be too long, line1 takes more lines, and may
// then be too long itself.
func spreadStreet(line1, line2 string) (string, string) {
	if !strings.ContainsFunc(line1, isLineBreak) && !strings.ContainsFunc(line2, isLineBreak) {
		return line1, line2
	}
	const separator = ", "
	lines := append(linesIn(line1), linesIn(line2)...)
	street := strings.Join(lines, separator)
	end := len(lines[0]) // a trimmed field with a line break has at least two lines
	for _, line := range lines[1:] {
		if len(street)-end-len(separator) <= MaxAddressField {
			break
		}
		end += len(separator) + len(line)
	}
	return street[:end], strings.TrimPrefix(street[end:], separator)
}

// encode returns the register value of a, or nil if a is nil: the trimmed fields, each followed by a NUL.
func (a *Address) encode() *string {
	if a == nil {
		return nil
	}
	var b strings.Builder
	for _, field := range a.fields() {
		value := Trim(*field)
		if field == &a.TaxID && value == "" {
			break // an address without a tax ID has the same encoding, and so the same operation id, in every release
		}
		b.WriteString(value)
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

// territories lists the reserved codes that carriers and customs use for parts of a country: Ascension, Clipperton,
// Sark, Diego Garcia, Ceuta and Melilla, the Canary Islands, Tristan da Cunha and Northern Ireland. Reserved codes that
// name a group of countries, such as EU, or that only duplicate a country's code, such as UK, are left out.
var territories = []string{"AC", "CP", "CQ", "DG", "EA", "IC", "TA", "XI"}

// address validates an optional address of an [Update].
func (f *faults) address(pointer string, update **Address) {
	if update == nil || *update == nil {
		return
	}
	a := *update
	stored := a.normalized()
	before := len(*f)
	for i, field := range a.fields() {
		at, subject := pointer+"/"+addressFields[i], "the field "+addressFields[i]
		switch field {
		case &a.Country:
			f.country(at, stored.Country)
		case &a.Line1, &a.Line2:
			f.street(at, subject, *field)
		default:
			f.text(at, subject, Trim(*field), oneLine, MaxAddressField)
		}
	}
	if len(*f) == before && len(stored.Line1) > MaxAddressField {
		f.add(pointer+"/line1", "the street does not fit into line1 and line2, which hold %d bytes each", MaxAddressField)
	}
}

// street validates each line of a street's field, and reports the first invalid one.
func (f *faults) street(pointer, subject, text string) {
	for _, line := range linesIn(text) {
		if !f.text(pointer, subject, line, oneLine, MaxAddressField) {
			return
		}
	}
}

// country validates a normalized country code.
func (f *faults) country(pointer, code string) {
	_, isCountry := slices.BinarySearch(countries, code)
	switch {
	case code == "UK":
		f.add(pointer, "the country code of the United Kingdom is GB")
	case !isCountry && !slices.Contains(territories, code):
		f.add(pointer, "the country must be an ISO 3166-1 alpha-2 code, such as DE")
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
