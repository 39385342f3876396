package report

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// The area of a chart in which lines are drawn, in units of its SVG.
const (
	chartWidth  = 720.0
	chartHeight = 200.0
)

// chart is what report.html draws as SVG.
type chart struct {
	Title string
	Lines []chartLine
	X, Y  []tick
}

// chartLine is a line of a chart.
type chartLine struct {
	Name   string
	Color  int
	Points string // as a polyline has them
}

// Colors of lines, as the page names them.
const (
	blue = iota
	green
	orange
	red
)

// tick is a place on an axis.
type tick struct {
	At    float64
	Label string
}

// point is a place in a chart before it is drawn.
type point struct{ x, y float64 }

// scale turns values into places on an axis.
type scale struct {
	from, to float64
	log      bool
	length   float64
}

func (s scale) at(v float64) float64 {
	if s.log {
		return s.length * math.Log(max(v, s.from)/s.from) / math.Log(s.to/s.from)
	}
	return s.length * (v - s.from) / (s.to - s.from)
}

// linear returns a scale from 0 to a value above it, and up to 10 ticks.
func linear(to, length float64, label func(float64) string) (scale, []tick) {
	step := math.Pow(10, math.Floor(math.Log10(to)))
	switch {
	case to/step < 2:
		step /= 5
	case to/step < 5:
		step /= 2
	}
	s := scale{to: to, length: length}
	var ticks []tick
	for i := range int(to/step+1e-9) + 1 {
		v := float64(i) * step
		ticks = append(ticks, tick{s.at(v), label(v)})
	}
	return s, ticks
}

// logarithmic returns a scale over whole powers of ten, and its ticks.
func logarithmic(lo, hi, length float64, label func(float64) string) (scale, []tick) {
	first := math.Floor(math.Log10(lo))
	last := max(first+1, math.Ceil(math.Log10(hi)))
	s := scale{from: math.Pow(10, first), to: math.Pow(10, last), log: true, length: length}
	var ticks []tick
	for power := first; power <= last; power++ {
		v := math.Pow(10, power)
		ticks = append(ticks, tick{s.at(v), label(v)})
	}
	return s, ticks
}

// draw adds a line to a chart.
func (c *chart) draw(name string, color int, x, y scale, points []point) {
	var b strings.Builder
	for _, p := range points {
		fmt.Fprintf(&b, "%.1f,%.1f ", x.at(p.x), chartHeight-y.at(p.y))
	}
	c.Lines = append(c.Lines, chartLine{name, color, strings.TrimSpace(b.String())})
}

// Labels of ticks.
func plain(v float64) string { return strconv.FormatFloat(v, 'g', 6, 64) }

func milliseconds(v float64) string { return plain(v) + " ms" }

func seconds(v float64) string { return time.Duration(v * float64(time.Second)).String() }
