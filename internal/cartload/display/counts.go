// Package display writes counts and tables for people.
package display

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Thousands groups the digits of n, which is not negative.
func Thousands(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Breakdown lists counts, the greatest first.
func Breakdown(counts map[string]int64) string {
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	for i, name := range names {
		names[i] = name + " " + Thousands(counts[name])
	}
	return strings.Join(names, ", ")
}

// Sum adds counts up.
func Sum(counts map[string]int64) (n int64) {
	for _, c := range counts {
		n += c
	}
	return n
}
