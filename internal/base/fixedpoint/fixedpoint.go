// Package fixedpoint formats fixed-point numbers, such as amounts of money in minor units.
package fixedpoint

import (
	"strconv"
	"strings"
)

// Format returns n divided by 10 to the power of places, with exactly that many decimals. Format(1250, 2) is "12.50".
func Format(n int64, places int) string {
	digits, negative := strings.CutPrefix(strconv.FormatInt(n, 10), "-")
	if places > 0 {
		digits = strings.Repeat("0", max(0, places+1-len(digits))) + digits
		point := len(digits) - places
		digits = digits[:point] + "." + digits[point:]
	}
	if negative {
		return "-" + digits
	}
	return digits
}
