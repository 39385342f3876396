// Package progress tells how far a job is: as a bar on a terminal, and else as lines.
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

// How often progress is told: on a terminal it is drawn again, elsewhere lines add up.
const (
	redrawEvery = 100 * time.Millisecond
	lineEvery   = 5 * time.Second
)

// job is what progress is told of.
type job interface {
	Position() (done, all int64)
	Text() string      // one line
	Details() []string // more lines, for a terminal
}

// progress tells how far a job is until it is stopped.
type progress struct {
	job      job
	w        io.Writer
	terminal bool
	color    bool

	stop chan struct{}
	done sync.WaitGroup
}

// Show starts to tell on w. Call the function that it returns to end that; what was drawn on a terminal is then gone.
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

// isTerminal reports whether w is a terminal on which can be drawn.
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
	// barWidth is that of the bar where there is room, in columns.
	barWidth = 30
	// erase clears from the line of the cursor to the end of the terminal, and leaves the cursor at the begin of its line.
	erase = "\r\x1b[J"
)

// redraw draws the bar and the lines in the place of those before.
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
		fmt.Fprintf(&b, "\r\x1b[%dA", len(more)) // up, so that the next one begins there
	}
	_, _ = fmt.Fprint(p.w, b.String())
}

// columns is the width of the terminal, which may change at any time.
func (p *progress) columns() int {
	if f, ok := p.w.(*os.File); ok {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns > 0 {
			return columns
		}
	}
	return 80
}
