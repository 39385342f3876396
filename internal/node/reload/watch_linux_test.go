package reload

import (
	"context"
	"log/slog"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
)

func TestWhichPathsArePolled(t *testing.T) {
	dir := t.TempDir()
	pipe := filepath.Join(dir, "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}

	for path, want := range map[string]bool{filetest.New(t, ""): true, filepath.Join(dir, "missing"): true, dir: true, pipe: false} {
		ctx, cancel := context.WithCancel(t.Context())
		w := &Watch{file: path, every: time.Millisecond, log: slog.New(slog.DiscardHandler)}
		w.load = func() (any, error) {
			cancel()
			return nil, nil
		}
		w.Run(ctx)
		if polled := ctx.Err() != nil; polled != want {
			t.Errorf("%s: polled is %t, want %t", path, polled, want)
		}
		cancel()
	}
}
