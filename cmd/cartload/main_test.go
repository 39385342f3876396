package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"cartd/internal/testutil/fakecart"
)

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") { // calibrate and some tests run this binary as cartload
		main()
	}
	goleak.VerifyTestMain(m)
}

// wantRun runs cartload and checks its exit code and that its output matches each pattern.
func wantRun(t *testing.T, args []string, code int, patterns ...string) {
	t.Helper()
	var out bytes.Buffer
	if got := run(t.Context(), args, &out, &out); got != code {
		t.Fatalf("%q: exit code %d, want %d: %s", args, got, code, &out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).Match(out.Bytes()) {
			t.Errorf("%q: no %q in %s", args, pattern, &out)
		}
	}
}

// serve serves h until the test ends, and returns the base URL.
func serve(t *testing.T, h http.Handler) string {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func TestUsage(t *testing.T) {
	file := writeFile(t, oneInvoice)
	for _, tt := range []struct {
		name string
		args []string
		env  map[string]string
		want string
	}{
		{"no such command", []string{"reply"}, nil, "unknown command"},
		{"no such flag", []string{"replay", "--taget", "http://a", file}, nil, "unknown flag: --taget"},
		{"no files", []string{"replay"}, nil, "at least one file"},
		{"arguments to version", []string{"version", "x"}, nil, "unknown command"},
		{"no scheme", []string{"replay", "--target", "localhost:8080", file}, nil, "not a base URL"},
		{"no host", []string{"replay", "--target", "http://", file}, nil, "not a base URL"},
		{"other scheme", []string{"replay", "--target", "ftp://a", file}, nil, "not a base URL"},
		{"query", []string{"replay", "--target", "http://a/?b", file}, nil, "not a base URL"},
		{"a region without a URL", []string{"replay", "--target", "eu=", file}, nil, "not a base URL"},
		{"regions of some", []string{"replay", "--target", "eu=http://a,http://b", file}, nil, "for all URLs or for none"},
		{"converge", []string{"replay", "--converge", "-1s", file}, nil, "--converge -1s"},
		{"empty target", []string{"replay", "--target", "", file}, nil, "--target"},
		{"format", []string{"replay", "--format", "xml", file}, nil, "xml"},
		{"concurrency", []string{"replay", "--concurrency", "0", file}, nil, "--concurrency 0"},
		{"retry-for", []string{"replay", "--retry-for", "-1s", file}, nil, "--retry-for -1s"},
		{"retry-for without unit", []string{"replay", "--retry-for", "10", file}, nil, "invalid argument"},
		{"timeout", []string{"replay", "--timeout", "0", file}, nil, "--timeout 0s"},
		{"files", []string{"run", file}, nil, "is not a URL"},
		{"rate", []string{"run", "--rate", "fast"}, nil, `--rate: "fast" is not a rate`},
		{"no rate", []string{"run", "--rate", "0"}, nil, "--rate is 0"},
		{"stages", []string{"run", "--stages", "1:2"}, nil, "--stages: stage \"1:2\""},
		{"closed stages", []string{"run", "--stages", "1:2:3s", "--closed"}, nil, "--closed has no rate"},
		{"warm-up at rate 0", []string{"run", "--stages", "0:2:3s", "--warm-up", "1s"}, nil, "which is 0"},
		{"arrivals", []string{"run", "--arrivals", "random"}, nil, `--arrivals "random"`},
		{"mix", []string{"run", "--mix", "buy=1"}, nil, `--mix: "buy"`},
		{"create in the mix", []string{"run", "--mix", "create=1"}, nil, `--mix: "create"`},
		{"weights", []string{"run", "--target", "eu=http://a,us=http://b", "--weights", "ap=1"}, nil, `--weights: "ap" is not one of eu, us`},
		{"cart-lines", []string{"run", "--cart-lines", "9-1"}, nil, `--cart-lines "9-1"`},
		{"more lines than products", []string{"run", "--cart-lines", "9", "--products", "8"}, nil, "--cart-lines"},
		{"skew", []string{"run", "--cart-skew", "NaN"}, nil, "--cart-skew NaN"},
		{"connections", []string{"run", "-c", "0"}, nil, "--connections 0"},
		{"assert", []string{"run", "--assert", "fast"}, nil, `--assert: "fast" is not a condition`},
		{"assert of a lag that is not measured", []string{"run", "--assert", "lag.p99<1s"}, nil, "with --verify"},
		{"assert of a lag at one target", []string{"run", "--verify", "--assert", "lag.p99<1s"}, nil, "with one --target"},
		{"slo of a lag", []string{"find-max", "--slo", "lag.p99<1s"}, nil, "with --verify"},
		{"assert of latencies", []string{"verify", "--assert", "p99<1s"}, nil, "only convergence lag"},
		{"log", []string{"run", "--log", "load.txt"}, nil, `--log "load.txt" must end in`},
		{"slo", []string{"find-max", "--slo", "p99<1"}, nil, `--slo: "p99<1"`},
		{"from", []string{"find-max", "--from", "0.5"}, nil, "--from must be at least 1"},
		{"precision", []string{"find-max", "--precision", "0"}, nil, "--precision 0"},
		{"verify with zero duration", []string{"verify", "--duration", "0"}, nil, "--duration 0s"},
		{"verify without clients", []string{"verify", "--clients", "0"}, nil, "--clients 0"},
		{"verify without carts", []string{"verify", "--carts", "0"}, nil, "--carts 0"},
		{"verify with an invalid target", []string{"verify", "--target", "a"}, nil, `--target "a"`},
		{"verify with zero converge", []string{"verify", "--converge", "0"}, nil, "--converge 0s"},
		{"calibrate with zero duration", []string{"calibrate", "--duration", "0"}, nil, "--duration 0s"},
		{"calibrate connections", []string{"calibrate", "-c", "0"}, nil, "--connections 0"},
		{"header", []string{"run", "-H", "Authorization: a\r\nb"}, nil, "--header"},
		{"shoppers", []string{"run", "--shoppers", "lazy"}, nil, `--shoppers "lazy"`},
		{"semicolon in a mix", []string{"--mix", "add=1;browse=2"}, nil, "a comma, not a semicolon: 'add=1,browse=2'"},
		{"semicolon between conditions", []string{"find-max", "--slo", "p99<1s;err<1%"}, nil, "a comma"},
		{"semicolon between targets", []string{"http://a;http://b"}, nil, "a comma"},
		{"fractional request count", []string{"-n", "1.5"}, nil, "not a whole number"},
		{"too many carts", []string{"--carts", "2m"}, nil, "--carts 2000000 must be between 1 and 1000000"},
		{"boolean value without equals sign", []string{"run", "--prices", "false"}, nil, "--prices=false"},
		{"fail-if alone", []string{"run", "--fail-if", "p99>+1%"}, nil, "with --against"},
		{"against", []string{"run", "--against", "b"}, nil, `--against "b"`},
		{"ca-file", []string{"run", "--ca-file", file}, nil, "no certificate"},
		{"one file for two", []string{"run", "--csv", file, "--log", file}, nil, "two outputs"},
		{"no sides", []string{"compare", "a", "b", "c"}, nil, "old results and new ones"},
		{"env", []string{"replay", file}, map[string]string{"CARTLOAD_CONCURRENCY": "many"}, "CARTLOAD_CONCURRENCY"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			for name, value := range tt.env {
				t.Setenv(name, value)
			}
			var stderr bytes.Buffer
			code := run(t.Context(), tt.args, io.Discard, &stderr)
			if code != exitUsage {
				t.Errorf("exit code %d, want %d", code, exitUsage)
			}
			if got := stderr.String(); !strings.Contains(got, tt.want) || strings.Count(got, "\n") != 1 {
				t.Errorf("got %q, want one line with %q", got, tt.want)
			}
		})
	}
}

func TestVersion(t *testing.T) {
	var stdout bytes.Buffer
	if code := run(t.Context(), []string{"version"}, &stdout, io.Discard); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	if got := stdout.String(); !strings.HasPrefix(got, "cartload ") {
		t.Errorf("got %q", got)
	}
}

func TestHelpListsEveryFlag(t *testing.T) {
	var stdout bytes.Buffer
	if code := run(t.Context(), []string{"replay", "--help"}, &stdout, io.Discard); code != exitOK {
		t.Errorf("exit code %d", code)
	}
	for _, flag := range []string{"--target", "--format", "--concurrency", "--retry-for", "--timeout", "--context", "--converge", "--json"} {
		if !strings.Contains(stdout.String(), flag) {
			t.Errorf("no %s in the help", flag)
		}
	}
}

func TestMissingAndBadFilesAreReported(t *testing.T) {
	node := new(fakecart.Server).Start(t, 1)[0]
	url := node.URL
	good, bad := writeFile(t, oneInvoice), writeFile(t, header+"1,A,TEE,x,,1.00,,\n")
	for _, tt := range []struct {
		name string
		path string
		want string
	}{
		{"missing", good + ".gone", "no such file"},
		{"bad row", bad, `:2: quantity "x" is not a whole number`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var stderr bytes.Buffer
			code := run(t.Context(), []string{"replay", "--target", url, good, tt.path}, io.Discard, &stderr)
			if code != exitFailed || !strings.Contains(stderr.String(), tt.want) {
				t.Errorf("exit code %d and %q, want %d and %q", code, stderr.String(), exitFailed, tt.want)
			}
		})
	}
	if n := node.Requests.Load() + node.Polls.Load(); n != 0 {
		t.Errorf("sent %d requests despite an invalid file", n)
	}
}

func TestFlagsFromEnvironment(t *testing.T) {
	_, url := startFake(t)
	t.Setenv("CARTLOAD_TARGET", url)
	t.Setenv("CARTLOAD_CONCURRENCY", "0") // the command line overrides this
	t.Setenv("CARTLOAD_RETRY_FOR", "1s")
	var stdout, stderr bytes.Buffer
	code := run(context.Background(), []string{"replay", "--concurrency", "3", writeFile(t, oneInvoice)}, &stdout, &stderr)
	if code != exitOK || !strings.Contains(stdout.String(), "over 3 connections") {
		t.Errorf("exit code %d: %s%s", code, &stdout, &stderr)
	}
}

// Every command fails immediately, with advice, if no server is running.
func TestNoServer(t *testing.T) {
	gone := httptest.NewServer(nil)
	gone.Close()
	file := writeFile(t, oneInvoice)
	for _, command := range [][]string{{"run"}, {"find-max"}, {"verify"}, {"replay", file}} {
		var out bytes.Buffer
		code := run(t.Context(), append(command, "--target", gone.URL), &out, &out)
		if code != exitFailed || !strings.Contains(out.String(), "start one with 'cartd serve --dev'") || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("%s: exit code %d: %s", command[0], code, &out)
		}
	}
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	var out bytes.Buffer
	if code := run(t.Context(), []string{"run", "--target", other.URL}, &out, &out); code != exitFailed || !strings.Contains(out.String(), "is this the address of cartd's API?") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
