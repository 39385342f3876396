// Package currency knows the minor units of currencies. It has no imports, so that both the server and its client can use it.
package currency

// Decimals returns the number of decimal places of a currency according to ISO 4217. It returns 2 for an unknown code.
func Decimals(code string) int {
	switch code {
	case "BIF", "CLP", "DJF", "GNF", "ISK", "JPY", "KMF", "KRW", "PYG", "RWF", "UGX", "VND", "VUV", "XAF", "XOF", "XPF":
		return 0
	case "BHD", "IQD", "JOD", "KWD", "LYD", "OMR", "TND":
		return 3
	}
	return 2
}
