//go:build release && linux

package bench

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"cartd/internal/cartload/driver"
	"cartd/test/internal/harness"
)

// BenchmarkLongCarts compares the CPU time of adds to carts of 1,000 lines with the same adds to carts of five lines,
// on a node with SQLite. Each round uses fresh carts, because adds make a cart's state grow. Run it with make
// bench-long.
func BenchmarkLongCarts(b *testing.B) {
	if *benchRounds == 0 {
		b.Skip("takes minutes; use make bench-long")
	}
	const carts = 100 // of each length
	variants := []addVariant{
		{name: "minimal", description: "minimal responses", limit: 1.5, minimal: true},
		{name: "whole", description: "full responses"},
		{name: "gzip", description: "full responses with gzip", gzip: true},
	}
	dir, all := b.TempDir(), len(variants)*carts*(*benchRounds)
	short, long := storeCopies(b, dir, 5, all), storeCopies(b, dir, 1000, all)
	var res results
	for _, variant := range variants {
		b.Run(variant.name, func(b *testing.B) {
			p := harness.Start(b, dir)
			defer p.Terminate()
			a := measurement{name: "add to 1,000 lines vs. five, " + variant.description + ": CPU time", unit: "×", limit: variant.limit}
			var baseline []float64
			for range *benchRounds {
				µs := variant.measure(b, p, short[:carts], 5)
				baseline, a.values = append(baseline, µs), append(a.values, variant.measure(b, p, long[:carts], 1000)/µs)
				short, long = short[carts:], long[carts:]
			}
			a.baseline = fmt.Sprintf("%.0f µs with five lines", harness.SpreadOf(baseline).Middle)
			res.measurements = append(res.measurements, a)
		})
	}
	res.print()
}

// addVariant selects the headers that clients send with their adds, in addition to a key and a context.
type addVariant struct {
	name, description string
	limit             float64
	minimal, gzip     bool
}

// measure returns the CPU time per add in µs. Each cart has one client, which adds to five lines spread evenly over the
// cart. Long and short carts get the same number of adds.
func (w addVariant) measure(b *testing.B, p *harness.Process, carts []string, lines int) float64 {
	const connections = 25 // divides the number of carts, so each cart stays on one connection
	l := &load{tb: b, targets: targetsOf(p)}
	l.each(connections, len(carts), func(c *driver.Client, i int) error {
		_, err := readCart(c, carts[i], 0)
		return err
	})
	n := int(*benchDuration / (100 * time.Microsecond))
	if !w.minimal {
		n /= 5
	}
	before := cpuOf(b, p.Cmd.Process.Pid)
	l.each(connections, n, func(c *driver.Client, i int) error {
		cart, line := i%len(carts), (2*(i/len(carts)%5)+1)*lines/10
		return w.add(c, carts[cart], line)
	})
	return (cpuOf(b, p.Cmd.Process.Pid) - before) * 1e6 / float64(n)
}

// add adds one unit to a line.
func (w addVariant) add(c *driver.Client, cart string, line int) error {
	header := slices.Clone(jsonHeader)
	if w.minimal {
		header = append(header, driver.Field{Name: "Prefer", Value: "return=minimal"})
	}
	if w.gzip {
		header = append(header, driver.Field{Name: "Accept-Encoding", Value: "gzip"})
	}
	a, err := asShopper(c, driver.Request{Method: "POST", Path: cartPath + cart + addPath, Header: header, Body: fmt.Sprintf(`{"sku":"SKU-%04d"}`, line)})
	switch {
	case err != nil:
		return err
	case a.Status != 200:
		return fmt.Errorf("add: %d %s", a.Status, a.Body)
	case w.minimal && a.Header.Get("Preference-Applied") == "":
		return errors.New("the response has no Preference-Applied header")
	}
	return nil
}
