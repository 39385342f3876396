// Package progress displays the progress of a job: as a bar on a terminal, and as periodic lines elsewhere.
package progress

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
)

// Update intervals. A terminal is redrawn in place, whereas lines accumulate in other output.
const (
	redrawEvery = 100 * time.Millisecond
	lineEvery   = 5 * time.Second
)

// job is a task whose progress can be displayed.
type job interface {
	Position() (done, all int64)
	Text() string      // returns a one-line summary
	Details() []string // returns extra lines, shown only on a terminal
}

// progress displays one job until it is stopped.
type progress struct {
	job      job
	w        io.Writer
	terminal bool
	color    bool

	stop chan struct{}
	done sync.WaitGroup
}

// Show displays the progress of j on w until stop is called. On a terminal, stop also erases the display.
func Show(j job, w io.Writer) (stop func()) {
	p := &progress{
		job:      j,
		w:        w,
		terminal: isTerminal(w),
		color:    os.Getenv("NO_COLOR") == "",
		stop:     make(chan struct{}),
	}
	p.done.Go(p.run)
	return func() {
		close(p.stop)
		p.done.Wait()
	}
}

// isTerminal reports whether w is a terminal that supports escape sequences.
func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb"
}

func (p *progress) run() {
	every := lineEvery
	if p.terminal {
		every = redrawEvery
	}
	t := time.NewTicker(every)
	defer t.Stop()
	for {
		select {
		case <-t.C:
			if p.terminal {
				p.redraw()
			} else {
				_, _ = fmt.Fprintln(p.w, p.job.Text())
			}
		case <-p.stop:
			if p.terminal {
				_, _ = fmt.Fprint(p.w, erase)
			}
			return
		}
	}
}

const (
	// barWidth is the maximum width of the bar, in columns.
	barWidth = 30
	// erase moves the cursor to the start of its line and clears the screen from there down.
	erase = "\r\x1b[J"
)

// redraw replaces the previous display with the current bar and details.
func (p *progress) redraw() {
	text := p.job.Text()
	columns := p.columns()
	bar := max(0, min(barWidth, columns-len(text)-3))
	done, all := p.job.Position()
	filled := 0
	if all > 0 {
		filled = int(min(done, all) * int64(bar) / all)
	}
	full, rest := strings.Repeat("█", filled), strings.Repeat("░", bar-filled)
	if p.color {
		full = "\x1b[32m" + full + "\x1b[0m"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "%s%s%s  %s", erase, full, rest, text)
	more := p.job.Details()
	for _, line := range more {
		fmt.Fprintf(&b, "\n%s", line[:min(len(line), columns-1)])
	}
	if len(more) > 0 {
		fmt.Fprintf(&b, "\r\x1b[%dA", len(more)) // move the cursor back up for the next redraw
	}
	_, _ = fmt.Fprint(p.w, b.String())
}

// columns returns the terminal's current width, or 80 if it is unknown.
func (p *progress) columns() int {
	if f, ok := p.w.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			return columns
		}
	}
	return 80
}
