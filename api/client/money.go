package client

import (
	"cartd/internal/base/currency"
	"cartd/internal/base/fixedpoint"
)

// String returns the amount in major units with its currency, such as "14.00 EUR" or "1400 JPY".
func (m Money) String() string { return m.Decimal() + " " + m.Currency }

// Decimal returns the amount in major units, with the decimal places of ISO 4217, such as "14.00".
func (m Money) Decimal() string { return fixedpoint.Format(m.Amount, currency.Decimals(m.Currency)) }
