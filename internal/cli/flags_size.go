package cli

import (
	"errors"
	"math"
	"strconv"
	"strings"
)

// byteSize is a flag value for a number of bytes, with an optional binary unit such as MiB.
type byteSize int64

// Set parses a size such as 1073741824, 1GiB or 1.5GiB.
func (b *byteSize) Set(text string) error {
	for _, unit := range sizeUnits {
		number, ok := strings.CutSuffix(text, unit.suffix)
		if !ok {
			continue
		}
		n, err := strconv.ParseFloat(number, 64)
		bytes := n * float64(unit.size)
		inRange := bytes >= 0 && bytes < math.MaxInt64
		if err == nil && inRange {
			*b = byteSize(bytes)
			return nil
		}
		break
	}
	return errors.New("must be a number of bytes, optionally followed by KiB, MiB, GiB or TiB")
}

func (b byteSize) String() string {
	for _, unit := range sizeUnits {
		if n := int64(b); n > 0 && n%unit.size == 0 {
			return strconv.FormatInt(n/unit.size, 10) + unit.suffix
		}
	}
	return "0B"
}

// Type returns the placeholder that --help shows for the flag's value.
func (b *byteSize) Type() string { return "size" }

var sizeUnits = []struct {
	suffix string
	size   int64
}{{"TiB", 1 << 40}, {"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"B", 1}, {"", 1}}
