package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"cartd/internal/workload"
)

// witnesses are clients at work that keep a ledger.
type witnesses struct {
	*workload.Run
	lags  *lags // nil: there is one target
	flags *verifyFlags
	began time.Time
}

func (f *verifyFlags) start(ctx context.Context) (*witnesses, error) {
	regions, err := parseTargets(f.targets)
	if err != nil {
		return nil, err
	}
	o := workload.Options{
		Carts: f.carts, Clients: f.clients, Rest: f.rest, Seed: cmp.Or(f.seed, rand.Uint64()),
		FollowReady: f.followReady, Timeout: f.timeout, Patience: f.retryFor, Header: f.header,
	}
	for _, r := range regions {
		for _, target := range r.targets {
			o.Nodes = append(o.Nodes, workload.Node{Name: target, Region: r.name, API: func() string { return target }})
		}
	}
	if err := checkListening(ctx, allTargets(regions)); err != nil {
		return nil, err
	}
	w := &witnesses{flags: f, began: time.Now()}
	if len(o.Nodes) > 1 {
		w.lags = newLags(len(regions))
		o.Follow = &workload.Follow{Carts: followed, Within: f.converge, Sighted: w.lags.add}
	}
	w.Run, err = workload.Start(ctx, o)
	return w, err
}

// await returns when the clients have written for long enough, or when ctx ends.
func (w *witnesses) await(ctx context.Context) {
	over := time.After(w.flags.duration)
	ticker := time.NewTicker(10 * time.Millisecond)
	defer ticker.Stop()
	for w.flags.writes == 0 || w.Totals().Acknowledged < w.flags.writes {
		select {
		case <-ticker.C:
		case <-over:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (w *witnesses) position() (done, all int64) {
	if w.flags.writes > 0 {
		return w.Totals().Acknowledged, w.flags.writes
	}
	return int64(min(time.Since(w.began), w.flags.duration).Seconds()), int64(w.flags.duration.Seconds())
}

func (w *witnesses) text() string {
	t := w.Totals()
	return fmt.Sprintf("%s writes acknowledged, %s reads, %s attempts repeated, %s answers wrong",
		thousands(t.Acknowledged), thousands(t.Reads), thousands(sum(t.Retries)), thousands(t.Wrong+t.Sessions))
}

func (w *witnesses) details() []string {
	if w.lags == nil {
		return nil
	}
	return []string{"  " + w.lags.text()}
}

// audit stops the clients, and compares what all targets show with the ledger.
func (w *witnesses) audit(ctx context.Context) (*verification, error) {
	w.Finish()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	auditing, cancel := context.WithTimeout(ctx, w.flags.converge)
	defer cancel()
	v := w.Audit(auditing)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	t := w.Totals()
	z := &verification{
		Acknowledged: t.Acknowledged, ByPeers: t.ByPeers, Unknown: t.Unknown, Reads: t.Reads, Carts: t.Created, Retries: t.Retries,
		Lost: v.Lost, Resurfaced: v.Resurfaced, Doubled: v.Doubled, Sessions: v.Sessions, Wrong: v.Wrong, Unequal: v.Unequal,
		Converged: v.Converged.Seconds(), Findings: first(v.Findings), findings: len(v.Findings),
	}
	if w.lags != nil {
		z.Lag = w.lags.sum()
	}
	return z, nil
}

func (w *witnesses) writeLedger(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	return errors.Join(w.WriteLedger(file), file.Close())
}

// verification is what became of what clients were told.
type verification struct {
	Acknowledged int64            `json:"acknowledged"` // writes
	ByPeers      int64            `json:"by_peers"`     // of these, by nodes and not the database
	Unknown      int64            `json:"unknown"`      // writes that were not answered, and may have happened
	Reads        int64            `json:"reads"`
	Carts        int64            `json:"carts"`
	Retries      map[string]int64 `json:"retries"` // by reason

	Lost       int      `json:"lost"`
	Resurfaced int      `json:"resurfaced"`
	Doubled    int      `json:"doubled"`
	Sessions   int      `json:"went_back"` // answers behind what their client had read or written
	Wrong      int      `json:"wrong"`     // answers that may never be, and requests that nobody took in time
	Unequal    int      `json:"unequal"`   // carts that were not the same at all targets in time
	Converged  float64  `json:"converged_seconds"`
	Findings   []string `json:"findings"`

	Lag *convergence `json:"convergence_lag,omitempty"` // none with one target

	findings int // of which Findings are the first
}

// wrong says in one line what does not hold, or nothing.
func (v *verification) wrong() string {
	var parts []string
	for _, part := range []struct {
		n    int
		what string
	}{
		{v.Lost, "writes lost"},
		{v.Resurfaced, "removals undone"},
		{v.Doubled, "writes counted twice"},
		{v.Sessions, "answers that went back"},
		{v.Wrong, "answers wrong"},
		{v.Unequal, "carts not the same everywhere"},
	} {
		if part.n > 0 {
			parts = append(parts, fmt.Sprintf("%s: %d", part.what, part.n))
		}
	}
	return strings.Join(parts, ", ")
}

func (v *verification) print(w io.Writer) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(name string, n int64, note string) {
		fmt.Fprintln(t, strings.TrimRight(name+"\t"+thousands(n)+"\t"+note, "\t"))
	}
	line("writes acknowledged", v.Acknowledged, fmt.Sprintf("%s by peers, %s by databases; to %s carts", thousands(v.ByPeers), thousands(v.Acknowledged-v.ByPeers), thousands(v.Carts)))
	line("of unknown outcome", v.Unknown, "")
	line("reads", v.Reads, "")
	line("attempts repeated", sum(v.Retries), breakdown(v.Retries))
	line("lost", int64(v.Lost), "")
	line("removed and back", int64(v.Resurfaced), "")
	line("counted twice", int64(v.Doubled), "")
	line("answers that went back", int64(v.Sessions), "behind what their client had read or written")
	line("wrong answers", int64(v.Wrong), "")
	line("carts that differ", int64(v.Unequal), fmt.Sprintf("%.2f s after the last answer", v.Converged))
	if v.Lag == nil {
		fmt.Fprintln(t, "convergence lag\tnothing to measure: it takes two targets")
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if v.Lag != nil {
		if err := v.Lag.print(w); err != nil {
			return err
		}
	}
	if v.Retries["rate-limited"] > 0 {
		fmt.Fprintln(w, "\n429: "+rateLimitHint)
	}
	return some(w, "findings", v.Findings, v.findings)
}
