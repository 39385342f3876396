package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"text/tabwriter"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/spf13/cobra"

	"cartd/internal/textfile"
)

func compareCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "compare A.json B.json",
		Short: "Tell whether two results of --json differ by more than chance",
		Long: `Compares two results that cartload run or cartload replay has written with --json, and tells whether what differs is more than chance.

The intervals are by bootstrap: stretches of both runs are drawn again and again, as if each drawing had been another run. Where
an interval includes 0, the runs do not differ as far as they can tell: longer ones tell more. CPU time is one number for each
run, without an interval. Neither knows what else the machine was at: repeat both, by turns.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, files []string) error {
			var runs [2]*result
			for i, file := range files {
				r, err := readResult(file)
				if err != nil {
					return &exit{exitFailed, err}
				}
				runs[i] = r
			}
			return compare(cmd.OutOrStdout(), runs[0], runs[1])
		},
	}
}

// readResult reads what run --json has written.
func readResult(path string) (*result, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	r := new(result)
	if err := json.Unmarshal(content, r); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for i := range r.Timeline {
		s := &r.Timeline[i]
		if s.all, err = hdrhistogram.Decode([]byte(s.Histogram)); err != nil {
			return nil, fmt.Errorf("%s: second %d: %w", path, i+1, err)
		}
	}
	if r.Verification != nil && r.Verification.Lag != nil {
		lag := r.Verification.Lag
		if err := errors.Join(lag.FromAnswer.decode(), lag.FromSend.decode()); err != nil {
			return nil, fmt.Errorf("%s: convergence lag: %w", path, err)
		}
	}
	if r.Answered == 0 || len(r.Timeline) == 0 {
		return nil, fmt.Errorf("%s is no result of a run in which requests were answered", path)
	}
	return r, nil
}

// sample is what a part of a run comes to.
type sample struct {
	answered, failed int64
	seconds          float64
	latency          *hdrhistogram.Histogram
	bars             []hdrhistogram.Bar // those of it that hold something, which add up faster
}

func newSample(answered, failed int64, seconds float64, latency *hdrhistogram.Histogram) sample {
	bars := slices.DeleteFunc(latency.Distribution(), func(b hdrhistogram.Bar) bool { return b.Count == 0 })
	return sample{answered, failed, seconds, latency, bars}
}

// together adds samples up.
func together(samples []sample) sample {
	all := sample{latency: hdrhistogram.New(1, samples[0].latency.HighestTrackableValue(), 3)}
	for _, s := range samples {
		all.answered += s.answered
		all.failed += s.failed
		all.seconds += s.seconds
		for _, b := range s.bars {
			_ = all.latency.RecordValues(b.From, b.Count) // they were in range before
		}
	}
	return all
}

// mostStretches is into how many a run is cut at most. Seconds that follow each other are alike, and long stretches less so.
const mostStretches = 30

// stretches cuts a run into parts that are as long.
func stretches(timeline []second) (all []sample) {
	length := (len(timeline) + mostStretches - 1) / mostStretches
	for part := range slices.Chunk(timeline, length) {
		var samples []sample
		for _, s := range part {
			samples = append(samples, newSample(s.Answered, s.Failed, s.Took, s.all))
		}
		z := together(samples)
		all = append(all, newSample(z.answered, z.failed, z.seconds, z.latency))
	}
	return all
}

// measures are what runs are compared by.
var measures = []struct {
	name string
	of   func(sample) float64
}{
	{"answered a second", func(s sample) float64 { return float64(s.answered) / s.seconds }},
	{"failed, %", func(s sample) float64 { return 100 * float64(s.failed) / float64(max(1, s.answered+s.failed)) }},
	{"p50, ms", func(s sample) float64 { return float64(s.latency.ValueAtPercentile(50)) / 1000 }},
	{"p90, ms", func(s sample) float64 { return float64(s.latency.ValueAtPercentile(90)) / 1000 }},
	{"p99, ms", func(s sample) float64 { return float64(s.latency.ValueAtPercentile(99)) / 1000 }},
	{"p99.9, ms", func(s sample) float64 { return float64(s.latency.ValueAtPercentile(99.9)) / 1000 }},
}

// resamples is how often the stretches of a run are drawn again.
const resamples = 400

// intervals returns for each measure between what 95 of 100 differences of b and a are.
func intervals(a, b []sample) [][2]float64 {
	random := rand.New(rand.NewPCG(1, 2)) // the same files make the same intervals
	draw := func(samples []sample) sample {
		drawn := make([]sample, len(samples))
		for i := range drawn {
			drawn[i] = samples[random.IntN(len(samples))]
		}
		return together(drawn)
	}
	differences := make([][]float64, len(measures))
	for range resamples {
		x, y := draw(a), draw(b)
		for i, m := range measures {
			differences[i] = append(differences[i], m.of(y)-m.of(x))
		}
	}
	all := make([][2]float64, len(measures))
	for i, d := range differences {
		slices.Sort(d)
		all[i] = [2]float64{d[resamples/40], d[resamples-1-resamples/40]}
	}
	return all
}

// compare prints what differs between two runs.
func compare(w io.Writer, a, b *result) error {
	if a.Closed != b.Closed {
		return &exit{exitFailed, errors.New("one load was open and the other one closed: their latencies are not the same thing")}
	}
	if x, y := a.load(), b.load(); x != y {
		fmt.Fprintf(w, "The loads are not the same:\n  A: %s\n  B: %s\n\n", x, y)
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(t, "\tA\tB\tdifference\t95 % confidence\t\t")
	x, y := stretches(a.Timeline), stretches(b.Timeline)
	for i, interval := range intervals(x, y) {
		before, after := measures[i].of(together(x)), measures[i].of(together(y))
		said := "differs"
		if interval[0] <= 0 && interval[1] >= 0 {
			said = "may be chance"
		}
		fmt.Fprintf(t, "%s\t%.2f\t%.2f\t%s\t%+.2f to %+.2f\t%s\t\n", measures[i].name, before, after, change(before, after), interval[0], interval[1], said)
	}
	cpu := func(name string, of func(usages) float64) {
		if before, after := of(a.Processes), of(b.Processes); before > 0 && after > 0 {
			fmt.Fprintf(t, "%s\t%.1f\t%.1f\t%s\t\t\t\n", name, before, after, change(before, after))
		}
	}
	cpu("CPU of the servers, µs a request", usages.servers)
	cpu("of the generator", usages.generator)
	return t.Flush()
}

// change says by how much b is more or less than a.
func change(a, b float64) string {
	if a == 0 {
		return fmt.Sprintf("%+.2f", b)
	}
	return fmt.Sprintf("%+.1f %%", (b/a-1)*100)
}
