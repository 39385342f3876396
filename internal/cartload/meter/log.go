package meter

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"cartd/internal/base/program"
	"cartd/internal/cartload/driver"

	"github.com/HdrHistogram/hdrhistogram-go"

	"cartd/internal/cartload/display"
	"cartd/internal/cartload/result"
)

// Interval is one log entry. It covers one second, or the remainder at the end of a load.
type Interval struct {
	Time        time.Time        `json:"time"` // start of the interval
	Seconds     float64          `json:"seconds"`
	Answered    int64            `json:"answered"`
	Rate        float64          `json:"answered_per_second"`
	Failed      int64            `json:"failed"`
	Problems    map[string]int64 `json:"problems"`
	Latency     result.Latency   `json:"latency"`                   // measured from the time requests were due
	Convergence *result.Latency  `json:"convergence_lag,omitempty"` // set only with --verify

	latencies, lags *hdrhistogram.Histogram
}

// logFormats maps a file extension to a constructor. The constructor takes the load's start time and returns a function
// that writes one interval.
var logFormats = map[string]func(w io.Writer, began time.Time) func(Interval) error{
	".ndjson": func(w io.Writer, _ time.Time) func(Interval) error {
		lines := json.NewEncoder(w)
		return func(i Interval) error { return lines.Encode(i) }
	},
	".csv":  csvLog,
	".hlog": hdrLog,
}

func csvLog(w io.Writer, _ time.Time) func(Interval) error {
	lines := csv.NewWriter(w)
	_ = lines.Write([]string{ // lines.Error reports any failure later
		"time", "seconds", "answered", "answered_per_second", "failed", "problems",
		"count", "p50_ms", "p90_ms", "p99_ms", "p999_ms", "max_ms",
		"lag_count", "lag_p50_ms", "lag_p90_ms", "lag_p99_ms", "lag_p999_ms", "lag_max_ms",
	})
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	cells := func(l *result.Latency) []string {
		if l == nil {
			return make([]string, 6)
		}
		return []string{strconv.FormatInt(l.Count, 10), number(l.P50), number(l.P90), number(l.P99), number(l.P999), number(l.Max)}
	}
	return func(i Interval) error {
		_ = lines.Write(slices.Concat([]string{
			i.Time.Format(time.RFC3339Nano), number(i.Seconds), strconv.FormatInt(i.Answered, 10), number(i.Rate),
			strconv.FormatInt(i.Failed, 10), display.Breakdown(i.Problems),
		}, cells(&i.Latency), cells(i.Convergence)))
		lines.Flush()
		return lines.Error()
	}
}

// lagTag marks convergence lags in an HdrHistogram log. Latencies have no tag.
const lagTag = "convergence-lag"

func hdrLog(w io.Writer, began time.Time) func(Interval) error {
	log := hdrhistogram.NewHistogramLogWriter(w)
	err := errors.Join(log.OutputComment("[Logged by cartload "+program.ThisBuild().Short()+"]"),
		log.OutputLogFormatVersion(), log.OutputStartTime(began.UnixMilli()), log.OutputLegend())
	output := func(i Interval, tag string, h *hdrhistogram.Histogram) error {
		h = inNanoseconds(h)
		h.SetTag(tag)
		h.SetStartTimeMs(i.Time.UnixMilli())
		h.SetEndTimeMs(i.Time.Add(time.Duration(i.Seconds * float64(time.Second))).UnixMilli())
		return log.OutputIntervalHistogram(h)
	}
	return func(i Interval) error {
		if err == nil {
			err = output(i, "", i.latencies)
		}
		if err == nil && i.lags != nil {
			err = output(i, lagTag, i.lags)
		}
		return err
	}
}

// inNanoseconds converts a histogram from microseconds to nanoseconds, which HdrHistogram log tools expect.
func inNanoseconds(h *hdrhistogram.Histogram) *hdrhistogram.Histogram {
	scaled := hdrhistogram.New(1, driver.Longest*2000, 3)
	for _, b := range h.Distribution() {
		if b.Count > 0 {
			_ = scaled.RecordValues(b.To*1000, b.Count) // the value is within the histogram's range
		}
	}
	return scaled
}

// Logs is the set of files that a load's intervals are written to.
type Logs struct {
	files  []*os.File
	writes []func(Interval) error // one per file, created at the first write
	err    error                  // first write error
}

// CheckLogs returns an error if a path's extension is not a known log format.
func CheckLogs(paths []string) error {
	for _, path := range paths {
		if logFormats[filepath.Ext(path)] == nil {
			return fmt.Errorf("--log %q must end in .ndjson, .csv or .hlog", path)
		}
	}
	return nil
}

// OpenLogs creates the log files.
func OpenLogs(paths []string) (*Logs, error) {
	l := new(Logs)
	for _, path := range paths {
		file, err := os.Create(path)
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		l.files = append(l.files, file)
	}
	return l, nil
}

func (l *Logs) write(i Interval) {
	if l.writes == nil {
		for _, file := range l.files {
			l.writes = append(l.writes, logFormats[filepath.Ext(file.Name())](file, i.Time))
		}
	}
	for _, write := range l.writes {
		if l.err == nil {
			l.err = write(i)
		}
	}
}

// Close closes the files. Its error includes any earlier write error.
func (l *Logs) Close() error {
	for _, file := range l.files {
		l.err = errors.Join(l.err, file.Close())
	}
	return l.err
}
