package gossip

import (
	"bytes"
	"context"
	"log/slog"
)

// gossipLog forwards memberlist's log lines to slog at a lower level. memberlist's errors, such as a node that is down
// or a lost datagram, are conditions that it handles itself, so they become warnings.
type gossipLog struct{ logger *slog.Logger }

func (l gossipLog) Write(line []byte) (int, error) {
	level, text := slog.LevelWarn, bytes.TrimSpace(line)
	for _, known := range []struct {
		prefix string
		level  slog.Level
	}{
		{"[DEBUG] ", slog.LevelDebug},
		{"[INFO] ", slog.LevelDebug}, // members logs the same events itself
		{"[WARN] ", slog.LevelInfo},
		{"[ERR] ", slog.LevelWarn},
		{"[ERROR] ", slog.LevelWarn},
	} {
		if rest, ok := bytes.CutPrefix(text, []byte(known.prefix)); ok {
			level, text = known.level, rest
			break
		}
	}
	text = bytes.TrimPrefix(text, []byte("memberlist: "))
	l.logger.Log(context.Background(), level, "gossip: memberlist", "said", string(text))
	return len(line), nil
}
