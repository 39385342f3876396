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

// How often the state of a node is looked at for systemd: until it is ready for the first time, and after that.
const (
	startingEvery = 50 * time.Millisecond
	startedEvery  = 2 * time.Second
)

// NotifySystemd keeps systemd informed, where that has started the node. end is to be called when the node has stopped.
func (n *Node) NotifySystemd() (end func()) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return func() {}
	}
	var warn sync.Once
	notify := func(state string) {
		if _, err := daemon.SdNotify(false, state); err != nil {
			warn.Do(func() { n.log.Warn("cannot send status notifications to systemd", "error", err) })
		}
	}
	n.background(func(ctx context.Context) { // the last to start, so the first to stop
		notifyReadiness(ctx, n.checks, notify)
		notify(daemon.SdNotifyStopping)
		notify("STATUS=stopping")
		notify(fmt.Sprint("EXTEND_TIMEOUT_USEC=", n.config.Cluster.LongestStop().Microseconds()))
	})

	ctx, cancel := context.WithCancel(context.Background())
	var watchdog sync.WaitGroup
	if timeout, err := daemon.SdWatchdogEnabled(false); err != nil {
		n.log.Warn("not sending systemd watchdog keep-alives", "error", err)
	} else if timeout > 0 {
		watchdog.Go(func() { feedWatchdog(ctx, timeout, notify) })
	}
	return func() {
		cancel()
		watchdog.Wait()
	}
}

// notifyReadiness tells when the node is ready for the first time, and has `systemctl status` say why whenever it is not.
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

// feedWatchdog says what /livez says: that the process runs. A node that is not ready, or stops, may hold writes that no
// store has, and is not to be killed for it.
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
