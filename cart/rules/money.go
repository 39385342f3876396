package rules

import (
	"strings"
)

// Money is an amount in minor units of a currency.
type Money struct {
	Amount   int64
	Currency string // ISO 4217
}

// currencies are the active codes of ISO 4217 that name a currency of a country or a union.
const currencies = `
	AED AFN ALL AMD AOA ARS AUD AWG AZN BAM BBD BDT BHD BIF BMD BND BOB BRL BSD BTN BWP BYN BZD
	CAD CDF CHF CLP CNY COP CRC CUP CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GEL GHS
	GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS INR IQD IRR ISK JMD JOD JPY KES KGS KHR KMF KPW
	KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MAD MDL MGA MKD MMK MNT MOP MRU MUR MVR MWK MXN MYR
	MZN NAD NGN NIO NOK NPR NZD OMR PAB PEN PGK PHP PKR PLN PYG QAR RON RSD RUB RWF SAR SBD SCR
	SDG SEK SGD SHP SLE SOS SRD SSP STN SVC SYP SZL THB TJS TMT TND TOP TRY TTD TWD TZS UAH UGX
	USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG`

var isCurrency = func() map[string]bool {
	known := make(map[string]bool)
	for code := range strings.FieldsSeq(currencies) {
		known[code] = true
	}
	return known
}()

// Currencies returns those that carts can be in, sorted.
func Currencies() []string { return strings.Fields(currencies) }

const unknownCurrency = "%q is not a supported ISO 4217 currency code"

// CheckCurrency refuses a currency that no cart can be in.
func CheckCurrency(code string) error {
	if !isCurrency[code] {
		return invalid("/currency", unknownCurrency, code)
	}
	return nil
}

// Decimals returns how many digits the minor unit of a currency has by ISO 4217, and whether carts can be in it.
func Decimals(currency string) (digits int, ok bool) {
	switch currency {
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0, true
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3, true
	}
	return 2, isCurrency[currency]
}
