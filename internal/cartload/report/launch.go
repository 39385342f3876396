package report

import (
	"bytes"
	"strings"

	"cartd/internal/cartload/result"
)

// Launch renders the result of a launch as one page.
func Launch(l *result.Launch) ([]byte, error) {
	var tables strings.Builder
	if err := l.Print(&tables); err != nil {
		return nil, err
	}
	colors := []int{blue, green, gray, orange, purple, red}
	var curves []curve
	purchaseSteps := l.Steps[:min(len(l.Steps), len(colors))] // the further steps of --elements appear only in the table
	for i, step := range purchaseSteps {
		if values := step.Values(); values.TotalCount() > 0 {
			curves = append(curves, curve{step.Name, colors[i], values})
		}
	}
	charts := []chart{unitsSold(l)}
	if len(curves) > 0 {
		charts = append(charts, byPercentile("Latency of each step by percentile", curves...))
	}
	var page bytes.Buffer
	err := reportTemplate.Execute(&page, []map[string]any{{
		"Load": l.Load(), "Started": l.Started.Format(timeLayout), "Targets": strings.Join(l.Targets, ", "),
		"Charts": charts, "Tables": tables.String(),
	}})
	return page.Bytes(), err
}

// unitsSold charts the sales over time, against the units that were left at the start.
func unitsSold(l *result.Launch) chart {
	c := chart{Title: "Units sold"}
	sold, left := float64(len(l.Sales)), float64(l.Limit-l.SoldBefore)
	points := []point{{0, 0}}
	for i, at := range l.Sales {
		points = append(points, point{at, float64(i)}, point{at, float64(i + 1)})
	}
	var x, y scale
	x, c.X = linear(max(l.Seconds, 1), chartWidth, seconds)
	y, c.Y = linear(max(sold, left, 5), chartHeight, plain)
	c.draw("limit", red, x, y, []point{{0, left}, {l.Seconds, left}})
	c.draw("sold", blue, x, y, append(points, point{l.Seconds, sold}))
	return c
}
