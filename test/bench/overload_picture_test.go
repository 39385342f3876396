//go:build release && linux

package bench

import (
	"fmt"
	"math"
	"strings"

	"cartd/internal/cartload/driver"
)

// The layout of the picture, in pixels.
const (
	pictureWidth = 720
	panelLeft    = 72
	panelWidth   = 624
	panelHeight  = 150
	panelPitch   = 220
	firstPanel   = 70
)

const withoutColor, withColor = "#c2410c", "#1d4ed8"

// panel is one chart over the seconds of a run.
type panel struct {
	title, unit string
	step        float64 // between grid lines, if three of them suffice
	value       func(*overloadRun, *driver.Tally) float64
}

var overloadPanels = []panel{
	{"p90 of served requests", " ms", 1000, func(_ *overloadRun, t *driver.Tally) float64 { return msAt(t.Successes, 90) }},
	{"Served requests, against the capacity", "%", 50, func(r *overloadRun, t *driver.Tally) float64 {
		return 100 * float64(t.Answered) / r.capacity
	}},
}

// drawOverload returns an SVG picture that compares two runs.
func drawOverload(without, with *overloadRun) []byte {
	var b strings.Builder
	height := firstPanel + len(overloadPanels)*panelPitch - 30
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" width="%[1]d" font-family="sans-serif" font-size="13" fill="#1f2937">
<title>One node at 1.5 times its capacity, with and without --max-queue-delay</title>
<rect width="100%%" height="100%%" fill="#fff"/>
<text x="%[3]d" y="22" font-weight="bold" fill=%[4]q>- - Without the flag</text>
<text x="240" y="22" font-weight="bold" fill=%[5]q>— With %[6]s</text>
`, pictureWidth, height, panelLeft, withoutColor, withColor, strings.Join(shedding, " "))
	for i, p := range overloadPanels {
		fmt.Fprintf(&b, "<g transform=\"translate(%d %d)\">\n", panelLeft, firstPanel+i*panelPitch)
		p.draw(&b, without, with)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return []byte(b.String())
}

func (p panel) draw(b *strings.Builder, without, with *overloadRun) {
	const gridLines = 3
	highest := 0.0
	for _, r := range []*overloadRun{without, with} {
		for _, t := range r.seconds {
			highest = max(highest, p.value(r, t))
		}
	}
	top := gridLines * p.step * math.Ceil(highest/gridLines/p.step)
	x := func(second float64) float64 { return panelWidth * second / (overloadSeconds + recoverySeconds) }
	y := func(value float64) float64 { return panelHeight * (1 - value/top) }

	fmt.Fprintf(b, "<text y=\"-24\" font-weight=\"bold\">%s</text>\n", p.title)
	fmt.Fprintf(b, "<rect width=\"%.0f\" height=\"%d\" fill=\"#f3f4f6\"/>\n", x(overloadSeconds), panelHeight)
	fmt.Fprintf(b, "<text y=\"-6\">Load: 1.5 times the capacity</text><text x=\"%.0f\" y=\"-6\">Half the capacity</text>\n", x(overloadSeconds))
	for i := range gridLines + 1 {
		value := top * float64(i) / gridLines
		fmt.Fprintf(b, "<path d=\"M0 %.0fh%d\" stroke=\"#d1d5db\"/><text x=\"-6\" y=\"%.0f\" text-anchor=\"end\">%.0f%s</text>\n",
			y(value), panelWidth, y(value)+4, value, p.unit)
	}
	for second := 0.0; second <= overloadSeconds+recoverySeconds; second += 3 {
		fmt.Fprintf(b, "<text x=\"%.0f\" y=\"%d\" text-anchor=\"middle\">%.0f s</text>\n", x(second), panelHeight+18, second)
	}
	line := func(r *overloadRun, color, dashes string) {
		var points []string
		for i, t := range r.seconds {
			points = append(points, fmt.Sprintf("%.0f,%.1f", x(float64(i)+0.5), y(p.value(r, t))))
		}
		fmt.Fprintf(b, "<polyline points=%q fill=\"none\" stroke=%q stroke-width=\"2.5\" stroke-dasharray=%q/>\n", strings.Join(points, " "), color, dashes)
	}
	line(without, withoutColor, "7 4")
	line(with, withColor, "none")
}
