package result

import (
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/base/textfile"
	"cartd/internal/cartload/driver"
)

// Rounds holds the results of a load that was run several times.
type Rounds struct {
	Runs    []*Result `json:"rounds"`
	Against []*Result `json:"against,omitempty"` // runs against the --against servers, which alternated with Runs
}

// Records returns the latency tables of all runs as CSV records, with a header.
func (rounds Rounds) Records() [][]string {
	records := [][]string{append([]string{"targets", "round"}, new(Result).Records()[0]...)}
	for _, side := range [][]*Result{rounds.Runs, rounds.Against} {
		for i, r := range side {
			for _, record := range r.Records()[1:] {
				records = append(records, append([]string{strings.Join(r.Targets, " "), strconv.Itoa(i + 1)}, record...))
			}
		}
	}
	return records
}

// Read reads a file written by --json. A single result is returned as one round.
func Read(path string) (Rounds, error) {
	content, err := textfile.ReadFile(path)
	if err != nil {
		return Rounds{}, err
	}
	return Parse(path, content)
}

// Parse is like [Read], given the file's content.
func Parse(path string, content []byte) (Rounds, error) {
	var file struct {
		Result
		Rounds
	}
	if err := json.Unmarshal(content, &file); err != nil {
		return Rounds{}, fmt.Errorf("%s is not a result file written by --json: %w", path, err)
	}
	if len(file.Runs) == 0 {
		file.Runs = []*Result{&file.Result}
	}
	for _, r := range slices.Concat(file.Runs, file.Against) {
		empty := r == nil || r.Requests <= 0 || r.Seconds <= 0 || len(r.Timeline) == 0
		if empty {
			return Rounds{}, fmt.Errorf("%s is not the result of a run that sent requests", path)
		}
		if err := r.check(); err != nil {
			return Rounds{}, fmt.Errorf("%s: %w", path, err)
		}
		r.upgrade()
	}
	return file.Rounds, nil
}

// check returns an error if any histogram in the result is corrupt.
func (r *Result) check() error {
	for i, s := range r.Timeline {
		if _, err := hdrhistogram.Decode([]byte(s.Histogram)); err != nil {
			return fmt.Errorf("second %d: %w", i+1, err)
		}
	}
	rows := r.rows()
	if r.Verification != nil && r.Verification.Lag != nil {
		rows = append(rows, r.Verification.Lag.rows()...)
	}
	for _, z := range rows {
		if _, err := hdrhistogram.Decode([]byte(z.Histogram)); err != nil && z.Histogram != "" {
			return fmt.Errorf("latencies %q: %w", z.name, err)
		}
	}
	return nil
}

// upgrade derives the fields that older versions did not write.
func (r *Result) upgrade() {
	if r.Verification != nil {
		r.Verification.upgrade()
	}
	if r.All.Histogram == "" {
		all := driver.NewHistogram()
		for _, s := range r.Timeline {
			all.Merge(s.Values())
		}
		r.All = NewDistribution(all)
	}
	if r.DueSeconds <= 0 {
		r.DueSeconds = r.Seconds
		if stages := r.stages(); stages != nil && r.Stopped == "" {
			// In those files, the send lag includes the wait for a connection. Only that wait can extend the period in
			// which requests were due.
			planned := driver.Schedule{Stages: stages}.Duration().Seconds()
			r.DueSeconds = max(planned, min(r.Seconds, planned+r.Lag.Max/1000))
		}
		r.Rate = float64(r.Answered) / r.DueSeconds
	}
}

// ReadRuns reads the runs in the given files, and in the JSON files of the given directories.
func ReadRuns(paths []string) (runs []*Result, err error) {
	for _, path := range paths {
		files := []string{path}
		if names, _ := fs.Glob(os.DirFS(path), "*.json"); len(names) > 0 { // the pattern is valid
			files = nil
			for _, name := range names {
				files = append(files, filepath.Join(path, name))
			}
		}
		for _, file := range files {
			z, err := Read(file)
			if err != nil {
				return nil, err
			}
			if len(z.Against) > 0 {
				return nil, fmt.Errorf("%s contains both sides of a comparison: pass it to cartload compare on its own", file)
			}
			for _, r := range z.Runs {
				if slices.ContainsFunc(runs, func(z *Result) bool { return z.Started.Equal(r.Started) && z.All == r.All }) {
					return nil, fmt.Errorf("the run in %s is given twice", file)
				}
				runs = append(runs, r)
			}
		}
	}
	return runs, nil
}
