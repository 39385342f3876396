package rules

import (
	"strings"

	"cartd/internal/base/currency"
)

// Money is an amount in minor units of a currency.
type Money struct {
	Amount   int64
	Currency string // ISO 4217
}

// currencies lists the active ISO 4217 codes of national and monetary union currencies.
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

// Currencies returns the supported currency codes, sorted.
func Currencies() []string { return strings.Fields(currencies) }

const unknownCurrency = "%q is not a supported ISO 4217 currency code"

// CheckCurrency returns an [Invalid] error if code is not a supported currency.
func CheckCurrency(code string) error {
	if !isCurrency[code] {
		return invalid("/currency", unknownCurrency, code)
	}
	return nil
}

// Decimals returns the number of decimal places of a currency according to ISO 4217, and whether the currency is
// supported.
func Decimals(code string) (digits int, ok bool) { return currency.Decimals(code), isCurrency[code] }
