package main

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/pflag"

	"cartd/internal/cartload/result"
)

const logHelp = "write each second's measurements to this `file`: .ndjson, .csv or .hlog (HdrHistogram); may be repeated"

// outputFlags holds the paths that a command writes its result to.
type outputFlags struct{ json, csv string }

func (f *outputFlags) flags(flags *pflag.FlagSet) {
	flags.StringVarP(&f.json, "json", "o", "", "also write the full result to this `file` as JSON")
	flags.StringVar(&f.csv, "csv", "", "also write the result table to this `file` as CSV")
}

// check verifies before a run that the output files and the paths in more are distinct and writable. It modifies none
// of them.
func (f *outputFlags) check(more ...string) error {
	named := make(map[string]bool)
	for _, path := range append([]string{f.json, f.csv}, more...) {
		// Skip pipes and devices: a pipe's reader would take a trial open and close as the end of the output.
		info, err := os.Stat(path)
		special := err == nil && !info.Mode().IsRegular() && !info.IsDir()
		if path == "" || special {
			continue
		}
		if named[filepath.Clean(path)] {
			return fmt.Errorf("%s cannot be used for two outputs", path)
		}
		named[filepath.Clean(path)] = true
		if err := tryWriting(path); err != nil {
			return &exit{exitFailed, fmt.Errorf("the result cannot be written: %w", err)}
		}
	}
	return nil
}

func tryWriting(path string) error {
	_, missing := os.Lstat(path)
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	if err := file.Close(); err != nil || missing == nil {
		return err
	}
	return os.Remove(path)
}

// write writes v to the JSON and CSV files, if their flags are set.
func (f *outputFlags) write(v interface{ Records() [][]string }) (err error) {
	if f.json != "" {
		err = writeJSON(f.json, v)
	}
	if f.csv != "" {
		var b bytes.Buffer
		err = errors.Join(err, csv.NewWriter(&b).WriteAll(v.Records()), os.WriteFile(f.csv, b.Bytes(), 0o666))
	}
	return err
}

func writeJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o666)
}

// finish prints a result and writes its files. It returns an error if the exit code must not be 0: because the load
// ended with the error ended, the output failed, or a check failed.
func (f *outputFlags) finish(r *result.Result, ended error, w io.Writer) error {
	if err := errors.Join(ended, r.Print(w), f.write(r)); err != nil {
		return &exit{exitFailed, err}
	}
	return checkFailure(r.Broken())
}
