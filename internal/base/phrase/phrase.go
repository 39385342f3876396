// Package phrase recognizes prose in fields that should hold a number.
package phrase

import (
	"regexp"
	"strings"
)

// allowance matches a count in digits or words, then "per" or an equivalent, and then words. It excludes a second number
// and a leading clause, either of which may be a total.
var allowance = regexp.MustCompile(`(?i)^[\pL .:]*(\d+` + unit + ` ?/ ?|(\d+` + unit + `|\pL) (per|pro|je|par|por) )\pL\D*$`)

const unit = `( ?\pL+\.?)?`

// IsAllowance reports whether text is a phrase like "2 per customer", which cannot mean a limit on all sales together.
func IsAllowance(text string) bool {
	return allowance.MatchString(strings.Join(strings.Fields(text), " "))
}
