package cli

import (
	"log/slog"
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartd/internal/base/offheap"
)

func TestFitIntoContainer(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		limit                byteSize
		args                 string
		memory               byteSize
		connections, streams int
		logged               string
	}{
		{0, "", 1024 * mib, 15_000, 10_000, ""},
		{64 << 30, "", 1024 * mib, 15_000, 10_000, ""},
		{3 << 30, "", 1024 * mib, 15_000, 10_000, ""},
		{2 << 30, "", 768 * mib, 15_000, 10_000, "memory=768MiB"},
		{1 << 30, "", 358 * mib, 8608, 5738, "memory=358MiB"},
		{512 * mib, "", 153 * mib, 3696, 2464, "max_streams=2464"},
		{256 * mib, "", 51 * mib, 1232, 821, "memory=51MiB"},
		{768 * mib, "--memory 256MiB", 256 * mib, 15_000, 10_000, ""},
		{256 * mib, "--max-streams 5000", 51 * mib, 15_000, 5000, "memory=51MiB"},
		{64 * mib, "", 8 * mib, 300, 200, "memory=8MiB"},
		{256 * mib, "--memory 1GiB --max-streams 5000", 1024 * mib, 15_000, 5000, "--memory is too large"},
		{256 * mib, "--memory 32MiB --max-connections 12000", 32 * mib, 12_000, 10_000, ""},
	} {
		c := mustParse(t, strings.Fields(test.args)...)
		var log strings.Builder
		c.fitInto(test.limit, func(flag string) bool { return strings.Contains(test.args, "--"+flag+" ") }, slog.New(slog.NewTextHandler(&log, nil)))
		n := c.node()
		if n.Memory != int64(test.memory) || n.Public.MaxConnections != test.connections || n.Public.Guard.Streams != test.streams {
			t.Errorf("%q in %s: got %s, %d connections and %d streams; want %s, %d and %d", test.args, test.limit,
				c.memory, n.Public.MaxConnections, n.Public.Guard.Streams, test.memory, test.connections, test.streams)
		}
		if got := log.String(); !strings.Contains(got, test.logged) || test.logged == "" && got != "" {
			t.Errorf("%q in %s: got the log %q, want %q", test.args, test.limit, got, test.logged)
		}
	}
}

func TestFitIntoMachine(t *testing.T) {
	const mib = 1 << 20
	for _, test := range []struct {
		ram, want byteSize
		given     bool
	}{
		{ram: 0, want: 1024 * mib},
		{ram: 4096 * mib, want: 1024 * mib},
		{ram: 512 * mib, want: 153 * mib},
		{ram: 512 * mib, want: 1024 * mib, given: true},
	} {
		c := mustParse(t)
		c.fitIntoMachine(test.ram, func(string) bool { return test.given }, slog.New(slog.DiscardHandler))
		if p := c.public; c.memory != test.want || p.maxConnections != 15_000 || p.maxStreams != 10_000 {
			t.Errorf("%+v: got %s, %d connections and %d streams", test, c.memory, p.maxConnections, p.maxStreams)
		}
	}
}

func TestGoMemoryLimitFollowsTheContainer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const container = 10 << 30
		c, current := mustParse(t), func() int64 { return debug.SetMemoryLimit(-1) }
		before := current()
		stop := c.followContainer(container, 0, []string{"GOMEMLIMIT=off"})
		if got := current(); got != before {
			t.Errorf("with GOMEMLIMIT: got the limit %d, want it unchanged", got)
		}
		stop()

		defer c.followContainer(container, 0, nil)()
		empty := current()
		if empty > container/10*9 || empty < container/10*8 {
			t.Errorf("got the limit %d, want just under nine tenths of %d", empty, int64(container))
		}
		var idle offheap.Log
		defer idle.Clear()
		idle.Put(offheap.Key{1}, make([]byte, 1<<20))
		synctest.Sleep(time.Second)
		if got := current(); got > empty-1<<20 {
			t.Errorf("with 1 MiB outside the heap: got the limit %d, want at most %d", got, empty-1<<20)
		}
	})
	if got := goMemoryLimit(400, 1000, 7); got != 107 {
		t.Errorf("in a full container: got the limit %d, want a quarter of it and the ballast", got)
	}
}
