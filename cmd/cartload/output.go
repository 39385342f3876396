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

// tabular is a result that can be saved as JSON and CSV.
type tabular interface{ Records() [][]string }

// printable is a result that can also be printed.
type printable interface {
	tabular
	Print(io.Writer) error
}

// outputFile is a file that a command can save.
type outputFile struct {
	path  string // empty if the file was not requested
	write func(path string) error
}

func (f *outputFlags) files(v tabular) []outputFile {
	return []outputFile{
		{f.json, func(path string) error { return writeJSON(path, v) }},
		{f.csv, func(path string) error { return writeCSV(path, v) }},
	}
}

// write writes v to the JSON and CSV files, if their flags are set.
func (f *outputFlags) write(v tabular) error { return saveFiles(f.files(v)) }

// saveAndPrint saves v's files and those in more, and then prints v. Saving comes first, because printing to a closed
// pipe ends the process. A file that is stdout itself comes last, so that the printed text cannot overwrite it.
func (f *outputFlags) saveAndPrint(v printable, stdout io.Writer, more ...outputFile) error {
	var before, after []outputFile
	for _, file := range append(f.files(v), more...) {
		if writesTo(stdout, file.path) {
			after = append(after, file)
		} else {
			before = append(before, file)
		}
	}

	saveErr := saveFiles(before)
	printErr := v.Print(stdout)
	return errors.Join(saveErr, printErr, saveFiles(after))
}

// writesTo reports whether w is the file at path.
func writesTo(w io.Writer, path string) bool {
	file, ok := w.(*os.File)
	if !ok {
		return false
	}
	opened, err := file.Stat()
	if err != nil {
		return false
	}

	named, err := os.Stat(path)
	return err == nil && os.SameFile(opened, named)
}

func saveFiles(files []outputFile) (err error) {
	for _, file := range files {
		if file.path != "" {
			err = errors.Join(err, file.write(file.path))
		}
	}
	return err
}

func writeCSV(path string, v tabular) error {
	var b bytes.Buffer
	if err := csv.NewWriter(&b).WriteAll(v.Records()); err != nil {
		return err
	}
	return os.WriteFile(path, b.Bytes(), 0o666)
}

func writeJSON(path string, v any) error {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o666)
}

// finish saves and prints a result. It returns an error if the exit code must not be 0: because the load
// ended with the error ended, the output failed, or a check failed.
func (f *outputFlags) finish(r *result.Result, ended error, w io.Writer) error {
	if err := errors.Join(ended, f.saveAndPrint(r, w)); err != nil {
		return &exit{exitFailed, err}
	}
	return checkFailure(r.Broken())
}
