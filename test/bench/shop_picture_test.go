//go:build release && linux

package bench

import (
	"fmt"
	"slices"
	"strings"

	"cartd/test/internal/harness"
)

// The chart's size in pixels, and its axes per minute.
const (
	chartWidth, chartHeight   = 540, 250
	maxShoppers, shoppersStep = 1000, 200
	maxOrders, ordersStep     = 250, 50
)

// ordersPoint is a crowd and its orders, both per minute of arrivals.
type ordersPoint struct{ shoppers, orders float64 }

func (p ordersPoint) x() float64 { return chartWidth * p.shoppers / maxShoppers }
func (p ordersPoint) y() float64 { return chartHeight * (1 - p.orders/maxOrders) }

// drawOrders returns an SVG picture of the median orders against the size of the crowd.
func (res *results) drawOrders() []byte {
	crowds := slices.DeleteFunc(slices.Clone(shopCrowds), func(c shopCrowd) bool { return c.scenario != sizesScenario })
	slices.SortFunc(crowds, func(a, b shopCrowd) int { return a.rate - b.rate })
	perMinute := func(orders []float64) float64 { return harness.SpreadOf(orders).Middle / benchDuration.Minutes() }
	var points []ordersPoint
	for _, c := range crowds {
		row := res.row(c.ordersRow())
		shoppers := 60 * float64(c.rate)
		points = append(points, ordersPoint{shoppers, perMinute(row.values)})
	}

	var b strings.Builder
	title := fmt.Sprintf("Orders a minute, with a back end of %d workers and %d ms a call", smallPool.workers, smallPool.callTime.Milliseconds())
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 720 355" width="720" font-family="sans-serif" font-size="13" fill="#1f2937">
<title>%[1]s</title>
<rect width="100%%" height="100%%" fill="#fff"/>
<g transform="translate(50 50)">
<text y="-24" font-weight="bold">%[1]s</text>
`, title)
	drawAxes(&b)
	everyBuyer := ordersPoint{maxShoppers, maxShoppers * buyerShare}
	fmt.Fprintf(&b, `<path d="M0 %dL%.0f %.0f" stroke="#6b7280" stroke-dasharray="5 4"/><text x="%.0[2]f" y="%.0f" dx="8">All buyers</text>`+"\n",
		chartHeight, everyBuyer.x(), everyBuyer.y())
	drawCurve(&b, points)
	b.WriteString("</g>\n</svg>\n")
	return []byte(b.String())
}

func drawAxes(b *strings.Builder) {
	for p := (ordersPoint{}); p.orders <= maxOrders; p.orders += ordersStep {
		fmt.Fprintf(b, `<path d="M0 %.0fh%d" stroke="#d1d5db"/>`, p.y(), chartWidth)
		fmt.Fprintf(b, `<text x="-6" y="%.0f" text-anchor="end">%.0f</text>`+"\n", p.y()+4, p.orders)
	}
	for p := (ordersPoint{}); p.shoppers <= maxShoppers; p.shoppers += shoppersStep {
		fmt.Fprintf(b, `<text x="%.0f" y="%d" text-anchor="middle">%.0f</text>`+"\n", p.x(), chartHeight+20, p.shoppers)
	}
	fmt.Fprintf(b, `<text x="%d" y="%d" text-anchor="middle">New shoppers a minute; %.0f%% want to buy</text>`+"\n",
		chartWidth/2, chartHeight+42, 100*buyerShare)
}

func drawCurve(b *strings.Builder, points []ordersPoint) {
	const color = "#1d4ed8"

	var line []string
	for _, p := range points {
		line = append(line, fmt.Sprintf("%.0f,%.0f", p.x(), p.y()))
		fmt.Fprintf(b, `<circle cx="%.0f" cy="%.0f" r="4" fill=%q/>`+"\n", p.x(), p.y(), color)
	}
	fmt.Fprintf(b, `<polyline points=%q fill="none" stroke=%q stroke-width="2.5"/>`+"\n", strings.Join(line, " "), color)
	fmt.Fprintf(b, `<text x="%d" y="25" font-weight="bold" fill=%q>● Orders</text>`+"\n", chartWidth+8, color)
}
