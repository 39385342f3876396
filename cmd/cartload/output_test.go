package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil/fakecart"
)

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(b []byte) (int, error) { return f(b) }

func TestFilesAreSavedBeforePrinting(t *testing.T) {
	url := serve(t, new(fakecart.Server))
	saved := filepath.Join(t.TempDir(), "run.json")
	wantRun(t, append(strings.Fields(shortRun), url, "--json", saved), exitOK)

	for _, args := range [][]string{
		append(strings.Fields(shortRun), url),
		append(strings.Fields(shortVerify), url),
		append(strings.Fields(shortLaunch), startOverseller(t)),
		{"replay", url, writeFile(t, oneInvoice)},
		{"merge", saved},
	} {
		t.Run(args[0], func(t *testing.T) {
			dir := t.TempDir()
			flags := []string{"json", "csv"}
			if args[0] == "verify" {
				flags = append(flags, "ledger")
			}
			for _, flag := range flags {
				args = append(args, "--"+flag, filepath.Join(dir, flag))
			}

			closedPipe := writerFunc(func([]byte) (int, error) {
				for _, flag := range flags {
					if content, err := os.ReadFile(filepath.Join(dir, flag)); len(content) == 0 {
						t.Errorf("printed before --%s was saved: %v", flag, err)
					}
				}
				return 0, io.ErrClosedPipe
			})

			var stderr strings.Builder
			code := run(t.Context(), args, closedPipe, &stderr)
			if code != exitFailed || !strings.Contains(stderr.String(), "closed pipe") {
				t.Errorf("exit code %d: %s", code, &stderr)
			}
		})
	}
}

// This is the situation of "--json /dev/stdout > FILE".
func TestTableDoesNotOverwriteJSONOnStdout(t *testing.T) {
	stdout, err := os.Create(filepath.Join(t.TempDir(), "stdout"))
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()

	args := append(strings.Fields(shortRun), serve(t, new(fakecart.Server)), "--json", stdout.Name())
	if code := run(t.Context(), args, stdout, t.Output()); code != exitOK {
		t.Fatalf("exit code %d", code)
	}

	if content, err := os.ReadFile(stdout.Name()); !json.Valid(content) {
		t.Errorf("invalid JSON (%v): %s", err, content)
	}
}
