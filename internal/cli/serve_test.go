package cli

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"cartd/internal/node"
)

func TestSettings(t *testing.T) {
	for _, test := range []struct {
		name     string
		args     []string
		environ  []string
		code     int
		wantText string
	}{
		{"unknown flag", []string{"serve", "--nope"}, nil, 2, "--nope"},
		{"unknown command", []string{"sing"}, nil, 2, "sing"},
		{"argument", []string{"serve", "now"}, nil, 2, "now"},
		{"unknown variable", []string{"serve"}, []string{"CARTD_DATADIR=x"}, 2, "CARTD_DATADIR"},
		{"malformed variable", []string{"serve"}, []string{"CARTD_MEMORY=lots"}, 2, "CARTD_MEMORY"},
		{"malformed flag", []string{"serve", "--memory", "-3MiB"}, nil, 2, "memory"},
		{"one address for two listeners", []string{"serve", "--listen", ":7", "--admin-listen", ":7"}, nil, 2, ":7"},
		{"too little memory", []string{"serve", "--memory", "1KiB"}, nil, 2, "1MiB"},
		{"no lines", []string{"serve", "--max-lines", "0"}, nil, 2, "max-lines"},
		{"no directory", []string{"serve"}, []string{"CARTD_DATA_DIR="}, 2, "data-dir"},
		{"version", []string{"version"}, nil, 0, "cartd "},
	} {
		t.Run(test.name, func(t *testing.T) {
			var stdout, stderr strings.Builder
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			code := Run(ctx, test.args, test.environ, &stdout, &stderr)
			output := stdout.String() + stderr.String()
			if code != test.code || !strings.Contains(output, test.wantText) || strings.Count(output, "\n") != 1 {
				t.Errorf("got exit code %d, want %d; output:\n%s", code, test.code, output)
			}
		})
	}
}

func TestBallastSize(t *testing.T) {
	for _, test := range []struct {
		memory  byteSize
		environ []string
		want    byteSize
	}{
		{1 << 30, []string{"HOME=/", "GODEBUG=x"}, 128 << 20},
		{1 << 40, nil, 128 << 20},
		{64 << 20, nil, 8 << 20},
		{1 << 30, []string{"GOGC=200"}, 0},
		{1 << 30, []string{"GOMEMLIMIT=2GiB"}, 0},
	} {
		if got := ballastSize(test.memory, test.environ); got != test.want {
			t.Errorf("%s, %v: got %s, want %s", test.memory, test.environ, got, test.want)
		}
	}
}

// TestStopDuringStartup checks that a node exits with 0 if it is stopped while it still waits for its database.
func TestStopDuringStartup(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	ctx, stop := context.WithCancel(t.Context())
	asked := make(chan net.Conn, 1)
	go func() {
		defer close(asked)
		if conn, err := silent.Accept(); err == nil {
			asked <- conn
			stop()
		}
	}()
	var out bytes.Buffer
	args := append(serveArgs(), "--database-url", "postgres://cartd@"+silent.Addr().String()+"/cartd?sslmode=disable")
	if code := Run(ctx, args, nil, &out, &out); code != 0 || !strings.Contains(out.String(), node.ErrInterrupted.Error()) {
		t.Errorf("exit code %d: %s", code, &out)
	}
	if conn := <-asked; conn != nil {
		conn.Close()
	}
}
