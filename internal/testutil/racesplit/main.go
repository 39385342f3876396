// Racesplit runs a package's tests that enter a synctest bubble on one thread, and its other tests on all threads.
//
// The race detector crashes if two threads fire timers of one bubble at once (go.dev/issue/78156). On one thread it still
// reports unsynchronized accesses, but sees fewer interleavings.
//
// Usage:
//
//	go test -race -exec /path/to/racesplit PACKAGES
//
// Racesplit sets -run, -skip and -cpu, so do not pass them to go test.
package main

import (
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
)

func main() {
	log.SetFlags(0)
	log.SetPrefix("racesplit: ")
	if len(os.Args) < 2 {
		log.Fatal("usage: racesplit TEST-BINARY [FLAGS]")
	}

	if err := run(os.Args[1], os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}

// listedTest matches the lines of -test.list, except for benchmarks.
var listedTest = regexp.MustCompile(`(?m)^(Test|Fuzz|Example)\S*$`)

// run runs the test binary of the package in the working directory.
func run(binary string, args []string) error {
	entersBubble, err := findBubbles(os.DirFS("."))
	if err != nil {
		return err
	}

	// The binary knows which tests the build tags have selected.
	list, err := exec.Command(binary, "-test.list=.").CombinedOutput()
	if err != nil {
		return fmt.Errorf("listing the tests: %w\n%s", err, list)
	}
	tests := listedTest.FindAllString(string(list), -1)

	var failures []error
	for _, flags := range split(tests, entersBubble) {
		cmd := exec.Command(binary, slices.Concat(args, flags)...)
		cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
		failures = append(failures, cmd.Run())
	}
	return errors.Join(failures...)
}

// split returns the flags of one or two runs that together run each test once. It omits an empty run, because go test would
// report "no tests to run" for the whole package.
func split(tests []string, entersBubble map[string]bool) [][]string {
	inBubbles := slices.DeleteFunc(slices.Clone(tests), func(name string) bool { return !entersBubble[name] })
	switch len(inBubbles) {
	case 0:
		return [][]string{nil}
	case len(tests):
		return [][]string{{"-test.cpu=1"}}
	}

	pattern := "^(" + strings.Join(inBubbles, "|") + ")$"
	return [][]string{{"-test.skip=" + pattern}, {"-test.run=" + pattern, "-test.cpu=1"}}
}
