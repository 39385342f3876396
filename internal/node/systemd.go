package node

import (
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"cartd/internal/ops/status"
)

// Intervals at which readiness is polled for systemd: before the node is first ready, and afterward.
const (
	startingEvery = 50 * time.Millisecond
	startedEvery  = 2 * time.Second
)

// NotifySystemd sends readiness, status and watchdog notifications if systemd started the process. The caller must call
// end after the node has stopped.
func (n *Node) NotifySystemd() (end func()) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return func() {}
	}
	var warn sync.Once
	notify := func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			warn.Do(func() {
				n.log.Warn("cannot send status notifications to systemd, which may therefore stop the node; check NOTIFY_SOCKET", "error", err)
			})
		}
	}
	n.background(func(ctx context.Context) { // started last, so it stops first
		notifyReadiness(ctx, n.checks, notify)
		notify(daemon.SdNotifyStopping)
		notify("STATUS=stopping")
		notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", n.config.Cluster.LongestStop().Microseconds()))
	})

	ctx, cancel := context.WithCancel(context.Background())
	var watchdog sync.WaitGroup
	if timeout, err := daemon.SdWatchdogEnabled(false); err != nil {
		n.log.Warn("not sending systemd watchdog keep-alives; check WATCHDOG_USEC and WATCHDOG_PID", "error", err)
	} else if timeout > 0 {
		watchdog.Go(func() { feedWatchdog(ctx, timeout, notify) })
	}
	return func() {
		cancel()
		watchdog.Wait()
	}
}

// notifyReadiness polls ready until ctx is done. It sends READY=1 when the node first becomes ready. It also sends
// every change of state, so that `systemctl status` shows why a node is unready.
func notifyReadiness(ctx context.Context, ready func() (map[string]string, bool), notify func(string)) {
	ticker := time.NewTicker(startingEvery)
	defer ticker.Stop()
	started := sync.OnceFunc(func() {
		notify(daemon.SdNotifyReady)
		ticker.Reset(startedEvery)
	})
	for last := ""; ; {
		state := "ready"
		if checks, ok := ready(); ok {
			started()
		} else {
			state = status.NotReady(checks)
		}
		if state != last {
			notify("STATUS=" + state)
			last = state
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
	}
}

// feedWatchdog sends watchdog keep-alives until ctx is done. Like /livez, they only show that the process is running.
// An unready or stopping node may hold unsaved writes, so systemd must not kill it.
func feedWatchdog(ctx context.Context, timeout time.Duration, notify func(string)) {
	ticker := time.NewTicker(timeout / 3)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			notify(daemon.SdNotifyWatchdog)
		case <-ctx.Done():
			return
		}
	}
}
